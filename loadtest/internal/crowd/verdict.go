package crowd

import (
	"fmt"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/internal/load/judge"
	"github.com/ringfleet/ringfleet/internal/load/judge/observed"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/child"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/host"
	"github.com/ringfleet/ringfleet/loadtest/internal/generator"
)

// The promises that only this command checks.
const (
	promiseLasts judge.Promise = "a held call lasts"
	promiseLost  judge.Promise = "a call ends after the call grace"
	promiseBack  judge.Promise = "a device finds another node"
	promiseAudit judge.Promise = "the audit finds nothing without a fault"
	promiseStops judge.Promise = "a node shuts down cleanly"
	promiseWait  judge.Promise = "a new call succeeds within --max-wait"
)

// outcome is how an invitation has ended, as the report names it.
type outcome string

const (
	accepted      outcome = "accepted"
	refused       outcome = "given up after refusals"
	failed        outcome = "failed"
	busy          outcome = "busy user refused as busy"
	notInCall     outcome = "user's call had ended"
	calledOffline outcome = "connected user called offline"
	freeButBusy   outcome = "free user refused as busy"
	busyButFree   outcome = "busy user treated as free"
)

// shownViolations is how many violations of one promise are printed for each step. All are counted.
const shownViolations = 3

func (r *run) violate(t *tally, promise judge.Promise, format string, args ...any) {
	r.broken.Add(1)
	n := t.add("BROKEN: "+string(promise), 1)
	if n <= shownViolations {
		r.say("BROKEN: %s: %s", promise, fmt.Sprintf(format, args...))
	}
}

// judge compares what both phones have seen of an invitation. A kill or a pause excuses a wrong outcome on which the
// sides agree (docs/guarantees.md). A phone without a connection excuses only the outcomes that its absence explains.
// An excused outcome is still counted.
func (c *call) judge(freeSince time.Time) outcome {
	caller, callee := &c.caller.Record, &c.callee.Record
	switch {
	case c.caller.Refused:
		return refused
	case c.caller.Err != "":
		c.violate(judge.P2, "the call could not be made: %s", c.caller.Err)
		return failed
	case !caller.Ended() || callee.Open():
		c.violate(judge.P2, "a side has no terminal event after %v", child.Patience)
		return failed
	}
	_, separated := c.run.disturbedSince(c.began)
	if v := judge.CheckAgreement(caller, []*judge.Record{callee}, judge.Excuse{Partitioned: separated}); v != nil {
		c.violate(v.Promise, "%s", v.What)
		return failed
	}
	result := c.outcome()
	switch result {
	case accepted, busy, notInCall:
	case freeButBusy:
		_, recovering := c.run.disturbedSince(c.began.Add(-observed.Patience))
		recovering = recovering || c.wasAway(c.began.Add(-observed.Patience))
		if !recovering && c.began.Sub(freeSince) > observed.Patience {
			c.violate(observed.BusyUntilEnd,
				"the callee is busy, but has had no call for over %v (last call: %s, last away: %s)",
				observed.Patience, c.run.clock(freeSince), c.run.clock(c.callee.LastAway))
		}
	case busyButFree:
		mayBeUnreported := c.callee.LastAway.After(c.began.Add(-generator.Slack)) // see docs/races.md
		if !separated && !mayBeUnreported {
			c.violate(observed.BusyUntilEnd, "%s (last away: %s)", result, c.run.clock(c.callee.LastAway))
		}
	default:
		if !separated && !c.absenceExplains() {
			c.violate(judge.P5, "%s after %v", result, round(c.caller.Answer))
		}
	}
	return result
}

// disturbedSince is like [changes.since], but includes the shutdowns that ran out of time.
func (r *run) disturbedSince(at time.Time) (changed, separated bool) {
	changed, separated = r.changes.since(at)
	overran, _ := r.overruns.since(at)
	return changed || overran, separated || overran
}

// absenceExplains reports whether a phone without a connection explains why the invitation has failed.
func (c *call) absenceExplains() bool {
	since := c.began.Add(-generator.Slack)
	switch c.caller.Record.Reason {
	case invitation.CalleeOffline, invitation.CalleeLost:
		return c.callee.LastAway.After(since)
	case invitation.CallerOffline, invitation.CallerGone:
		return c.caller.LastAway.After(since)
	case invitation.NoResponse, invitation.Expired, invitation.AcceptNotConfirmed, invitation.OutcomeForgotten:
		return c.wasAway(since)
	default:
		return false
	}
}

