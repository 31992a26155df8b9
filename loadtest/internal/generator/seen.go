package generator

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// Route says through which nodes a call went.
type Route struct {
	Caller, Callee invitation.User
	// CallerNodes and CalleeNodes are the targets to which each side was connected, or tried to connect, during the call.
	CallerNodes, CalleeNodes []string
}

// Seen is what the phones saw of a call.
type Seen struct {
	Route
	ID          invitation.ID
	Scenario    string
	Group       string    // the same for all parts of a call to several users; "" for other calls
	Sent, Ended time.Time // Ended is the last step of either side
	Taken       time.Time // when a node answered the send
	// Outcome is the caller's outcome. Agreed is false if the callee had an outcome of another kind.
	Outcome invitation.Outcome
	Agreed  bool
	Rang    bool // the callee's phone has shown the call
	HungUp  bool // both sides have talked, and have seen the hang-up
	// Talk is set with HungUp. It is how long both phones were in the call, by their own clocks.
	Talk time.Duration
	// Excuses are the causes for which the judge has accepted an outcome that the scenario rules out.
	Excuses []string
}

// visit is an attempt to connect to a node. It lasts until the next attempt.
type visit struct {
	target string
	at     time.Time
}

// keptVisits is how many visits of a user are kept. No user connects that often during one call.
const keptVisits = 256

// visited returns the targets of the visits that lasted until the given time or longer.
func (p *rotatingCarrier) visited(since time.Time) (targets []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, v := range slices.Backward(p.visits) {
		if !slices.Contains(targets, v.target) {
			targets = append(targets, v.target)
		}
		if v.at.Before(since) {
			break
		}
	}
	return targets
}

func (c *call) route() Route {
	since := c.intended.Add(-slack) // the directory may still name a node that a side has just left
	r := Route{Caller: c.caller.name, Callee: c.callee, CallerNodes: c.caller.carrier.visited(since)}
	if c.peer != nil {
		r.CalleeNodes = c.peer.carrier.visited(since)
	}
	return r
}

// seen describes a call that was judged. The call's mutex must be held.
func (c *call) seen(outcome invitation.Outcome) Seen {
	h := &c.history
	_, last := h.span()
	group := ""
	if h.scenario.group {
		group = c.tag
	}
	return Seen{
		Route: c.route(), ID: h.survival.id, Scenario: h.scenario.name, Group: group, Sent: h.sentAt, Ended: last,
		Outcome: outcome, Agreed: !h.callee.Ended() || h.callee.End == h.caller.End, Rang: !h.offeredAt.IsZero(),
		Taken: h.sendAnswered, HungUp: h.hungUp, Talk: h.talked,
		Excuses: slices.DeleteFunc([]string{h.excused, h.allowed}, func(cause string) bool { return cause == "" }),
	}
}
