package generator

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/load/judge"
	"github.com/ringfleet/ringfleet/internal/load/judge/observed"
	"github.com/ringfleet/ringfleet/invitation"
)

// The promises of docs/apps/calls.md.
const (
	promiseEnd      = observed.OneEnd
	promiseMessages = observed.MessagesInOrder
	promiseBusy     = observed.BusyUntilEnd
)

const (
	// talkInterval is the time between two messages of one side.
	talkInterval = 250 * time.Millisecond
	talkPatience = observed.Patience
	// talkStream is the random stream of the lengths of calls, and of who hangs up.
	talkStream = 1 << 34
	hangUpText = "bye"
	// Only every eighth quiet call checks who is busy, because the checks cost more than the call.
	quietProbes = 8
)

// talk is what follows the invitation in a scenario whose users exchange messages after the accept.
type talk struct{ *call }

// talker is one side of a talk.
type talker struct {
	side invitation.Side
	user *user
	call *client.Call // nil: it has not rung

	sent, received int // numbers of messages
}

// sendCall sends the invitation of a call with messages.
func (c *call) sendCall(ctx context.Context) error {
	c.caller.expectOutgoing(c)
	out, err := c.caller.client.Call(ctx, c.callee, client.CallOptions{Content: c.tag, Timers: c.history.scenario.timers})
	c.outgoing = out
	return err
}

// talk has both sides send numbered messages, has one side hang up, and judges the result. It is called when the
// invitation has ended. If the invitation was not accepted on both sides, it only hangs up.
func (c *call) talk() {
	t := talk{c}
	caller := &talker{side: invitation.Caller, user: c.caller, call: c.outgoing}
	callee := &talker{side: invitation.Callee, user: c.peer}
	if calls := c.peer.client.Calls(); len(calls) > 0 {
		callee.call = calls[0]
	}
	c.mu.Lock()
	accepted := c.history.accepted()
	if c.history.sentAt.IsZero() {
		c.history.failed = "was not sent, because the caller's client already had a call with the callee"
	}
	c.mu.Unlock()
	switch {
	case !accepted:
		for _, call := range append(c.caller.client.Calls(), c.peer.client.Calls()...) {
			call.HangUp("")
		}
	case callee.call == nil:
		t.violate(promiseEnd, "the callee's call has ended right after the accept")
	case c.history.scenario.seats > 0:
		t.meet([]*talker{caller, callee})
	default:
		t.converse(caller, callee)
	}
}

func (t talk) converse(caller, callee *talker) {
	random := rand.New(rand.NewPCG(t.run.options.Seed, talkStream+uint64(t.draw)))
	lasts := t.history.scenario.talk
	messages := 1 + int((lasts.least+time.Duration(random.Int64N(int64(lasts.most-lasts.least)+1)))/t.interval())
	probes := !t.history.scenario.quiet || t.draw%quietProbes == 0
	first, second := caller, callee
	if random.IntN(2) == 0 {
		first, second = callee, caller
	}
	if random.IntN(2) == 0 {
		caller.call.ReportMedia(true)
		callee.call.ReportMedia(true)
	}

	receiving, stop := context.WithCancel(context.Background())
	var receivers, senders sync.WaitGroup
	for _, s := range []*talker{caller, callee} {
		receivers.Go(func() { t.receive(receiving, s) })
		senders.Go(func() { t.send(s, messages) })
	}
	senders.Wait()
	if probes {
		t.judgeBusy(second, first)
	}
	t.note(first.side, "hangs up")
	talked := min(first.call.Talk(), second.call.Talk())
	first.call.HangUp(hangUpText)
	hungUp := t.judgeEnd(first, client.BySelf)
	hungUp = t.judgeEnd(second, client.ByPeer) && hungUp
	second.call.HangUp("") // leave the call even if no end has arrived
	stop()
	receivers.Wait()
	if !hungUp {
		return
	}
	t.mu.Lock()
	t.history.hungUp, t.history.talked = true, talked
	t.mu.Unlock()
	for _, pair := range [][2]*talker{{first, second}, {second, first}} {
		from, to := pair[0], pair[1]
		if to.received != from.sent {
			t.violate(promiseMessages, "the %v has received %d of %d messages", to.side, to.received, from.sent)
		}
		if probes {
			t.judgeFree(from, to)
		}
	}
}

// interval returns the time between two messages of one side.
func (t talk) interval() time.Duration {
	if s := t.history.scenario; s.quiet {
		return s.talk.most
	}
	return talkInterval
}

// pause waits between two messages. A quiet call does not wait once the run is interrupted.
func (t talk) pause() {
	var interrupted <-chan struct{}
	if t.history.scenario.quiet {
		interrupted = t.run.interrupted
	}
	select {
	case <-time.After(t.interval()):
	case <-interrupted:
	}
}

// send sends numbered messages, and waits until they are acknowledged. If the call ends meanwhile, judgeEnd judges
// that.
func (t talk) send(s *talker, messages int) {
	for ; s.sent < messages; s.sent++ {
		if s.sent > 0 {
			t.pause()
		}
		if err := s.call.Send(strconv.Itoa(s.sent + 1)); err != nil {
			if !errors.Is(err, client.ErrCallEnded) {
				t.violate(promiseMessages, "the %v cannot send message %d: %v", s.side, s.sent+1, err)
			}
			return
		}
	}
	t.note(s.side, "has sent %d messages", s.sent)
	if err := t.await(s.call.Flush); err != nil && !errors.Is(err, client.ErrCallEnded) {
		t.violate(promiseMessages, "the messages of the %v are not acknowledged: %v", s.side, err)
	}
}

