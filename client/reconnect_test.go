package client

import (
	"errors"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestReconnect: Reconnect replaces a connection that it cannot probe, and does not wait for a backoff.
func TestReconnect(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		l, old := f.sendInvitation(), f.link()
		f.client.Reconnect()
		synctest.Wait()
		if !f.client.Connected() || f.node.dials() != 2 || !old.closed || !f.node.logins[1].Resume {
			f.Fatalf("with a working connection: %d dials, connected %v", f.node.dials(), f.client.Connected())
		}
		session := f.events.session()
		if len(session) != 3 || session[1].Kind != SessionReconnecting || !errors.Is(session[1].Err, errReconnect) {
			f.Fatalf("%v", session)
		}
		for range 20 {
			f.node.refuse = append(f.node.refuse, io.ErrClosedPipe)
		}
		f.link().receiver.Lost(io.EOF)
		time.Sleep(time.Minute) // by then attempts are seconds apart
		synctest.Wait()
		f.node.mu.Lock()
		before := len(f.node.logins)
		f.node.refuse = nil
		f.node.mu.Unlock()
		f.client.Reconnect()
		synctest.Wait()
		if !f.client.Connected() || f.node.dials() != before+1 {
			f.Fatalf("without a connection: %d dials, connected %v", f.node.dials()-before, f.client.Connected())
		}
		f.noticeLocal(l, protocol.Notice{Local: invitation.LocalReceivedByRemote})
		f.wantEvents(LocalInvitationReceivedByPeer)
		f.link().end(invitation.EndLoggedOut)
		f.client.Reconnect()
		time.Sleep(time.Minute)
		synctest.Wait()
		if f.client.Connected() || f.node.dials() != before+1 {
			f.Fatal("a session that has ended came back")
		}
	})
}

// TestReconnectProbes: Reconnect keeps a WebSocket that works, and replaces a dead one after 500 ms and two round
// trips, even if old frames arrive meanwhile.
func TestReconnectProbes(t *testing.T) {
	n := &pingedNode{handshake: 200 * time.Millisecond} // a round trip of 100 ms
	withPingedNode(t, n, func(t *testing.T, c *Client) {
		n.pongAfter.Store(int64(650 * time.Millisecond))
		c.Reconnect()
		time.Sleep(10 * time.Second)
		if n.logins.Load() != 1 || n.pings.Load() != 1 {
			t.Fatalf("with a working connection: %d logins, %d pings", n.logins.Load(), n.pings.Load())
		}
		n.pongAfter.Store(int64(time.Minute))
		began := time.Now()
		c.Reconnect()
		_, _ = n.peer.Load().conn.Write([]byte{0x8a, 0}) // the pong of an earlier ping
		time.Sleep(700*time.Millisecond + n.handshake)
		synctest.Wait()
		if at := n.losses(t, began); !slices.Equal(at, []time.Duration{700 * time.Millisecond}) || !c.Connected() {
			t.Errorf("with a dead connection: given up after %v, connected %v", at, c.Connected())
		}
	})
}

// TestReconnectDuringAnAttempt: Reconnect replaces an attempt to connect only after a second.
func TestReconnectDuringAnAttempt(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		f.node.noWelcome = true
		f.client.Reconnect()
		for _, want := range []int{2, 2, 2, 3, 3} { // after 0, 0.4, 0.8, 1.2 and 1.6 s
			synctest.Wait()
			f.client.Reconnect()
			synctest.Wait()
			if got := f.node.dials(); got != want {
				f.Fatalf("%d dials, want %d", got, want)
			}
			time.Sleep(400 * time.Millisecond)
		}
		f.link().receiver.Receive(protocol.Down{Welcome: &protocol.Welcome{Stamp: 9}})
		if !f.client.Connected() {
			f.Fatal("the last attempt was given up")
		}
	})
}
