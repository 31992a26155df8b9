package sim

import (
	"fmt"
	"io"
	"os"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/verify/testmain"
)

// lateLogin is a phone that moves: it gives up its login on one node and connects to another. Then that login arrives.
type lateLogin struct {
	callee      bool
	first, next int           // the nodes
	delay       time.Duration // of the login
	noticed     time.Duration // how long after that the node notices that the connection is gone
}

func (l lateLogin) mishap() mishap {
	return mishap{do: sent(func(w *World, c *call, p *handset) {
		if !l.callee {
			p = c.from
		}
		if p.node == nil {
			return
		}
		p.disconnect(25*time.Second, time.Hour)
		w.connections++
		n, conn := w.nodes[l.first], w.connections
		login := p.Login(conn)
		p.Lose()
		w.after(100*time.Millisecond, func() { p.connectTo(w.nodes[l.next]) })
		w.after(l.delay, func() {
			w.log("~~~ the late login arrives at %s", n.name())
			n.connect(p.device(), conn, l.delay, login)
			n.lose(p.device(), conn, l.noticed)
		})
	})}
}

func everyLateLogin() (all []lateLogin) {
	for _, callee := range []bool{false, true} {
		for nodes := range 4 * 4 {
			for _, delay := range []time.Duration{120 * time.Millisecond, time.Second, 5 * time.Second} {
				for _, noticed := range []time.Duration{0, 40 * time.Second} {
					all = append(all, lateLogin{callee, nodes / 4, nodes % 4, delay, noticed})
				}
			}
		}
	}
	return all
}

// TestLateLoginAtAnyMoment: at each message of a call, the caller or the callee gives up a login, which arrives after
// the next one. The small case tries every 23rd kind of late login, and begins with another kind at each message.
func TestLateLoginAtAnyMoment(t *testing.T) {
	t.Parallel()
	stride := testmain.Pick(23, 1)
	if *only != "" {
		stride = 1
	}
	tried := 0 // messages
	for _, way := range everyWay {
		messages, _ := callWith(&way, nil, nil)
		for at := 1; at <= messages; at++ {
			tried++
			for i, l := range everyLateLogin() {
				if i%stride != tried%stride {
					continue
				}
				name := fmt.Sprintf("%s,%v@%d", way.what, l, at)
				var trace io.Writer
				if *only == name {
					trace = os.Stdout
				}
				if _, f := callWith(&way, []happening{{at, l.mishap()}}, trace); f.Kind != "" {
					t.Errorf("%s: %s (-homes.only '%s')", f.Kind, f.What, name)
				}
			}
		}
	}
}
