package homes

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/invitation"
)

// crowd is a caller and some users on all nodes, who refuse each call at once.
type crowd struct {
	t      *testing.T
	caller *client.Client
	users  []*client.Client
}

// crowd connects users to each of the given nodes, and a caller to the first node.
func (w *world) crowd(each int, nodes ...*node) *crowd {
	c := &crowd{t: w.t, caller: nodes[0].phone("caller", "c").Client}
	for _, n := range nodes {
		c.join(n, each)
	}
	return c
}

func (c *crowd) join(n *node, users int) {
	c.t.Helper()
	for range users {
		cl, err := client.Dial(context.Background(), n, client.Options{
			User: invitation.User(fmt.Sprint("user", len(c.users))), Device: "d",
			OnRemoteInvitation: func(r *client.RemoteInvitation) { go func() { _ = r.Refuse(context.Background(), "") }() },
		})
		if err != nil {
			c.t.Fatal(err)
		}
		c.users = append(c.users, cl)
	}
}

// answers calls every user, one every 100 ms, and waits until all calls have ended. Each user must ring and answer
// within the given time.
func (c *crowd) answers(when string, within time.Duration) {
	c.t.Helper()
	c.calls(when, within)()
}

// calls is like answers, but does not wait. It returns a function that waits for the calls.
func (c *crowd) calls(when string, within time.Duration) (wait func()) {
	var calls sync.WaitGroup
	for _, u := range c.users {
		sleep(100 * time.Millisecond) // as fast as a user may send
		calls.Go(func() {
			began, l := time.Now(), c.caller.NewLocalInvitation(u.User())
			err := l.Send(context.Background())
			if err == nil {
				err = l.Wait(context.Background())
			}
			if err != nil || l.State() != invitation.LocalRefusedByRemote || time.Since(began) > within {
				c.t.Errorf("%s: %s has answered %v (%v, %v) after %v", when, u.User(), l.State(), l.Reason(), err,
					time.Since(began))
			}
		})
	}
	return calls.Wait
}

// areKnown checks for each user that the owner of the user's shard knows where the user is connected.
func (c *crowd) areKnown(when string, w *world) {
	c.t.Helper()
	for _, u := range c.users {
		owner := w.nodes[0].host.view.Load().Owner(u.User())
		for _, n := range w.nodes {
			if p := n.host.Places(u.User()); n.self == owner &&
				(len(p) != 1 || p[0].Place.Lost || n.host.Presence(u.User()) != invitation.PresenceOnline) {
				c.t.Errorf("%s: %s knows of %s only %+v", when, n.self.Name(), u.User(), p)
			}
		}
	}
}

func (c *crowd) end() {
	for _, cl := range append(c.users, c.caller) {
		_ = cl.Close()
	}
}

// withLoss runs a test in a bubble on some nodes, with and without lost messages. The argument `within` of the test is
// the longest time that an answer may take.
func withLoss(t *testing.T, nodes int, do func(w *world, within time.Duration)) {
	t.Helper()
	for _, c := range []struct {
		loss   float64
		within time.Duration
	}{{0, 50 * time.Millisecond}, {0.1, 10 * time.Second}} {
		t.Run(fmt.Sprint("loss ", c.loss), func(t *testing.T) {
			in(t, nodes, session.Config{}, func(_ *testing.T, w *world) {
				w.loss = c.loss
				do(w, c.within)
			})
		})
	}
}

// settled is how long the directory needs after a change of members until it knows all devices, even if messages are
// lost.
const settled = 15 * time.Second

// TestMembersChange: when a node joins or is lost, each user becomes known to the new owner in the directory, and can
// be called meanwhile.
func TestMembersChange(t *testing.T) {
	withLoss(t, 3, func(w *world, within time.Duration) {
		c := w.crowd(10, w.nodes...)
		defer c.end()
		sleep(settled)
		late := w.start()
		late.host.BeforeTakeover()
		w.updateMembers()
		c.answers("a node joins", within)
		sleep(settled)
		c.areKnown("a node has joined", w)
		c.join(late, 10)
		w.nodes[1].kill()
		sleep(settled)
		c.areKnown("a node is lost", w)
		c.answers("a node is lost", within)
	})
}

// TestMembersDisagree: nodes see different members for a while, so they look for users at different nodes. Calls get
// through, and all users are registered at the right owner once the nodes agree.
func TestMembersDisagree(t *testing.T) {
	withLoss(t, 4, func(w *world, within time.Duration) {
		a, b, c, d := w.nodes[0], w.nodes[1], w.nodes[2], w.nodes[3]
		all := w.crowd(10, a, b, c, d)
		defer all.end()
		sleep(settled)
		a.sees(a, b, c)
		c.sees(b, c, d)
		d.sees(a, b, d)
		answer := all.calls("the nodes disagree", 4*time.Second+within)
		w.updateMembers()
		answer()
		sleep(settled)
		all.areKnown("the nodes agree", w)
		all.answers("the nodes agree", within)
	})
}

// TestJoinerIsLost: a node joins and is lost before all connected devices have registered with it.
func TestJoinerIsLost(t *testing.T) {
	withLoss(t, 2, func(w *world, within time.Duration) {
		c := w.crowd(20, w.nodes...)
		defer c.end()
		sleep(settled)
		joiner := w.start()
		joiner.host.BeforeTakeover()
		w.updateMembers()
		c.join(w.nodes[0], 10) // some of them register with it only
		synctest.Wait()
		joiner.kill()
		sleep(time.Second + settled)
		c.areKnown("the node is lost", w)
		c.answers("the node is lost", within)
	})
}

// TestBackAfterACut: two nodes do not see each other, and users connect to each. When they see each other again, all
// can be called.
func TestBackAfterACut(t *testing.T) {
	withLoss(t, 2, func(w *world, within time.Duration) {
		a, b := w.nodes[0], w.nodes[1]
		c := w.crowd(10, a, b)
		defer c.end()
		sleep(settled)
		a.sees(a)
		b.sees(b)
		c.join(a, 10)
		c.join(b, 10)
		sleep(10 * time.Second)
		w.updateMembers()
		sleep(settled)
		c.areKnown("they see each other", w)
		c.answers("they see each other", within)
	})
}

// TestLoginsBeforeTheDirectoryBegan: if a user logs in on two nodes that do not see each other, the later login wins,
// even if the node that compares the logins was started after both.
func TestLoginsBeforeTheDirectoryBegan(t *testing.T) {
	in(t, 2, session.Config{Policy: session.Single}, func(t *testing.T, w *world) {
		a, b := w.nodes[0], w.nodes[1]
		a.sees(a)
		b.sees(b)
		var earlier, later []*phone
		for i := range 6 { // the new node has two of them
			earlier = append(earlier, a.phone(invitation.User(fmt.Sprint("user", i)), "tablet"))
		}
		sleep(time.Minute)
		for _, p := range earlier {
			later = append(later, b.phone(p.User(), "phone"))
		}
		sleep(time.Minute)
		w.start().host.BeforeTakeover()
		w.updateMembers()
		sleep(settled)
		for i := range later {
			if earlier[i].Connected() || !later[i].Connected() {
				t.Errorf("%s: the earlier device is connected: %v, the later: %v", later[i].User(), earlier[i].Connected(),
					later[i].Connected())
			}
		}
		closeAll(t, later...)
	})
}
