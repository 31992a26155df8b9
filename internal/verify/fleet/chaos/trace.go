package chaos

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/verify/fleet/faults"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
	"github.com/ringfleet/ringfleet/store"
)

// A trace is what the back end has learned about one invitation, each list in the order of arrival.
type trace struct {
	asked      bool // the may-invite hook was asked about the two users
	registered bool // the callee has a device for pushes
	ended      []report
	callEnded  []report
	groupEnded bool
	record     *store.Record
	pushes     []pushed
}

// pushed is a request to a push provider.
type pushed struct {
	at       time.Time
	kind     push.Kind
	missed   bool
	accepted bool
}

// A finding is a difference between a trace and what the phones saw.
type finding struct {
	what   string
	excuse limit // "": none
}

const (
	// ringTime is how long a call may wait for a sleeping callee without a request to the provider.
	ringTime = 10 * time.Second
	// retryTime is when a node repeats a push after status 503.
	retryTime = 11 * time.Second
)

// lastActivity returns when the phones last acted, or the last retry of a close was due.
func (t *trace) lastActivity(ended time.Time) time.Time {
	for _, p := range t.pushes {
		if retry := p.at.Add(retryTime); p.kind == push.Close && !p.accepted && retry.After(ended) {
			ended = retry
		}
	}
	return ended
}

// report is an event ended or call_ended. A call_ended has no outcome.
type report struct {
	outcome, reason string
	oneSided        bool
}

// strength ranks events of one kind as a back end does that follows "Which event to keep" in docs/backends/events.md.
func (r report) strength() int {
	switch {
	case r.oneSided:
		return report{reason: r.reason}.strength() - 10
	case r.outcome == "accepted", r.reason == "HUNG_UP":
		return 4
	case r.outcome == "refused" && r.reason != "CALLEE_BUSY", r.reason == "CALLER_CANCELED",
		r.reason == "ANSWERED_ELSEWHERE":
		return 3
	case r.reason == "CALLER_LOGGED_OUT", r.reason == "LOGGED_OUT":
		return 2
	case r.outcome == "forgotten":
		return 0
	}
	return 1
}

// strongest returns the event that a back end keeps, or the zero report if there is none.
func strongest(all []report) (kept report) {
	for i, r := range all {
		if i == 0 || r.strength() >= kept.strength() {
			kept = r
		}
	}
	return kept
}

func (t *trace) judge(e exposure) []finding {
	var found []finding
	if !t.asked && (e.call.Rang || len(t.pushes) > 0) {
		found = append(found, finding{what: "it rang without a request to the may-invite hook"})
	}
	return slices.Concat(found, t.judgeEvents(e), t.judgeHistory(e.untilStored()), t.judgePushes(e))
}

func (t *trace) judgeEvents(e exposure) []finding {
	return judgeEnds("the events have", strongest(t.ended).outcome, strongest(t.callEnded).reason, e)
}

// groupTrace combines the parts of a call to several users.
type groupTrace struct {
	ended  bool
	excuse limit
	last   exposure
}

func (g groupTrace) with(t *trace, e exposure) groupTrace {
	return groupTrace{g.ended || t.groupEnded, cmp.Or(g.excuse, e.excuse(lostGroup, e.endsGroupLookup)), e}
}

func (g groupTrace) judge() []finding {
	if g.ended {
		return nil
	}
	return []finding{{"the events have no group_ended", g.excuse}}
}

func (t *trace) judgeHistory(e exposure) []finding {
	r, hangUp := t.record, ""
	switch {
	case r == nil:
		return judgeEnds("the history has", "", "", e)
	case r.Caller != e.call.Caller || r.Callee != e.call.Callee:
		return []finding{{what: "the history has other users"}}
	case r.Unanswered && e.call.Outcome == invitation.Accepted:
		return []finding{{what: "the history lists an accepted call as missed"}}
	case r.Call != nil:
		hangUp = r.Call.Reason.String()
	}
	return judgeEnds("the history has", r.Outcome.String(), hangUp, e)
}

