package gateway_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/gobwas/ws"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// checkElapsed checks the fake clock.
func checkElapsed(t *testing.T, start time.Time, want time.Duration) {
	t.Helper()
	if got := time.Since(start); got != want {
		t.Errorf("after %v, want %v", got, want)
	}
}

func TestLoginNeverSent(t *testing.T) {
	bubble(t, nil, func(w *world) {
		start := time.Now()
		c := w.connect(wire.Binary)
		c.checkEnd(invitation.EndLoginTimeout)
		checkElapsed(t, start, 10*time.Second)
		c = w.connect(wire.Binary) // sending frames does not count as logging in
		start = time.Now()
		time.Sleep(9 * time.Second)
		c.checkAlive()
		c.checkEnd(invitation.EndLoginTimeout)
		checkElapsed(t, start, 10*time.Second)
		w.wantLog()
	})
}

// TestNodeIsNeverSilent: the node sends something every 25 s, whatever the client sends, because a proxy may close a
// connection on which the node sends nothing.
func TestNodeIsNeverSilent(t *testing.T) {
	number := uint64(7)
	for name, tt := range map[string]struct {
		every time.Duration
		send  func(c *client)
		pings bool // the node has to send its own
	}{
		"nothing":   {time.Hour, func(*client) {}, true},
		"pongs":     {20 * time.Second, func(c *client) { c.write(ws.NewPongFrame(nil)) }, true},
		"words":     {10 * time.Second, func(c *client) { c.send(wire.ClientFrame{Up: protocol.Up{Word: seen()}}) }, true},
		"pings":     {20 * time.Second, func(c *client) { c.write(ws.NewPingFrame(nil)) }, false},
		"Pings":     {20 * time.Second, func(c *client) { c.send(wire.ClientFrame{Ping: &number}) }, false},
		"few pings": {40 * time.Second, func(c *client) { c.write(ws.NewPingFrame(nil)) }, true},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, nil, func(w *world) {
				c := w.online("alice")
				stop := make(chan struct{})
				defer close(stop)
				go func() {
					tick := time.NewTicker(tt.every)
					defer tick.Stop()
					for {
						select {
						case <-tick.C:
							tt.send(c)
						case <-stop:
							return
						}
					}
				}()
				pings := 0
				for start := time.Now(); time.Since(start) < 10*time.Minute; {
					last := time.Now()
					f, err := ws.ReadFrame(c.r) //nolint:staticcheck // the gateway is trusted with lengths
					if err != nil || f.Header.OpCode == ws.OpClose {
						t.Fatalf("got %x, %v", f.Header.OpCode, err)
					}
					if gap := time.Since(last); gap > 25*time.Second {
						t.Errorf("nothing from the node for %v", gap)
					}
					if f.Header.OpCode == ws.OpPing {
						pings++
						c.write(ws.NewPongFrame(nil))
					}
				}
				if (pings > 0) != tt.pings {
					t.Errorf("%d pings from the node", pings)
				}
			})
		})
	}
}

func seen() *invitation.Word {
	return &invitation.Word{ID: invitation.NewID("bob", "phone", "k"), Side: invitation.Callee, Kind: invitation.WordSeen}
}

// TestIdle ends a connection that answers no ping, 60 s after its last frame.
func TestIdle(t *testing.T) {
	bubble(t, nil, func(w *world) {
		c := w.online("alice")
		time.Sleep(7 * time.Second)
		c.checkAlive()
		start := time.Now()
		for _, want := range []time.Duration{25 * time.Second, 50 * time.Second} {
			f, err := ws.ReadFrame(c.r) //nolint:staticcheck // the gateway is trusted with lengths
			if err != nil || f.Header.OpCode != ws.OpPing {
				t.Fatalf("got %x, %v", f.Header.OpCode, err)
			}
			checkElapsed(t, start, want)
		}
		c.checkEnd(invitation.EndIdle)
		checkElapsed(t, start, time.Minute)
		synctest.Wait()
		w.wantLog("attach 1 alice/phone", "detach 1")
	})
}

