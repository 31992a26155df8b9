package conformance

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
)

// An outage lasts from the kill of a node until the cluster has settled with that node again.
type outage struct {
	period
	node *fleet.Node
	dead time.Time // when the node's process had ended
}

// lateEndMargin is how long after its deadline an outcome may come if a process has died (P2 in docs/guarantees.md).
const lateEndMargin = 5 * time.Second

func (at *site) hadOutage(match func(outage) bool) bool {
	at.mu.Lock()
	defer at.mu.Unlock()
	return slices.ContainsFunc(at.outages, match)
}

// hadOutage reports whether a node that a phone of the scene used was missing at some time of a period that has ended.
func (s *scene) hadOutage(during period) bool {
	return s.site.hadOutage(func(o outage) bool {
		overlaps := !o.from.After(during.to) && (o.to.IsZero() || !o.to.Before(during.from))
		return overlaps && slices.ContainsFunc(s.phones, func(p *phone) bool { return p.used(o.node, during.from) })
	})
}

// lostTogether reports whether a node that all phones of the scene used was killed during a call, which has not ended.
func (s *scene) lostTogether(began time.Time) bool {
	return s.site.hadOutage(func(o outage) bool {
		return began.Before(o.dead) && !slices.ContainsFunc(s.phones, func(p *phone) bool { return !p.used(o.node, began) })
	})
}

// used reports whether the phone had a connection to a node at or after a time.
func (p *phone) used(n *fleet.Node, since time.Time) bool {
	i := slices.Index(p.nodes, n)
	return i >= 0 && p.fronts[i].ConnectedSince(since)
}

// incomingEnded waits for the end of an incoming call that its caller started at the time began.
//
// If a killed node had both phones, it may have told only the caller the outcome. Then the callee's call may last for
// the grace after the callee has reconnected; see docs/races.md. Any other call gets the usual time.
func (p *phone) incomingEnded(ref string, began time.Time) event {
	pattern := event{Event: "ended", Ref: ref}
	wait := func(limit time.Duration) (event, error) {
		ctx, cancel := p.s.within(limit)
		defer cancel()
		e, _, err := p.log.Wait(ctx, 0, describe(pattern), matcher(pattern))
		return e, err
	}
	e, err := wait(p.s.wait)
	if err != nil && p.s.lostTogether(began) {
		p.s.note("the killed node had both phones, so %s may end after the grace", ref)
		e, err = wait(time.Until(p.welcomedAt.Load().Add(longGrace + lateEndMargin)))
	}
	p.s.require(err == nil, "%s: %w", p.name, err)
	return e
}
