package node_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/verify/testmain"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

// fleet is a cluster with an API, on which the tests of this package run their workloads.
type fleet struct {
	*testnode.Cluster
	t    testing.TB
	cuts bool // nodes will be cut off
}

func newFleet(t testing.TB, options peers.NetworkOptions) *fleet {
	f := &fleet{Cluster: testnode.NewCluster(t, options), t: t}
	f.Config.API = &ringfleet.APIConfig{}
	return f
}

// fleetOfThree starts nodes a, b and c, and waits until devices have registered on all of them. It returns node a.
func fleetOfThree(t *testing.T) (*fleet, *ringfleet.Node) {
	t.Helper()
	f := newFleet(t, peers.NetworkOptions{})
	a := f.Start("a")
	f.Start("b")
	f.Start("c")
	time.Sleep(10 * time.Second)
	return f, a
}

// inBubble runs a test with a fleet in a bubble of package synctest.
func inBubble(t *testing.T, options func() peers.NetworkOptions, test func(*testing.T, *fleet)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) { test(t, newFleet(t, options())) })
}

// calls are clients that call each other until they are stopped. Each call must be accepted.
type calls struct {
	t       testing.TB
	clients []*client.Client
	done    atomic.Int64
	cuts    bool         // nodes are cut off for longer than the accept window
	late    atomic.Int64 // accepts that were not confirmed in time
	ids     sync.Map     // of the calls that were accepted
	stop    chan struct{}
	running sync.WaitGroup
}

func (f *fleet) calls(users int) *calls {
	f.t.Helper()
	users = testmain.Size(users)
	c := &calls{t: f.t, stop: make(chan struct{}), cuts: f.cuts}
	for i := range users {
		options := client.Options{
			User: invitation.User(fmt.Sprint("user", i)), Device: "d",
			OnRemoteInvitation: func(r *client.RemoteInvitation) {
				go func() { _ = r.Accept(context.Background(), r.Content()) }()
			},
		}
		cl, err := client.Dial(f.t.Context(), f, options)
		for err != nil {
			f.t.Log(err)
			cl, err = client.Dial(f.t.Context(), f, options)
		}
		c.clients = append(c.clients, cl)
	}
	for i := range c.clients {
		c.running.Go(func() { c.call(i, rand.New(rand.NewPCG(uint64(i), 3))) })
	}
	return c
}

// call lets one user call others, one after the other.
func (c *calls) call(i int, random *rand.Rand) {
	for n := 0; ; n++ {
		select {
		case <-c.stop:
			return
		case <-time.After(time.Duration(random.Int64N(int64(400 * time.Millisecond)))):
		}
		j := (i + 1 + random.IntN(len(c.clients)-1)) % len(c.clients)
		call := c.clients[i].NewLocalInvitation(c.clients[j].User())
		content := fmt.Sprintf("%d of %d", n, i)
		_ = call.SetContent(content)
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
		err := call.Send(ctx)
		if err == nil {
			err = call.Wait(ctx)
		}
		cancel()
		if unconfirmed := call.Reason() == invitation.AcceptNotConfirmed ||
			call.Reason() == invitation.CallerOffline; c.cuts && err == nil && unconfirmed {
			c.late.Add(1)
			continue
		}
		if err != nil || call.State() != invitation.LocalAcceptedByRemote || call.Response() != content {
			c.t.Errorf("call %s from %s to %s ended as %v %v %v, response %q: %v", content, c.clients[i].User(),
				c.clients[j].User(), call.State(), call.Code(), call.Reason(), call.Response(), err)
		}
		c.done.Add(1)
		c.ids.Store(call.ID().String(), nil)
	}
}

func (c *calls) end() {
	close(c.stop)
	c.running.Wait()
	for _, cl := range c.clients {
		_ = cl.Close()
	}
}

// TestMovesUnderLoad has a node join, drains one, and restarts all of them in turn, while users call each other. Every
// call is accepted.
func TestMovesUnderLoad(t *testing.T) {
	for name, options := range map[string]func() peers.NetworkOptions{
		"a good link": func() peers.NetworkOptions { return peers.NetworkOptions{} },
		"a bad link": func() peers.NetworkOptions {
			random := rand.New(rand.NewPCG(7, 7))
			return peers.NetworkOptions{Fault: func(string, string, []byte) peers.Fate {
				x := random.Float64()
				return peers.Fate{
					Lost: x < 0.02, Twice: x > 0.98, Delay: time.Duration(random.Int64N(int64(20 * time.Millisecond))),
				}
			}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			if !testmain.Full() && name != "a bad link" {
				t.Skip("runs only at full size")
			}
			inBubble(t, options, func(t *testing.T, f *fleet) {
				for _, name := range []string{"a", "b", "c"} {
					f.Start(name)
				}
				c := f.calls(40)
				phase := func(what string, move func()) {
					before, start := c.done.Load(), time.Now()
					move()
					time.Sleep(5 * time.Second)
					t.Logf("%-10s %5d calls in %v", what, c.done.Load()-before, time.Since(start).Round(time.Millisecond))
				}
				phase("steady", func() {})
				phase("join d", func() { f.Start("d") })
				phase("drain b", func() { f.Stop("b") })
				phase("b is back", func() { f.Start("b") })
				for _, name := range []string{"a", "b", "c", "d"} {
					phase("roll "+name, func() {
						f.Stop(name)
						f.Start(name)
					})
				}
				c.end()
				time.Sleep(10 * time.Minute) // until all state has expired
				for _, n := range f.Nodes() {
					s := n.Status()
					if s.Sessions != 0 || s.Invitations["RINGING"]+s.Invitations["ENDED"] != 0 {
						t.Errorf("%s is left with %+v", s.Node, s)
					}
				}
				f.StopAll()
			})
		})
	}
}