func TestPingOnRequest(t *testing.T) {
	bubble(t, nil, func(w *world) {
		c := w.online("alice")
		time.Sleep(3 * time.Second)
		start := time.Now()
		before := w.g.Ping(1)
		f, err := ws.ReadFrame(c.r) //nolint:staticcheck // the gateway is trusted with lengths
		if err != nil || f.Header.OpCode != ws.OpPing {
			t.Fatalf("got %x, %v", f.Header.OpCode, err)
		}
		checkElapsed(t, start, 0)
		c.checkAlive()
		if gap := w.g.Ping(1).Sub(before); gap != 3*time.Second {
			t.Errorf("the last two frames are %v apart, want 3s", gap)
		}
		if at := w.g.Ping(2); at != 0 {
			t.Errorf("an unknown connection has answered at %v", at)
		}
	})
}

// TestUnfinishedFrameIsIdle: only complete frames reset the idle timeout.
func TestUnfinishedFrameIsIdle(t *testing.T) {
	bubble(t, nil, func(w *world) {
		c := w.online("alice")
		done := c.drain()
		c.bytes([]byte{0x82, 0xfe, 0xff, 0xff, 0, 0, 0, 0})
		start := time.Now()
		for time.Since(start) < 59*time.Second {
			c.bytes([]byte{1})
			time.Sleep(time.Second)
		}
		<-done
		checkElapsed(t, start, time.Minute+5*time.Second) // plus the close timeout, because nobody answered
		w.wantLog("attach 1 alice/phone", "detach 1")
	})
}

// TestCloseTimeout: a client does not answer the close frame. Detach is called at once, and the connection dropped
// after the timeout.
func TestCloseTimeout(t *testing.T) {
	bubble(t, nil, func(w *world) {
		c := w.online("alice")
		start := time.Now()
		w.g.Deliver(1, protocol.Down{Ending: &protocol.Ending{End: invitation.EndRemoteLogin}})
		if e := c.receive().Down.Ending; e == nil || e.End != invitation.EndRemoteLogin {
			t.Fatalf("got %+v", e)
		}
		w.g.Deliver(1, protocol.Down{Welcome: &protocol.Welcome{}}) // too late
		if f, err := c.frame(); err != nil || f.Header.OpCode != ws.OpClose {
			t.Fatalf("got %x, %v", f.Header.OpCode, err)
		}
		synctest.Wait()
		w.wantLog("attach 1 alice/phone", "detach 1")
		checkElapsed(t, start, 0)
		c.call(send(1, "bob")) // ignored, because the connection is closing
		c.checkClosed()
		checkElapsed(t, start, 5*time.Second)
		w.wantLog("attach 1 alice/phone", "detach 1")
	})
}

// TestEndedClientThatTalksOn: after the close frame a client may send a megabyte before its connection is dropped.
func TestEndedClientThatTalksOn(t *testing.T) {
	bubble(t, nil, func(w *world) {
		c := w.online("alice")
		start := time.Now()
		done := c.drain()
		c.bytes([]byte("this is not a frame"))
		synctest.Wait()
		sent := 0
		for chunk := make([]byte, 64<<10); ; sent += len(chunk) {
			if _, err := c.nc.Write(chunk); err != nil {
				break
			}
			synctest.Wait() // another goroutine closes the socket
		}
		if sent < 1<<20-64<<10 || sent > 2<<20 {
			t.Errorf("cut off after %d bytes", sent)
		}
		<-done
		checkElapsed(t, start, 0)
	})
}

// TestTimeoutsAreConfigurable halves all timeouts.
func TestTimeoutsAreConfigurable(t *testing.T) {
	configure := func(c *gateway.Config) {
		c.LoginTimeout, c.PingInterval, c.IdleTimeout = 500*time.Millisecond, 200*time.Millisecond, 700*time.Millisecond
	}
	bubble(t, configure, func(w *world) {
		start := time.Now()
		w.connect(wire.Binary).checkEnd(invitation.EndLoginTimeout)
		checkElapsed(t, start, 500*time.Millisecond)
		start = time.Now()
		c := w.online("alice")
		pings := 0
		for {
			f, err := ws.ReadFrame(c.r) //nolint:staticcheck // the gateway is trusted with lengths
			if err != nil {
				t.Fatal(err)
			}
			if f.Header.OpCode != ws.OpPing {
				break
			}
			pings++
		}
		checkElapsed(t, start, 700*time.Millisecond)
		if pings != 3 {
			t.Errorf("%d pings", pings)
		}
	})
}
