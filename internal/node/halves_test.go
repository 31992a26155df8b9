package node_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestHalves cuts four nodes into two halves for 20 s, while users on all nodes call each other and accept at once.
// Both halves go on serving, no call is accepted on one side only, and after the cut all calls are accepted again. With
// -v the test prints the figures of docs/operators/performance.md. The times are measured in a synctest bubble, so they
// do not depend on the machine's speed.
func TestHalves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, peers.NetworkOptions{})
		for _, name := range []string{"a", "b", "c", "d"} {
			f.Start(name)
		}
		calls := dialCallers(f, 100)
		time.Sleep(10 * time.Second)
		f.Cut("a", "b")
		during := calls.makeFor(20 * time.Second)
		for _, n := range f.Nodes() {
			if err := n.Ready(); err != nil {
				t.Errorf("%s does not serve during the cut: %v", n.Name(), err)
			}
			f.Mend(n.Name())
		}
		mended := time.Now()
		after := calls.makeFor(30 * time.Second)
		calls.end()

		prompt, accepted, lastSlow := 0, 0, mended
		for _, c := range during {
			if c.accepted() {
				accepted++
			}
			if c.prompt() {
				prompt++
			}
		}
		for _, c := range after {
			if !c.prompt() {
				lastSlow = c.sent
			}
			if !c.accepted() {
				t.Errorf("%v after the cut a call ended as %v %v", c.sent.Sub(mended), c.State(), c.Reason())
			}
		}
		for _, c := range append(during, after...) {
			if _, callee := calls.acceptedByCallee.Load(c.ID()); callee != c.accepted() {
				t.Errorf("a call is %v %v for its caller; accepted for its callee: %v", c.State(), c.Reason(), callee)
			}
		}
		if prompt < len(during)/4 { // half of the calls stay within a half
			t.Errorf("only %d of %d calls were accepted promptly during the cut", prompt, len(during))
		}
		t.Logf("of %d calls during the cut, %d were accepted within a second and %d in all; %v after the cut all are again",
			len(during), prompt, accepted, lastSlow.Sub(mended))
		time.Sleep(10 * time.Minute) // until all state has expired
		f.StopAll()
	})
}

// callers are users who call each other at a fixed rate, whatever becomes of their calls.
type callers struct {
	clients          []*client.Client
	random           *rand.Rand
	running          sync.WaitGroup
	acceptedByCallee sync.Map // the ids
}

// timedCall is a call of callers. ended is valid after callers.end.
type timedCall struct {
	*client.LocalInvitation
	sent, ended time.Time
}

func (c *timedCall) accepted() bool { return c.State() == invitation.LocalAcceptedByRemote }

func (c *timedCall) prompt() bool { return c.accepted() && c.ended.Sub(c.sent) <= time.Second }

func dialCallers(f *fleet, users int) *callers {
	c := &callers{random: rand.New(rand.NewPCG(4, 4))}
	for i := range users {
		cl, err := client.Dial(f.t.Context(), f, client.Options{
			User: invitation.User(fmt.Sprint("user", i)), Device: "d",
			OnRemoteInvitation: func(r *client.RemoteInvitation) { go func() { _ = r.Accept(context.Background(), "") }() },
			OnEvent: func(e client.Event) {
				if e.Kind == client.RemoteInvitationAccepted {
					c.acceptedByCallee.Store(e.Remote.ID(), nil)
				}
			},
		})
		if err != nil {
			f.t.Fatal(err)
		}
		c.clients = append(c.clients, cl)
	}
	return c
}

// makeFor starts 20 calls a second between random users, and returns them.
func (c *callers) makeFor(d time.Duration) (made []*timedCall) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		from := c.random.IntN(len(c.clients))
		to := (from + 1 + c.random.IntN(len(c.clients)-1)) % len(c.clients)
		call := &timedCall{LocalInvitation: c.clients[from].NewLocalInvitation(c.clients[to].User()), sent: time.Now()}
		made = append(made, call)
		c.running.Go(func() {
			if call.Send(context.Background()) == nil {
				_ = call.Wait(context.Background()) // the state has the result
			}
			call.ended = time.Now()
		})
	}
	return made
}

// end waits for the calls, and closes the clients.
func (c *callers) end() {
	c.running.Wait()
	synctest.Wait() // for the callees' events
	for _, cl := range c.clients {
		_ = cl.Close()
	}
}
