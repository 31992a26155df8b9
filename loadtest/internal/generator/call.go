package generator

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/load/figures"
	"github.com/ringfleet/ringfleet/internal/wire/clienthook"
	"github.com/ringfleet/ringfleet/internal/wire/inspect"
	"github.com/ringfleet/ringfleet/invitation"
)

// call is one call, from the decision to make it until it has been judged.
type call struct {
	run      *Run
	number   int64  // from 1
	draw     int64  // of the attempt
	tag      string // the content, by which the callee's client recognizes the call
	node     *node  // the caller's node when the call began
	caller   *user
	callee   invitation.User
	peer     *user        // the callee; nil for a user who never logs in
	intended time.Time    // when the call was due; latencies count from here
	together *together    // the other calls of a group, or the call that crosses this one; nil: none
	outgoing *client.Call // of a scenario that talks; set by the send
	done     chan struct{}
	over     atomic.Bool
	guests   []invitation.User // of the attempt

	mu            sync.Mutex
	local         *client.LocalInvitation  // set when it rings
	remote        *client.RemoteInvitation // set when the callee's device rings
	history       history
	answerAt      time.Time // when the callee will answer; zero if it does not
	cancelAt      time.Time // when the caller will cancel; zero if it does not
	absencesNoted bool      // the history has the absences of both users
}

// observe records a step of one side's client, and takes the scenario's next action.
func (c *call) observe(o inspect.Observation) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if o.Step == clienthook.StepRequested && o.Request == protocol.Send {
		c.history.noteSent(o.At)
		c.run.took(figures.Sent, o.At.Sub(c.intended))
	}
	c.history.observe(o.Side, o)
	switch {
	case o.Step == clienthook.StepAnswered && o.Request == protocol.Send && o.Err == nil:
		c.run.took(figures.Taken, o.At.Sub(c.intended))
	case o.Step == clienthook.StepRequested && o.Request == protocol.Cancel:
		c.cancelAt = plannedOr(c.cancelAt, o.At)
	case o.Step == clienthook.StepRequested && o.Request == protocol.Refuse:
		c.answerAt = plannedOr(c.answerAt, o.At)
	case o.Step == clienthook.StepEvent:
		c.event(o)
	}
	if c.history.over() && c.over.CompareAndSwap(false, true) {
		close(c.done)
	}
}

// plannedOr returns when an action was planned, or when it was done if it was not planned.
func plannedOr(planned, done time.Time) time.Time {
	if planned.IsZero() {
		return done
	}
	return planned
}

func (c *call) event(o inspect.Observation) {
	s := c.history.scenario
	switch o.Event {
	case client.LocalInvitationReceivedByPeer:
		c.local = o.Local
		if s.callee == connected {
			c.ringing(o.At)
		}
		if s.cancel == onRinging {
			local := o.Local
			c.cancelAt = c.schedule(o.At, func() { c.requestCancel(local) })
		}
	case client.RemoteInvitationReceived:
		c.remote = o.Remote
		c.answer(o.At, o.Remote)
	case client.LocalInvitationAccepted:
		c.accepted(figures.CallerAccepted, o.At)
	case client.RemoteInvitationAccepted:
		c.accepted(figures.CalleeAccepted, o.At)
	case client.LocalInvitationRefused:
		c.ended(figures.CallerRefused, c.answerAt, o.At)
	case client.RemoteInvitationRefused:
		c.ended(figures.CalleeRefused, c.answerAt, o.At)
	case client.LocalInvitationCanceled:
		c.ended(figures.CallerCanceled, c.cancelAt, o.At)
	case client.RemoteInvitationCanceled:
		c.ended(figures.CalleeCanceled, c.cancelAt, o.At)
	case client.LocalInvitationFailure:
		if from, _, limit := c.history.timer(o.Reason); !from.IsZero() {
			c.run.took(figures.Late, o.At.Sub(from)-limit)
		}
	default:
	}
}

// ended records the time from the user's action to the terminal event. If no user caused the event, the argument `from`
// is zero and nothing is recorded.
func (c *call) ended(step string, from, at time.Time) {
	if !from.IsZero() {
		c.run.took(step, at.Sub(from))
	}
}

