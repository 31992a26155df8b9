package chaos

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/backend"
	"github.com/ringfleet/ringfleet/internal/load/faults"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
)

// A trace is what the back end and the push providers have learned about one invitation.
type trace struct {
	backend.Trace
	registered bool     // the callee has a device for pushes
	pushes     []pushed // in the order of arrival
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

// maxTalkError is the published bound for a talk time that is not marked as an estimate.
const maxTalkError = 2 * time.Second

// judge returns the findings of the back end's audit and the findings about pushes, each with its excuse.
func (t *trace) judge(e exposure) (found []finding) {
	seen, stored := e.call, e.untilStored()
	call := backend.Call{
		Caller: seen.Caller, Callee: seen.Callee, Outcome: seen.Outcome, Agreed: seen.Agreed, Rang: seen.Rang,
		HungUp: seen.HungUp, MinTalk: seen.Talk, MaxTalk: seen.Talk, Tolerance: maxTalkError,
		MustAsk:   seen.Rang || len(t.pushes) > 0,
		Disturbed: len(e.faults) > 0 || slices.ContainsFunc(stored.faults, stored.killsAll),
	}
	for _, f := range backend.Audit(&call, &t.Trace) {
		exposed := e
		if f.InHistory {
			exposed = stored
		}
		found = append(found, finding{f.What, exposed.excuseFinding(f.Kind)})
	}
	return append(found, t.judgePushes(e)...)
}

// groupTrace combines the parts of a call to several users.
type groupTrace struct {
	ended  bool
	excuse limit
	last   exposure
}

func (g groupTrace) with(t *trace, e exposure) groupTrace {
	return groupTrace{g.ended || t.GroupEnded, cmp.Or(g.excuse, e.excuse(lostGroup, e.endsGroupLookup)), e}
}

func (g groupTrace) judge() []finding {
	if g.ended {
		return nil
	}
	return []finding{{"the events have no group_ended", g.excuse}}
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
	text := t.Describe(begin)
	for _, p := range t.pushes {
		text += fmt.Sprintf("  push at %.3f s: %s, missed %v, accepted %v\n", p.at.Sub(begin).Seconds(), p.kind, p.missed,
			p.accepted)
	}
	return text
}
