package sim

import (
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/invitation"
)

var (
	mishaps = flag.Int("homes.mishaps", 1, "how many mishaps TestEverywhere has happen in one call")
	only    = flag.String("homes.only", "", "a call of TestEverywhere to trace, as it names those that fail")
)

// mishap is a fault that strikes just as a message is sent from one node to another. Its function reports whether the
// message is still sent.
type mishap struct {
	what string
	do   func(w *World, c *call, bob *handset, n *node, m *facts.Message) bool
}

func sent(do func(*World, *call, *handset)) func(*World, *call, *handset, *node, *facts.Message) bool {
	return func(w *World, c *call, bob *handset, _ *node, _ *facts.Message) bool {
		do(w, c, bob)
		return true
	}
}

func late(d time.Duration) func(*World, *call, *handset, *node, *facts.Message) bool {
	return func(w *World, _ *call, _ *handset, n *node, m *facts.Message) bool {
		w.after(d, func() { n.do(func() { n.Send(m) }) })
		return false
	}
}

var messageLost = mishap{"lost", func(*World, *call, *handset, *node, *facts.Message) bool { return false }}

var everyMishap = []mishap{
	messageLost,
	{"twice", func(_ *World, _ *call, _ *handset, n *node, m *facts.Message) bool { n.Send(m); return true }},
	{"late", late(50 * time.Millisecond)},
	{"very-late", late(3 * time.Second)},
	{"caller-moves", sent(func(_ *World, c *call, _ *handset) { c.from.disconnect(25*time.Second, 20*time.Millisecond) })},
	{"callee-moves", sent(func(_ *World, _ *call, bob *handset) { bob.disconnect(25*time.Second, 20*time.Millisecond) })},
	{"caller-lost", sent(func(w *World, c *call, _ *handset) { w.killNode(c.from) })},
	{"callee-lost", sent(func(w *World, _ *call, bob *handset) { w.killNode(bob) })},
	{"directory-lost", sent(func(w *World, _ *call, bob *handset) {
		for i, n := range w.nodes {
			if n.up && n.View.Self == n.View.Owner(bob.User) {
				w.kill(i, time.Second)
				return
			}
		}
	})},
	{"caller-suspended", sent(func(w *World, c *call, _ *handset) { w.suspendNode(c.from) })},
	{"callee-suspended", sent(func(w *World, _ *call, bob *handset) { w.suspendNode(bob) })},
}

func (w *World) suspendNode(p *handset) {
	if i := slices.Index(w.nodes, p.node); i >= 0 {
		w.suspend(i, 4*time.Second)
	}
}

// happening is a mishap that strikes at one message. Messages are numbered from the send of the call.
type happening struct {
	message int
	mishap
}

// way describes the course of a call from alice to bob.
type way struct {
	what   string
	late   bool // bob connects a second after the call
	second bool // he has another device, which rings, too
	answer func(c *call, bob *handset)
}

func accept(c *call, bob *handset) { bob.answer(c, false) }

var everyWay = []way{
	{what: "accept", answer: accept},
	{what: "refuse", answer: func(c *call, bob *handset) { bob.answer(c, true) }},
	{what: "cancel", answer: func(c *call, _ *handset) { c.cancel() }},
	{what: "accept-and-cancel", answer: func(c *call, bob *handset) { accept(c, bob); c.cancel() }},
	{what: "login-and-accept", late: true, answer: accept},
	{what: "accept-on-one-of-two", second: true, answer: accept},
}

// callWith has alice call bob while the given mishaps happen. It returns how many messages there were between nodes.
func callWith(way *way, happen []happening, trace io.Writer) (messages int, f Failure) {
	var c *call
	var bob *handset
	var w *World
	again := map[*facts.Message]bool{}
	w = newWorld(7, 4, Mutant{Message: func(n *node, m *facts.Message) bool {
		if c == nil || m.To.Node == n.View.Self || again[m] {
			return true
		}
		again[m] = true
		messages++
		passes := true
		for _, h := range happen {
			if h.message == messages {
				w.log("~~~ %s", h.what)
				passes = h.do(w, c, bob, n, m) && passes
			}
		}
		return passes
	}}, trace)
	alice := w.phone("alice", "a")
	bob = w.phone("bob", "b")
	alice.connectTo(w.nodes[0])
	if way.second {
		w.phone("bob", "other").connectTo(w.nodes[2])
	}
	if !way.late {
		bob.connectTo(w.nodes[1])
	}
	w.run(15 * time.Second)
	c = w.send(alice, "bob", invitation.Timers{Expire: 10 * time.Second})
	w.run(time.Second)
	if way.late {
		bob.connect()
	}
	w.run(2 * time.Second)
	way.answer(c, bob)
	w.run(8 * time.Minute)
	if w.failure.Kind == "" {
		w.judgeAll()
	}
	return messages, w.failure
}

// TestEverywhere injects each mishap at each message of a call, and each pair of mishaps with -homes.mishaps 2. So rare
// moments are covered without relying on luck.
func TestEverywhere(t *testing.T) {
	start, calls := time.Now(), 0
	for i := range everyWay {
		way := &everyWay[i]
		var explore func(happen []happening)
		explore = func(happen []happening) {
			name := way.what
			for _, h := range happen {
				name += fmt.Sprintf(",%s@%d", h.what, h.message)
			}
			if *only != "" && !strings.HasPrefix(*only, name) {
				return
			}
			var trace io.Writer
			if *only == name {
				trace = os.Stdout
			}
			messages, f := callWith(way, happen, trace)
			calls++
			if f.Kind != "" {
				t.Errorf("%s: %s: %s (-homes.only %s)", f.Kind, f.What, name, name)
				return
			}
			if len(happen) == *mishaps {
				return
			}
			first := 1
			if len(happen) > 0 {
				first = happen[len(happen)-1].message
			}
			for i := first; i <= messages; i++ {
				for _, m := range everyMishap {
					explore(append(happen[:len(happen):len(happen)], happening{i, m}))
				}
			}
		}
		explore(nil)
	}
	t.Logf("%d calls in %v", calls, time.Since(start).Round(time.Millisecond))
}

var logouts = []mishap{
	{"caller-logs-out", sent(func(_ *World, c *call, _ *handset) { c.from.handle(c.from.Logout()) })},
	{"callee-logs-out", sent(func(_ *World, _ *call, bob *handset) {
		if bob.Conn != 0 {
			bob.handle(bob.Logout())
		}
	})},
}

// TestLogoutAtAnyMoment: the caller or the callee logs out at each message of a call, and at most one message is lost.
func TestLogoutAtAnyMoment(t *testing.T) {
	for _, logout := range logouts {
		for _, way := range everyWay {
			messages, _ := callWith(&way, nil, nil)
			for at := 1; at <= messages; at++ {
				withLogout, _ := callWith(&way, []happening{{at, logout}}, nil)
				for loss := range withLogout + 1 { // 0: none
					if _, f := callWith(&way, []happening{{at, logout}, {loss, messageLost}}, nil); f.Kind != "" {
						t.Errorf("%s,%s@%d,lost@%d: %s: %s", way.what, logout.what, at, loss, f.Kind, f.What)
					}
				}
			}
		}
	}
}
