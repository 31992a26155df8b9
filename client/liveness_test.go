package client

import (
	"context"
	"errors"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gobwas/ws"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/sleep"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// pingedNode is a node that answers logins and pings, and nothing else.
type pingedNode struct {
	handshake time.Duration // how long a connection takes to open
	pongAfter atomic.Int64  // how long a pong takes
	pings     atomic.Int32
	logins    atomic.Int32
	peer      atomic.Pointer[peer]
	events    events
}

func (n *pingedNode) serve(t *testing.T, conn net.Conn) {
	time.Sleep(n.handshake)
	p, _ := upgrade(t, conn)
	p.welcome()
	n.logins.Add(1)
	n.peer.Store(p)
	for op, payload := p.frame(); op != 0xff; op, payload = p.frame() {
		if op == ws.OpPing {
			n.pings.Add(1)
			pong := ws.MustCompileFrame(ws.NewPongFrame(payload))
			time.AfterFunc(time.Duration(n.pongAfter.Load()), func() { _, _ = conn.Write(pong) })
		}
	}
}

// ring sends an offer, which stays live because the node never ends it.
func (n *pingedNode) ring(state invitation.RemoteState, settled bool) {
	n.peer.Load().send(protocol.Down{Notice: &protocol.Notice{
		ID: invitation.ID{1}, Side: invitation.Callee, Peer: "bob", Remote: state, Settled: settled,
	}})
}

// losses returns the times at which the client has given up connections, measured from `since`.
func (n *pingedNode) losses(t *testing.T, since time.Time) (at []time.Duration) {
	for _, ev := range n.events.session() {
		if ev.Kind == SessionReconnecting {
			at = append(at, ev.At.Sub(since))
			if !errors.Is(ev.Err, os.ErrDeadlineExceeded) {
				t.Errorf("the connection was lost with %v", ev.Err)
			}
		}
	}
	return at
}

func withPingedNode(t *testing.T, n *pingedNode, test func(*testing.T, *Client)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		carrier := pipeCarrier(new(WebSocket), func(conn net.Conn) { n.serve(t, conn) })
		c, err := Dial(t.Context(), carrier, Options{User: "alice", OnEvent: n.events.add})
		if err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		test(t, c)
		_ = c.Close()
		time.Sleep(time.Hour) // for the pongs that are under way
	})
}

// TestSilentNode: a client that waits for anything gives up a silent connection after 5 s.
func TestSilentNode(t *testing.T) {
	for name, activate := range map[string]func(context.Context, *pingedNode, *Client){
		"a call rings": func(_ context.Context, n *pingedNode, _ *Client) {
			n.ring(invitation.RemoteInvitationReceived, false)
		},
		"a call is not settled": func(_ context.Context, n *pingedNode, _ *Client) {
			n.ring(invitation.RemoteInvitationReceived, false)
			n.ring(invitation.RemoteCanceled, false)
		},
		"a send":  func(ctx context.Context, _ *pingedNode, c *Client) { _ = c.NewLocalInvitation("bob").Send(ctx) },
		"a query": func(ctx context.Context, _ *pingedNode, c *Client) { _, _ = c.query(ctx, invitation.ID{2}) },
		"a presence query": func(ctx context.Context, _ *pingedNode, c *Client) {
			c.conn.socket.info.Store(&wire.Info{MaxPresence: 1})
			_, _ = c.Presence(ctx, "bob")
		},
		"a logout": func(ctx context.Context, _ *pingedNode, c *Client) { _ = c.Logout(ctx) },
	} {
		t.Run(name, func(t *testing.T) {
			n := new(pingedNode)
			withPingedNode(t, n, func(t *testing.T, c *Client) {
				n.pongAfter.Store(int64(time.Minute))
				time.Sleep(7 * time.Second)
				began := time.Now()
				go activate(t.Context(), n, c)
				time.Sleep(6 * time.Second)
				synctest.Wait()
				if name == "a logout" {
					if c.Connected() {
						t.Error("the client still waits")
					}
				} else if at := n.losses(t, began); !slices.Equal(at, []time.Duration{5 * time.Second}) {
					t.Errorf("the connection was given up after %v, want 5s", at)
				}
			})
		})
	}
}

// TestIdleClientPingsRarely: a client pings every 2 s during a call, and every 30 s before and after it.
func TestIdleClientPingsRarely(t *testing.T) {
	n := new(pingedNode)
	withPingedNode(t, n, func(t *testing.T, c *Client) {
		want := func(when string, least, most int32) {
			t.Helper()
			time.Sleep(time.Minute + time.Second)
			if got := n.pings.Swap(0); got < least || got > most {
				t.Errorf("%d pings in a minute %s, want %d to %d", got, when, least, most)
			}
		}
		want("before the call", 2, 2)
		n.ring(invitation.RemoteInvitationReceived, false)
		want("during the call", 29, 31)
		n.ring(invitation.RemoteCanceled, true)
		want("after the call", 2, 2)
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.timer != nil || n.logins.Load() != 1 {
			t.Errorf("the idle client has a timer, or has logged in again (%d logins)", n.logins.Load())
		}
	})
}