// judgeEnds compares the outcome of an invitation, and the reason for which its call ended, with the phones.
func judgeEnds(subject, outcome, hangUp string, e exposure) (found []finding) {
	want := e.call.Outcome
	// An outcome that a device has caused, and on which the phones agree, is a fact that no node may replace.
	chosen := want == invitation.Canceled || want == invitation.Refused && e.call.Rang
	fact := want == invitation.Accepted || e.call.Agreed && chosen
	wrong := fmt.Sprintf("%s %s instead of %v", subject, outcome, want)
	switch {
	case outcome == want.String():
	case outcome == "":
		return []finding{{subject + " no outcome", e.excuse(lostQueue, e.killsAll)}}
	case fact || outcome == invitation.Accepted.String():
		found = append(found, finding{what: wrong})
	default:
		found = append(found, finding{wrong, e.excuse(secondEnded, (*faults.Record).Separates)})
	}
	switch {
	case !e.call.HungUp || hangUp == invitation.CallHungUp.String():
	case hangUp == "":
		found = append(found, finding{subject + " no hang-up", e.excuse(lostQueue, e.killsAll)})
	default:
		found = append(found, finding{what: fmt.Sprintf("%s %s instead of the hang-up", subject, hangUp)})
	}
	return found
}

func (t *trace) judgePushes(e exposure) (found []finding) {
	call := e.call
	if t.registered && len(t.pushes) == 0 && call.Scenario == "long-offline" && call.Ended.Sub(call.Taken) > ringTime {
		return []finding{{"the sleeping callee got no push", e.excuse(lateAnswer, func(f *faults.Record) bool {
			return f.Separates() && e.hitsCallerAt(call.Taken)(f) && e.hitsCallerAt(call.Taken.Add(ringTime))(f)
		})}}
	}
	inProgress := func(p *pushed) limit {
		return cmp.Or(e.excuse(pushInProgress, e.hitsCallerAt(p.at)), e.excuse(lostState, e.killsAll))
	}
	retried := func(first, second *pushed) limit {
		failedBefore := func(p pushed) bool { return p.kind == push.Close && !p.accepted && p.at.Before(first.at) }
		return e.excuse(retryAtRejoin, func(f *faults.Record) bool {
			return slices.ContainsFunc(t.pushes, failedBefore) && e.healsAt(f, first.at) && e.healsAt(f, second.at)
		})
	}
	var ring, end *pushed
	for i := range t.pushes {
		p := &t.pushes[i]
		switch {
		case !p.accepted:
			continue
		case p.kind == push.Ring && end != nil:
			found = append(found, finding{"a ring came after the close", inProgress(p)})
		case p.kind == push.Ring && ring != nil:
			found = append(found, finding{"a ring came twice", inProgress(ring)})
		case p.kind == push.Ring:
		case p.missed && call.Outcome == invitation.Accepted, !p.missed && !call.Rang:
			what := fmt.Sprintf("a close says missed=%v of a call that is %v", p.missed, call.Outcome)
			found = append(found, finding{what: what})
		case end != nil:
			found = append(found, finding{"a close came twice", cmp.Or(inProgress(end), retried(end, p))})
		}
		if p.kind == push.Ring {
			ring = p
		} else {
			end = p
		}
	}
	if ring != nil && end == nil {
		excuse := cmp.Or(inProgress(ring), e.excuse(unknownClose, func(f *faults.Record) bool {
			return f.Separates() && e.stopsCallersNode(f) && e.hitsCallerAt(call.Ended)(f)
		}))
		found = append(found, finding{"a ring has no close", excuse})
	}
	return found
}

// describe returns the trace for people, with times in seconds since begin.
func (t *trace) describe(begin time.Time) string {
	text := fmt.Sprintf("  events: ended %v, call_ended %v\n", t.ended, t.callEnded)
	if r := t.record; r != nil {
		text += fmt.Sprintf("  history: %v %v at %.3f s, call %v\n", r.Outcome, r.Reason, span(begin, r.Ended), r.Call)
	}
	for _, p := range t.pushes {
		text += fmt.Sprintf("  push at %.3f s: %s, missed %v, accepted %v\n", p.at.Sub(begin).Seconds(), p.kind, p.missed,
			p.accepted)
	}
	return text
}
