package node_test

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	peers "github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/verify/testmain"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// muted is a carrier that loses the device's reports while on is set, like a connection that is about to break.
type muted struct {
	client.Carrier
	on atomic.Bool
}

// Dial implements client.Carrier.
func (m *muted) Dial(ctx context.Context, login invitation.Login, receiver client.Receiver) (client.Link, error) {
	link, err := m.Carrier.Dial(ctx, login, receiver)
	return mutedLink{wire.LinkOf(link), m}, err
}

type mutedLink struct {
	wire.Link
	carrier *muted
}

// Say implements wire.Link.
func (l mutedLink) Say(up protocol.Up) error {
	if up.Word != nil && l.carrier.on.Load() {
		return nil
	}
	return l.Link.Say(up)
}

// slowly is dial for a device that receives a megabyte a second.
func (b *loadBalancer) slowly(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := b.dial(ctx, network, address)
	open, closed := context.WithCancel(context.Background())
	return slowConn{conn, open.Done(), closed}, err
}

type slowConn struct {
	net.Conn
	closed <-chan struct{}
	close  func()
}

func (c slowConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	select {
	case <-time.After(time.Duration(n) * time.Microsecond):
	case <-c.closed:
	}
	return n, err
}

func (c slowConn) Close() error {
	c.close()
	return c.Conn.Close()
}

// helpline is a device with many calls, connected by WebSocket, and the devices on the other sides.
type helpline struct {
	*client.Client
	line     *muted
	balancer *loadBalancer

	mu      sync.Mutex
	callers []*client.LocalInvitation
	callees []*client.RemoteInvitation
}

func (h *helpline) rings(r *client.RemoteInvitation) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.callees = append(h.callees, r)
}

// newHelpline makes the given number of calls ring, either to the helpline or from it. There are two nodes, and the
// helpline's next connection goes to the other node.
func newHelpline(t *testing.T, calls int, outgoing, json bool) *helpline {
	b := &loadBalancer{}
	h := &helpline{balancer: b}
	config := ringfleet.Config{UserLimits: invitation.Limits{MaxIncoming: 4_000, MaxOutgoing: 4_000, SendBurst: 4_000}}
	var node *ringfleet.Node
	for _, node = range testnode.StartCluster(t, peers.NetworkOptions{}, config, "a", "b") {
		b.serve(t, node)
	}
	h.line = &muted{Carrier: &client.WebSocket{URLs: []string{"ws://ring.example"}, NetDial: b.slowly, JSON: json}}
	h.Client = dial(t, h.line, client.Options{User: "helpline", OnRemoteInvitation: h.rings})
	h.ring(t, node, calls, outgoing)
	return h
}

// ring makes calls ring between the helpline and new devices on a node.
func (h *helpline) ring(t *testing.T, node *ringfleet.Node, calls int, outgoing bool) {
	var sends sync.WaitGroup
	for i := range calls {
		user := invitation.User(fmt.Sprint("user", i))
		call := dial(t, node, client.Options{User: user, OnRemoteInvitation: h.rings}).NewLocalInvitation("helpline")
		if outgoing {
			call = h.NewLocalInvitation(user)
		}
		h.callers = append(h.callers, call)
		sends.Go(func() {
			if err := call.Send(t.Context()); err != nil {
				t.Error(err)
			}
		})
		time.Sleep(time.Millisecond)
	}
	sends.Wait()
	time.Sleep(time.Second)
	synctest.Wait()
	if len(h.callees) != calls {
		t.Fatalf("%d of %d calls ring", len(h.callees), calls)
	}
}

// TestMoreCallsThanALoginHolds: a device has more calls than its Login has room for. Some are accepted, and its
// connection breaks before its reports arrive. These calls are accepted on both sides, and the others go on ringing.
func TestMoreCallsThanALoginHolds(t *testing.T) {
	for _, c := range []struct {
		name            string
		calls, accepted int
		outgoing, json  bool
	}{
		{"callee", 1_300, 20, false, false},
		{"callee that accepts most", 4_000, 3_900, false, true},
		{"caller", 1_300, 20, true, false},
		{"caller whom most accept", 4_000, 3_900, true, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			if !testmain.Full() && c.calls > 2_000 {
				t.Skip("runs only at full size")
			}
			synctest.Test(t, func(t *testing.T) {
				h := newHelpline(t, c.calls, c.outgoing, c.json)
				h.line.on.Store(true)
				for _, r := range h.callees[c.calls-c.accepted:] {
					go r.Accept(t.Context(), "yes") //nolint:errcheck // the states are checked
					time.Sleep(time.Millisecond)
				}
				time.Sleep(time.Second)
				h.line.on.Store(false)
				h.balancer.cut()
				time.Sleep(35 * time.Second)
				synctest.Wait()
				states := map[string]int{}
				for i := range c.calls {
					states[fmt.Sprint("caller ", h.callers[i].State(), h.callers[i].Reason())]++
					states[fmt.Sprint("callee ", h.callees[i].State(), h.callees[i].Reason())]++
				}
				want := map[string]int{
					"caller ACCEPTED_BY_REMOTE ": c.accepted, "caller RECEIVED_BY_REMOTE ": c.calls - c.accepted,
					"callee ACCEPTED ": c.accepted, "callee INVITATION_RECEIVED ": c.calls - c.accepted,
				}
				if fmt.Sprint(states) != fmt.Sprint(want) {
					t.Errorf("the calls are %v, want %v", states, want)
				}
			})
		})
	}
}

// TestRecoveryOfManyCalls: a caller's node is lost with six times as many calls as the send rate allows at once. The
// calls that were ringing can be accepted at once, and the waiting calls ring when their callees log in.
func TestRecoveryOfManyCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ringing, waiting = 90, 30
		f, b := newFleet(t, peers.NetworkOptions{}), &backEnd{}
		f.Config.Events = b.config()
		f.Start("a")
		caller := dial(t, f, client.Options{User: "dialer"})
		f.Start("b")
		other := f.Start("c")
		time.Sleep(10 * time.Second)
		var calls []*client.LocalInvitation
		var phones []*ringer
		for i := range ringing + waiting {
			user := invitation.User(fmt.Sprint("user", i))
			if i < ringing {
				phones = append(phones, newRinger(t, other, user))
			}
			calls = append(calls, caller.NewLocalInvitation(user))
			if err := calls[i].Send(t.Context()); err != nil {
				t.Fatal(err)
			}
			time.Sleep(100 * time.Millisecond)
		}
		f.Kill("a")
		time.Sleep(8 * time.Second)
		for i := ringing; i < ringing+waiting; i++ {
			phones = append(phones, newRinger(t, other, invitation.User(fmt.Sprint("user", i))))
		}
		time.Sleep(2 * time.Second)
		for i, p := range phones {
			if len(p.calls) != 1 {
				t.Fatalf("phone %d has %d calls", i, len(p.calls))
			}
			if err := (<-p.calls).Accept(t.Context(), ""); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(2 * time.Second)
		for i, call := range calls {
			if call.State() != invitation.LocalAcceptedByRemote {
				t.Errorf("call %d is %v %v", i, call.State(), call.Reason())
			}
		}
		if ended := strings.Count(b.kinds(), "ended"); ended != len(calls) {
			t.Errorf("the back end receives %d outcomes of %d calls", ended, len(calls))
		}
		f.StopAll()
	})
}