// TestSlowNodeIsKept: slow lines and busy nodes cause no storm of reconnects.
func TestSlowNodeIsKept(t *testing.T) {
	for name, c := range map[string]struct {
		handshake time.Duration
		pongs     []time.Duration // each for 15 s
		losses    int
	}{
		"always slow":           {4 * time.Second, []time.Duration{2 * time.Second, 9 * time.Second, 2 * time.Second}, 0},
		"slower and slower":     {0, []time.Duration{time.Second, 4 * time.Second, 9 * time.Second, 9 * time.Second}, 0},
		"suddenly slow":         {0, append([]time.Duration{0}, slices.Repeat([]time.Duration{5 * time.Second}, 3)...), 1},
		"suddenly very slow":    {0, append([]time.Duration{0}, slices.Repeat([]time.Duration{9 * time.Second}, 20)...), 2},
		"slow below the limits": {0, []time.Duration{0, 2900 * time.Millisecond, 0, 2900 * time.Millisecond}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			n := &pingedNode{handshake: c.handshake}
			withPingedNode(t, n, func(t *testing.T, _ *Client) {
				began := time.Now()
				n.ring(invitation.RemoteInvitationReceived, false)
				for _, after := range c.pongs {
					n.pongAfter.Store(int64(after))
					time.Sleep(15 * time.Second)
				}
				if at := n.losses(t, began); len(at) != c.losses {
					t.Errorf("connections were given up after %v, want %d", at, c.losses)
				}
			})
		})
	}
}

// TestLargeFrameOnASlowLine: the bytes of a frame that takes 20 s show that the node lives.
func TestLargeFrameOnASlowLine(t *testing.T) {
	n := new(pingedNode)
	withPingedNode(t, n, func(t *testing.T, _ *Client) {
		n.pongAfter.Store(int64(time.Minute))
		n.ring(invitation.RemoteInvitationReceived, false)
		for _, b := range ws.MustCompileFrame(ws.NewPongFrame(make([]byte, 18))) {
			time.Sleep(time.Second)
			_, _ = n.peer.Load().conn.Write([]byte{b})
		}
		if at := n.losses(t, time.Now()); len(at) > 0 {
			t.Errorf("the connection was given up: %v", at)
		}
	})
}

// TestPausedClient: if the liveness check runs late, the client does not give up a connection whose pong has arrived
// but is still unread.
func TestPausedClient(t *testing.T) {
	n := new(pingedNode)
	withPingedNode(t, n, func(t *testing.T, c *Client) {
		n.pongAfter.Store(int64(8500 * time.Millisecond))
		n.ring(invitation.RemoteInvitationReceived, false)
		time.Sleep(3 * time.Second)
		synctest.Wait()
		c.mu.Lock()
		c.timer.Reset(7 * time.Second) // the process does not run until then
		c.mu.Unlock()
		time.Sleep(9 * time.Second)
		if at := n.losses(t, time.Now()); len(at) > 0 {
			t.Errorf("the connection was given up: %v", at)
		}
	})
}

// TestDialSilentAddress: a dial that gets no answer does not delay the next dial, and a slow dial is not abandoned.
func TestDialSilentAddress(t *testing.T) {
	const silent = time.Hour
	for name, c := range map[string]struct {
		urls  int
		takes []time.Duration // each dial
		want  time.Duration
	}{
		"one of three is silent": {3, []time.Duration{silent, 0}, 2 * time.Second},
		"two are silent":         {3, []time.Duration{silent, silent, 0}, 4 * time.Second},
		"all are slow":           {3, []time.Duration{7 * time.Second, 7 * time.Second, 7 * time.Second}, 7 * time.Second},
		"idle, with one URL":     {1, []time.Duration{7 * time.Second}, 7 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var mu sync.Mutex
				var dialed []string
				n := new(pingedNode)
				carrier := &WebSocket{URLs: []string{"ws://a", "ws://b", "ws://c"}[:c.urls]}
				carrier.NetDial = func(ctx context.Context, _, address string) (net.Conn, error) {
					mu.Lock()
					takes := c.takes[min(len(dialed), len(c.takes)-1)]
					dialed = append(dialed, address)
					mu.Unlock()
					if !sleep.For(ctx, takes) {
						return nil, context.Cause(ctx)
					}
					ours, theirs := net.Pipe()
					go n.serve(t, theirs)
					return ours, nil
				}
				began := time.Now()
				client, err := Dial(t.Context(), carrier, Options{User: "alice"})
				if err != nil {
					t.Fatal(err)
				}
				took := time.Since(began)
				_ = client.Close()
				time.Sleep(time.Minute)
				mu.Lock()
				defer mu.Unlock()
				slices.Sort(dialed)
				if took != c.want || len(dialed) != len(c.takes) || len(slices.Compact(dialed)) != len(c.takes) ||
					n.logins.Load() != 1 {
					t.Errorf("%d logins after %v and dials to %q, want one after %v", n.logins.Load(), took, dialed, c.want)
				}
			})
		})
	}
}