// receive checks the numbers of the messages, until the call has ended or ctx is done.
func (t talk) receive(ctx context.Context, s *talker) {
	s.call.OnPeer(func(state client.PeerState) { t.note(s.side, "the other side is %v", state) })
	inOrder := true
	for m := range s.call.Messages(ctx) {
		if s.received++; inOrder && m.Text != strconv.Itoa(s.received) {
			inOrder = false
			t.violate(promiseMessages, "the %v has received %q as message %d", s.side, m.Text, s.received)
		}
	}
}

// judgeEnd checks that a side gets the hang-up, and reports whether it did.
func (t talk) judgeEnd(s *talker, by client.Party) bool {
	var end client.CallEnd
	err := t.await(func(ctx context.Context) (err error) {
		end, err = s.call.Ended(ctx)
		return err
	})
	if err != nil {
		t.violate(promiseEnd, "the %v has no end after the hang-up", s.side)
		return false
	}
	t.note(s.side, "ended: %v by %v after %v", end.Reason, end.By, end.Talk)
	if observed.HungUp(end, by, hangUpText) {
		return true
	}
	cond := t.conditions(time.Now())
	switch grace := t.run.options.callGrace; {
	case end.Reason == invitation.CallLost && atLeast(max(cond.caller.longest, cond.callee.longest), grace):
		t.excuse(&t.history.excused, "a side was away longer than the call grace")
	case end.Reason == invitation.CallLost && atLeast(cond.longestSeparation(), grace):
		t.excuse(&t.history.allowed, "a fault separated the sides longer than the call grace")
	default:
		t.violate(promiseEnd, "the %v's call has ended as %v by %v with %q", s.side, end.Reason, end.By, end.Text)
	}
	return false
}

// judgeBusy checks that a user in a call is busy. A node that has just replaced a lost one need not know that yet.
func (t talk) judgeBusy(from, to *talker) {
	busy, known := t.probe(from, to)
	cond := t.conditions(time.Now())
	calm := len(cond.faults) == 0 && !cond.disturbed() && !t.run.inTakeover()
	if known && !busy && calm && to.call.State() == client.CallActive {
		t.violate(promiseBusy, "the %v is not busy during the call", to.side)
	}
}

// judgeFree checks that a user does not stay busy after the call.
func (t talk) judgeFree(from, to *talker) {
	for since := time.Now(); ; time.Sleep(time.Second) {
		probedAt := time.Now()
		if busy, _ := t.probe(from, to); !busy {
			return
		}
		if probedAt.After(t.due(since)) {
			t.violate(promiseBusy, "the %v is still busy %v after the end", to.side, probedAt.Sub(since))
			return
		}
	}
}

// probe sends an invitation, cancels it if it rings, and reports whether it was refused because its callee is busy. The
// result `known` is false if the invitation has neither rung nor been refused.
func (t talk) probe(from, to *talker) (busy, known bool) {
	l := from.user.client.NewLocalInvitation(to.user.name)
	answered := make(chan struct{})
	closeOnce := sync.OnceFunc(func() { close(answered) })
	l.OnEvent(func(client.Event) { closeOnce() })
	if from.user.request(l.Send) != nil {
		return false, false
	}
	select {
	case <-answered:
	case <-time.After(t.run.requestTimeout()):
	}
	state := l.State()
	t.note(from.side, "another invitation is %v %v", state, l.Reason())
	if !state.Terminal() {
		_ = from.user.request(l.Cancel) // request counts the error
		_ = from.user.request(l.Wait)
	}
	rangOrRefused := state == invitation.LocalReceivedByRemote || state == invitation.LocalRefusedByRemote
	return l.Reason() == invitation.CalleeBusy, rangOrRefused
}

// await repeatedly calls the function `wait` with a deadline, until the function returns before that deadline. Absences
// and faults extend the deadline.
func (t talk) await(wait func(context.Context) error) error {
	for since := time.Now(); ; {
		ctx, cancel := context.WithDeadline(context.Background(), t.due(since))
		err := wait(ctx)
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) || !time.Now().Before(t.due(since)) {
			return err
		}
	}
}

// due returns the deadline for something that began at the time `since`.
func (t talk) due(since time.Time) time.Time {
	cond := t.conditions(time.Now())
	for _, f := range cond.faults {
		if f.Begin().Before(since.Add(talkPatience + cond.delay())) {
			since = later(since, f.Over(cond.now))
		}
	}
	return since.Add(talkPatience + cond.delay())
}

func (t talk) note(side invitation.Side, format string, args ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.history.moments = append(t.history.moments, moment{time.Now(), side, fmt.Sprintf(format, args...)})
}

func (t talk) violate(promise judge.Promise, format string, args ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.history.violate(promise, format, args...)
	t.history.failed = "broke the promise: " + string(promise)
}

// excuse sets one of the history's excuses.
func (t talk) excuse(field *string, why string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	*field = why
}
