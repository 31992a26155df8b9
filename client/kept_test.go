package client

import (
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

func offerOf(id byte, remaining time.Duration) protocol.Notice {
	return protocol.Notice{
		ID: invitation.ID{id}, Side: invitation.Callee, Peer: "bob",
		Remote: invitation.RemoteInvitationReceived, Remaining: remaining,
	}
}

// TestLateListener: the first handler of any kind gets the offers that still ring, with the time that remains. Until a
// handler is set, the client does not acknowledge the offers.
func TestLateListener(t *testing.T) {
	for name, listen := range map[string]func(*Client, chan<- *RemoteInvitation){
		"OnRemoteInvitation": func(c *Client, shown chan<- *RemoteInvitation) {
			c.OnRemoteInvitation(func(r *RemoteInvitation) { shown <- r })
		},
		"OnEvent": func(c *Client, shown chan<- *RemoteInvitation) { c.OnEvent(func(e Event) { shown <- e.Remote }) },
		"Events": func(c *Client, shown chan<- *RemoteInvitation) {
			events := c.Events()
			go func() {
				for e := range events {
					shown <- e.Remote
				}
			}()
		},
	} {
		t.Run(name, func(t *testing.T) {
			withClient(t, Options{}, func(f *fixture) {
				synctest.Wait()
				f.client.OnEvent(nil)
				canceled := offerOf(2, time.Minute)
				for _, n := range []protocol.Notice{
					offerOf(1, time.Minute), canceled, offerOf(3, time.Second), offerOf(1, time.Minute),
				} {
					f.link().notice(n)
				}
				if sent := f.link().takeSent(); len(sent) > 0 {
					f.Fatalf("without a handler the client has sent %v", sent)
				}
				canceled.Remote = invitation.RemoteCanceled
				f.link().notice(canceled)
				f.wantReport(invitation.WordDone)
				time.Sleep(2 * time.Second)
				shown := make(chan *RemoteInvitation, 10)
				listen(f.client, shown)
				synctest.Wait()
				if len(shown) != 1 {
					f.Fatalf("%d invitations were shown, want one", len(shown))
				}
				if r := <-shown; r.ID() != (invitation.ID{1}) || r.Remaining() != 58*time.Second {
					f.Errorf("%v was shown, for %v", r.ID(), r.Remaining())
				}
				f.wantReport(invitation.WordSeen)
				f.wantViolations()
			})
		})
	}
}

// TestLateListenerBesideOnEvent: an application first sets only OnEvent, to log events. The handler for invitations
// that it sets later still gets each ringing call once.
func TestLateListenerBesideOnEvent(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		f.link().notice(offerOf(1, time.Minute))
		synctest.Wait()
		f.link().notice(offerOf(2, time.Minute)) // its event may still be queued
		var shown []byte
		for range 2 {
			f.client.OnRemoteInvitation(func(r *RemoteInvitation) { shown = append(shown, r.ID()[0]) })
			synctest.Wait()
			f.client.OnRemoteInvitation(nil)
		}
		if slices.Sort(shown); !slices.Equal(shown, []byte{1, 2}) {
			f.Errorf("shown %v", shown)
		}
	})
}

// TestKeptOffersAreBounded: a client keeps at most MaxInvitations offers, and drops them when the connection is lost.
func TestKeptOffersAreBounded(t *testing.T) {
	withClient(t, Options{MaxInvitations: 2}, func(f *fixture) {
		f.client.OnEvent(nil)
		for id := range byte(5) {
			f.link().notice(offerOf(1+id, time.Minute))
		}
		if kept := len(f.client.lazy.kept); kept != 2 {
			f.Errorf("%d offers are kept", kept)
		}
		f.link().receiver.Lost(io.EOF)
		f.client.OnEvent(f.events.add)
		f.wantEvents()
	})
}
