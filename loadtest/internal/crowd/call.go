package crowd

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/load/judge"
	"github.com/ringfleet/ringfleet/internal/load/judge/observed"
	"github.com/ringfleet/ringfleet/loadtest/internal/crowd/host"
)

// kind is the purpose of a call, as the report names it.
type kind string

const (
	heldCall kind = "held calls"
	newCall  kind = "new calls"
	probe    kind = "probes"
)

const (
	hangUpText = "bye"
	// retryFor is how long the caller of a new call lets the SDK retry while the node refuses the call. A longer
	// --max-wait replaces it.
	retryFor = 10 * time.Second
)

// call is a call while the run operates its phones. It is counted in the step in which it began.
type call struct {
	host.Dial
	run    *run
	kind   kind
	tally  *tally
	began  time.Time
	caller host.Dialed
	callee host.Answered
}

func (r *run) newCall(k kind, p pair) *call {
	retries := retryFor
	if k == newCall {
		retries = max(retries, r.maxWait)
	}
	return &call{
		run: r, kind: k, tally: r.tally.Load(), began: time.Now(),
		Dial: host.Dial{
			From: p.caller(), To: p.callee(), Probe: k == probe, GiveUp: time.Now().Add(retries),
			Terms: host.Terms{Held: k == heldCall, Media: r.reportsMedia(p), Serial: r.ledger.serial(p)},
		},
	}
}

// ask calls a method of the [host.Host] that has a phone; see [run.ask].
func (c *call) ask(ctx context.Context, n host.Number, method string, args, reply any) bool {
	return c.run.ask(ctx, c.run.hostOf(n), "Host."+method, args, reply)
}

// dial lets the caller dial, and waits for the outcome. It returns false if the caller's process has not replied.
func (c *call) dial(ctx context.Context) bool {
	c.count("dialed")
	if ok := c.ask(ctx, c.From, "Dial", c.Dial, &c.caller); !ok {
		return false
	}
	for cause, n := range c.caller.Refusals {
		c.tally.add(fmt.Sprintf("%s: refusals with %s", c.kind, cause), n)
		c.run.refusals.Add(int64(n))
	}
	c.took("until the first refusal", c.caller.FirstRefusal)
	c.took("until the ring", c.caller.Ring)
	return true
}

// conclude fetches the callee's side, judges the invitation, and reports whether both phones are in the call. The
// argument freeSince is the last time at which the callee may have been in a call, and conclude updates it.
func (c *call) conclude(ctx context.Context, freeSince *time.Time) bool {
	var result outcome
	if ok := c.ask(ctx, c.To, "Answer", host.Answer{Callee: c.To, ID: c.caller.ID, Terms: c.Terms}, &c.callee); ok {
		result = c.judge(*freeSince)
		c.count(string(result))
		c.judgeWait(result, *freeSince)
	}
	switch result {
	case accepted:
		c.took("until the accept", c.caller.Answer)
		return true
	case busy, freeButBusy:
		return false
	default:
		c.reset(ctx)
		*freeSince = time.Now()
		return false
	}
}

// reset hangs up whatever is left of the call.
func (c *call) reset(ctx context.Context) {
	c.ask(ctx, c.From, "Reset", c.From, nil)
	if !c.Probe {
		c.ask(ctx, c.To, "Reset", c.To, nil)
	}
}

// talk sends a text in each direction, and lets one side hang up. It reports whether all of that has worked.
func (c *call) talk(ctx context.Context) bool {
	first, second := c.From, c.To
	if rand.N(2) == 0 {
		first, second = second, first
	}
	completed := c.text(ctx, first, second) && c.text(ctx, second, first) && c.hangUp(ctx, first, second)
	if completed {
		c.count("hung up after their texts")
	} else {
		c.reset(ctx)
	}
	return completed
}

func (c *call) text(ctx context.Context, from, to host.Number) bool {
	text := fmt.Sprint(from.User(), " ", c.began.UnixNano())
	sent, received, ok := c.exchange(ctx, "Send", host.Text{From: from, Text: text}, "Receive", to)
	if !ok {
		return false
	}
	if received.Text != text {
		c.violate(observed.MessagesInOrder, "sent %q (error %q), and received %q (error %q)",
			text, sent.Err, received.Text, received.Err)
		return false
	}
	c.took("text", received.At.Sub(sent.At))
	return true
}

func (c *call) hangUp(ctx context.Context, from, to host.Number) bool {
	own, other, ok := c.exchange(ctx, "HangUp", host.Text{From: from, Text: hangUpText}, "AwaitEnd", to)
	if !ok {
		return false
	}
	for by, e := range map[client.Party]*host.Event{client.BySelf: own, client.ByPeer: other} {
		if !observed.HungUp(e.End, by, hangUpText) {
			c.violate(observed.OneEnd, "the hang-up by %v has arrived as %v by %v with %q (error %q)",
				by, e.End.Reason, e.End.By, e.End.Text, e.Err)
			return false
		}
		if e.Text != "" {
			c.violate(observed.MessagesInOrder, "the further text %q has arrived", e.Text)
			return false
		}
	}
	c.took("hang-up", other.At.Sub(own.At))
	return true
}

// exchange lets one phone act while the other phone waits for the effect. It returns false if a phone is gone.
func (c *call) exchange(
	ctx context.Context, act string, text host.Text, await string, to host.Number,
) (done, seen *host.Event, ok bool) {
	done, seen = new(host.Event), new(host.Event)
	var acted bool
	var actor sync.WaitGroup
	actor.Go(func() { acted = c.ask(ctx, text.From, act, text, done) })
	awaited := c.ask(ctx, to, await, to, seen)
	actor.Wait()
	return done, seen, acted && awaited && c.run.intact(pairOf(to))
}

func (c *call) count(what string) { c.tally.add(string(c.kind)+": "+what, 1) }

// took records a wait, unless it is 0.
func (c *call) took(what string, wait time.Duration) {
	if wait != 0 {
		c.tally.took(string(c.kind)+": "+what, wait)
	}
}

func (c *call) violate(promise judge.Promise, format string, args ...any) {
	c.run.violate(c.tally, promise, "%s, %s to %s: %s", c.kind, c.From.User(), c.To.User(), fmt.Sprintf(format, args...))
}