// judgeWait applies --max-wait to a new call. The argument freeSince is as in [call.conclude].
func (c *call) judgeWait(result outcome, freeSince time.Time) {
	r := c.run
	if r.maxWait == 0 || c.kind != newCall {
		return
	}
	strained, _ := r.strains.since(c.began)
	_, recovering := r.changes.since(c.began)
	if strained || recovering {
		return
	}
	// The contract lets a user stay busy for a short time after a call.
	stillBusy := result == freeButBusy && c.began.Sub(freeSince) <= observed.Patience
	switch {
	case c.caller.Answer > r.maxWait:
		c.violate(promiseWait, "%s after %v", result, round(c.caller.Answer))
	case result != accepted && !stillBusy:
		c.violate(promiseWait, "%s", result)
	}
}

// wasAway reports whether one of the phones has been without a connection after the given time.
func (c *call) wasAway(since time.Time) bool {
	return c.caller.LastAway.After(since) || c.callee.LastAway.After(since)
}

// targetHungUp reports whether the held call of a probe's callee has reached its length since the probe began.
func (c *call) targetHungUp() bool {
	if c.run.callLength == 0 {
		return false
	}
	l, p := c.run.ledger, pairOf(c.To)
	return l.state(p) != held || l.serial(p) != c.Terms.Serial
}

// outcome names the end of an invitation on which the sides agree.
func (c *call) outcome() outcome {
	caller := c.caller.Record
	switch {
	case c.Probe && !c.callee.InCall:
		return notInCall
	case c.Probe && c.targetHungUp():
		return notInCall
	case c.Probe && c.callee.Offered:
		return busyButFree
	case c.Probe && caller.Reason == invitation.CalleeBusy:
		return busy
	case caller.End == device.Accepted:
		return accepted
	case caller.Reason == invitation.CalleeBusy:
		return freeButBusy
	case caller.Reason == invitation.CalleeOffline:
		return calledOffline
	}
	return outcome(fmt.Sprintf("ended as %v %v", caller.End, caller.Reason))
}

// judgeSweep judges what a process has found among its phones.
func (r *run) judgeSweep(swept *host.Swept) {
	t := r.tally.Load()
	t.addMoves(swept.Moves)
	for _, f := range swept.Findings {
		// The invitation may have begun long before the finding.
		changed, _ := r.disturbedSince(f.At.Add(-invitation.DefaultTimers.NoResponse))
		if f.Excusable && changed {
			t.add("devices: withheld "+f.Violation.What, 1)
			continue
		}
		r.violate(t, f.Violation.Promise, "%s: %s", f.Phone.User(), f.Violation.What)
	}
	for _, rung := range swept.Rung {
		r.judgeRung(t, rung)
	}
	for _, e := range swept.Ended {
		verdict, news := r.ledger.end(pairOf(e.Phone), e.Serial, e.End, time.Now())
		switch {
		case !news:
		case verdict == lost:
			t.took("held calls: from the kill until LOST", time.Since(t.began))
		default:
			t.add(droppedCalls, 1)
			r.violate(t, promiseLasts, "the call of %s has ended as %v by %v, after a talk of %v",
				e.Phone.User(), e.End.Reason, e.End.By, round(e.End.Talk))
		}
	}
}

// judgeAudit judges the new findings of a node's audit of leases. The audit is slow, so a kill or a pause excuses the
// findings of the whole remaining run.
func (r *run) judgeAudit(m *member, findings float64) {
	_, separated := r.changes.since(r.began)
	if findings > 0 && !separated {
		r.violate(r.tally.Load(), promiseAudit, "%s: %s has grown by %.0f", m.name, child.AuditFindings, findings)
	}
}

// judgeOverdue counts the calls that still last, although one of their phones was killed longer than bound ago.
func (r *run) judgeOverdue(calls []pair, bound time.Duration) {
	for _, p := range calls {
		r.violate(r.tally.Load(), promiseLost, "the call of %s (media: %v) still lasts %v after the kill",
			p.caller().User(), r.reportsMedia(p), round(bound))
	}
}