// answer accepts or refuses, as the scenario wants, when the callee's device rings.
func (c *call) answer(at time.Time, remote *client.RemoteInvitation) {
	s := c.history.scenario
	switch s.answer {
	case protocol.Accept:
		accept := func() {
			c.requestAccept(remote)
		}
		if s.cancel == never || s.wait.most > 0 {
			c.answerAt = c.schedule(at, accept)
			break
		}
		spread := rand.N(raceSpread)
		c.answerAt = at.Add(spread)
		time.AfterFunc(spread, accept)
	case protocol.Refuse:
		c.answerAt = c.schedule(at, func() { c.requestRefuse(remote) })
	default:
	}
}

func (c *call) requestAccept(remote *client.RemoteInvitation) {
	c.request(c.peer, func(ctx context.Context) error { return remote.Accept(ctx, "ok") })
}

func (c *call) requestRefuse(remote *client.RemoteInvitation) {
	c.request(c.peer, func(ctx context.Context) error { return remote.Refuse(ctx, "no") })
}

func (c *call) requestCancel(local *client.LocalInvitation) {
	c.request(c.caller, func(ctx context.Context) error { return local.Cancel(ctx) })
}

// request makes a request for one of the call's users. If it fails, the call's history is printed after settleTime, so
// that the history includes the events after the failure.
func (c *call) request(u *user, do func(context.Context) error) {
	if err := u.request(do); err != nil {
		time.AfterFunc(settleTime, func() { c.run.explain(c, err) })
	}
}

// schedule calls the function `do` now, or after the scenario's random delay. It returns the time at which the function
// is due. Latencies count from that time, so that they include any delay of the generator itself.
func (c *call) schedule(now time.Time, do func()) time.Time {
	w := c.history.scenario.wait
	if w.most == 0 {
		go do()
		return now
	}
	random := rand.New(rand.NewPCG(c.run.options.Seed, waitStream+uint64(c.draw)))
	wait := w.least + time.Duration(random.Int64N(int64(w.most-w.least)+1))
	time.AfterFunc(time.Until(now.Add(wait)), do)
	return now.Add(wait)
}

// waitStream is the random stream of the delays.
const waitStream = 1 << 33

// ringing records that the caller was told that the invitation rings.
func (c *call) ringing(at time.Time) {
	d := at.Sub(c.intended)
	if ch := c.run.options.Chaos; ch != nil {
		ch.SetUp(c.intended, d)
	}
	disturbed := c.conditions(at).disturbed()
	c.history.slowest = max(c.history.slowest, d)
	c.run.took(figures.Ringing, d)
	c.run.took(figures.Service, at.Sub(c.history.sentAt))
	c.node.setup.Record(d)
	c.run.recent.Record(d)
	c.run.series.add(func(t *tally) {
		t.counted.Setup.Record(d)
		if !disturbed {
			t.counted.Connected.Record(d)
		}
	})
}

// accepted records that a side was told that the call was accepted.
func (c *call) accepted(step string, at time.Time) {
	d := at.Sub(plannedOr(c.answerAt, c.history.acceptRequested))
	c.history.slowest = max(c.history.slowest, d)
	c.run.took(step, d)
	c.node.accept.Record(d)
	c.run.series.add(func(t *tally) { t.counted.Accept.Record(d) })
}

// conditions returns the absences and faults from the start of the call until the given time.
func (c *call) conditions(at time.Time) conditions {
	o := c.run.options
	m := conditions{
		caller: c.caller.absences.during(c.intended, at), patience: 2 * o.reconnectTimeout,
		late: c.run.lag.worst() + o.takeover,
	}
	if c.peer != nil {
		m.callee = c.peer.absences.during(c.intended, at)
	}
	if ch := o.Chaos; ch != nil {
		m.now, m.faults, m.noisy = at, ch.Faults(c.intended, at), ch.Noisy
		if ch.Touches != nil {
			m.touches = func(f Fault) bool { return ch.Touches(f, c.route()) }
		}
	}
	return m
}

// raceSpread is the time window in which an accept that races with a cancel is sent. It is about as long as the cancel
// takes to arrive.
const raceSpread = 2 * time.Millisecond
