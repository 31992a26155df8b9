package pushes

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/actors/engine"
	"github.com/ringfleet/ringfleet/internal/peer/replica"
	"github.com/ringfleet/ringfleet/internal/verify/testmain"
	"github.com/ringfleet/ringfleet/invitation"
)

// partition separates one node from the others. It is too short for that node to notice that it is cut off.
type partition struct {
	node       string
	from, heal time.Duration // since the start of the test
	drops      bool          // messages are lost; otherwise they arrive at the heal, as on a TCP connection
	latency    time.Duration // of every message
}

func (p partition) carry(now time.Duration, from, to string, deliver func()) {
	switch cut := (from == p.node || to == p.node) && p.from <= now && now < p.heal; {
	case !cut:
		time.AfterFunc(p.latency, deliver)
	case !p.drops:
		time.AfterFunc(p.heal-now+p.latency, deliver)
	}
}

// unsentClose runs a test with three nodes that have their own tables. The holders are b and c. The first close of a
// has failed, and its retry is due between 10.3 s and 10.55 s. Exactly one node must repeat that close.
func unsentClose(t *testing.T, cut partition, test func(a, b, c *Pushes)) {
	inBubble(t, false, func(w *world) {
		nodes, holders := map[string]*Pushes{"a": w.Pushes}, []string{"b", "c"}
		system := engine.New(engine.Options{})
		defer func() { _ = system.Stop(context.Background()) }()
		for _, name := range holders {
			config := w.config
			config.Self = name
			p, err := New(config)
			if err != nil {
				w.t.Fatal(err)
			}
			p.Start(system)
			w.t.Cleanup(p.Close)
			nodes[name] = p
		}
		var send func(from, to string, entries []replica.Entry[state]) // follows replication.Spec.Fenced
		send = func(from, to string, entries []replica.Entry[state]) {
			cut.carry(time.Since(w.start), from, to, func() {
				nodes[to].states.Receive(from, entries)
				if known, _ := nodes[to].states.Get(entries[0].Key); stateConfig().Order(known.Value, entries[0].Value) > 0 {
					send(to, from, []replica.Entry[state]{known})
					return
				}
				cut.carry(time.Since(w.start), to, from, func() { nodes[from].states.Acknowledge(to, replica.Acks(entries)) })
			})
		}
		for name, p := range nodes {
			config := stateConfig()
			config.Self, config.Holders = name, func(*replica.Entry[state]) []string { return holders }
			config.Send = func(to string, entries []replica.Entry[state]) { send(name, to, entries) }
			p.states, p.cutOff = replica.New(config), func() bool { return false }
			p.holders = func(string) []string { return holders }
			w.t.Cleanup(p.states.Close)
		}
		w.add("bob", "phone", "fcm", "phone")
		i := w.invitation("bob").offline()
		w.scripts["phone"], w.delays["fcm"] = failsOnce, 300*time.Millisecond
		i.canceled(invitation.CallerCanceled)
		w.expect("ring phone at 0s", "missed phone at 0s")
		test(nodes["a"], nodes["b"], nodes["c"])
		time.Sleep(time.Minute)
		w.sentMu.Lock()
		defer w.sentMu.Unlock()
		if len(w.sent) != 1 {
			w.t.Errorf("the provider received %q, want one close", w.sent)
		}
	})
}

func TestCloseIsSentOnceWheneverAPartitionHeals(t *testing.T) {
	const length = 2800 * time.Millisecond
	step := testmain.Pick(4*390*time.Millisecond, 390*time.Millisecond)
	for heal := 7 * time.Second; heal < 13*time.Second; heal += step {
		for _, latency := range []time.Duration{time.Millisecond, 100 * time.Millisecond} {
			for _, lostFor := range []time.Duration{10 * time.Millisecond, time.Second} {
				for _, drops := range []bool{false, true} {
					t.Run(fmt.Sprintf("heal=%v,latency=%v,lost=%v,drops=%v", heal, latency, lostFor, drops), func(t *testing.T) {
						unsentClose(t, partition{"b", heal - length, heal, drops, latency}, func(_, b, _ *Pushes) {
							time.Sleep(heal - lostFor)
							b.Lost([]string{"a"})
						})
					})
				}
			}
		}
	}
}

func TestOnlyOneOfTwoHoldersTakesACloseOver(t *testing.T) {
	for lag := orphanDelay - time.Second/2; lag < orphanDelay+time.Second/2; lag += 50 * time.Millisecond {
		t.Run(lag.String(), func(t *testing.T) {
			unsentClose(t, partition{latency: 100 * time.Millisecond}, func(_, b, c *Pushes) {
				time.Sleep(time.Second)
				c.Lost([]string{"a"})
				time.Sleep(lag)
				b.Lost([]string{"a"})
			})
		})
	}
}

func TestCloseIsTakenOverIfItsNodeDiesDuringItsCheck(t *testing.T) {
	unsentClose(t, partition{"b", 9 * time.Second, 12 * time.Second, false, time.Millisecond}, func(a, b, _ *Pushes) {
		time.Sleep(11 * time.Second)
		a.states.Close()
		a.invitations.TellLive(invitation.NewID("alice", "phone", "1"), arrived{}) // the actor panics and leaves
		b.Lost([]string{"a"})
	})
}
