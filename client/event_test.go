package client

import (
	"fmt"
	"io"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

func TestCallbackMayWaitForAnAccept(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		result := make(chan error, 1)
		f.client.OnRemoteInvitation(func(r *RemoteInvitation) { result <- r.Accept(f.Context(), "yes") })
		id := invitation.ID{1}
		f.link().notice(protocol.Notice{ID: id, Side: invitation.Callee, Remote: invitation.RemoteInvitationReceived})
		synctest.Wait()
		sent := f.link().takeSent()
		if len(sent) != 2 || sent[0].Word == nil || sent[1].Call == nil {
			f.Fatalf("sent %+v", sent)
		}
		f.link().answer(protocol.Answer{RequestID: sent[1].Call.RequestID})
		f.wantErr(<-result, nil)
		f.wantEvents(RemoteInvitationReceived)
	})
}

// TestCallbackThatBlocks: a callback that blocks delays the events, but neither the reports nor the methods.
func TestCallbackThatBlocks(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		hold := make(chan struct{})
		l := f.sendInvitation()
		l.OnEvent(func(Event) { <-hold })
		f.noticeLocal(l, protocol.Notice{Local: invitation.LocalReceivedByRemote})
		f.wantEvents()
		f.noticeLocal(l, protocol.Notice{Local: invitation.LocalReceivedByRemote, Confirm: "desk"})
		f.wantReport(invitation.WordConfirmed)
		f.noticeLocal(l, protocol.Notice{Local: invitation.LocalAcceptedByRemote, Verdict: true})
		f.wantReport(invitation.WordDone)
		f.wantErr(l.Wait(f.Context()), nil)
		f.wantEvents()
		close(hold)
		f.wantEvents(LocalInvitationReceivedByPeer, LocalInvitationAccepted)
	})
}

func TestEventsOfOneInvitationComeFirst(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		var order []string
		f.client.OnRemoteInvitation(func(r *RemoteInvitation) {
			order = append(order, "OnRemoteInvitation")
			r.OnEvent(func(ev Event) { order = append(order, "invitation "+ev.Kind.String()) })
		})
		f.client.OnEvent(func(ev Event) { order = append(order, "client "+ev.Kind.String()) })
		synctest.Wait()
		order = nil
		channel := f.client.Events()
		id := invitation.ID{1}
		f.link().notice(protocol.Notice{ID: id, Side: invitation.Callee, Remote: invitation.RemoteInvitationReceived})
		f.link().notice(protocol.Notice{ID: id, Side: invitation.Callee, Remote: invitation.RemoteCanceled})
		first, second := <-channel, <-channel
		synctest.Wait()
		if first.Kind != RemoteInvitationReceived || second.Kind != RemoteInvitationCanceled || first.Remote.ID() != id ||
			second.At.IsZero() {
			f.Fatalf("channel: %+v, %+v", first, second)
		}
		want := "[OnRemoteInvitation client RemoteInvitationReceived " +
			"invitation RemoteInvitationCanceled client RemoteInvitationCanceled]"
		if got := fmt.Sprint(order); got != want {
			f.Fatalf("order %v", got)
		}
	})
}

func TestCloseFromACallbackWhileTheChannelIsFull(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		f.client.Events() // not read
		for i := range byte(40) {
			f.link().notice(protocol.Notice{
				ID: invitation.ID{i + 1}, Side: invitation.Callee, Remote: invitation.RemoteInvitationReceived,
			})
		}
		synctest.Wait()
		_ = f.client.Close() // otherwise synctest reports a deadlock
	})
	withClient(t, Options{}, func(f *fixture) {
		f.client.OnRemoteInvitation(func(*RemoteInvitation) { _ = f.client.Close() })
		for i := range byte(2) {
			f.link().notice(protocol.Notice{
				ID: invitation.ID{i + 1}, Side: invitation.Callee, Remote: invitation.RemoteInvitationReceived,
			})
		}
		f.wantEvents(RemoteInvitationReceived)
	})
}

func TestWithoutAListenerNothingRings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := new(scriptedNode)
		c, err := Dial(t.Context(), s, Options{User: "alice"})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		offer := protocol.Notice{ID: invitation.ID{1}, Side: invitation.Callee, Remote: invitation.RemoteInvitationReceived}
		s.lastLink().notice(offer)
		if sent := s.lastLink().takeSent(); len(sent) != 0 {
			t.Fatalf("sent %v", sent)
		}
		rang := make(chan *RemoteInvitation, 1)
		c.OnRemoteInvitation(func(r *RemoteInvitation) { rang <- r })
		s.lastLink().notice(offer) // the node offers it again
		if r := <-rang; r.ID() != offer.ID {
			t.Fatal(r.ID())
		}
	})
}

func TestBoundOfLiveInvitations(t *testing.T) {
	withClient(t, Options{MaxInvitations: 2}, func(f *fixture) {
		first := f.sendInvitation()
		f.receiveInvitation("1")
		f.wantErr(f.client.NewLocalInvitation("bob").Send(f.Context()), invitation.LimitExceeded)
		offer := protocol.Notice{ID: invitation.ID{9}, Side: invitation.Callee, Remote: invitation.RemoteInvitationReceived}
		f.link().notice(offer)
		f.wantEvents()
		f.noticeLocal(first, protocol.Notice{Local: invitation.LocalRefusedByRemote, Verdict: true})
		f.link().notice(offer)
		f.wantEvents(LocalInvitationRefused, RemoteInvitationReceived)
	})
}

// TestBoundOfUndeliveredEvents: an application whose callbacks block receives no more invitations than the limit,
// however fast they come and go.
func TestBoundOfUndeliveredEvents(t *testing.T) {
	withClient(t, Options{MaxInvitations: 10}, func(f *fixture) {
		hold := make(chan struct{})
		f.client.OnRemoteInvitation(func(*RemoteInvitation) { <-hold })
		flood := func(from byte) {
			for i := range byte(100) {
				n := protocol.Notice{
					ID: invitation.ID{from, i}, Side: invitation.Callee, Remote: invitation.RemoteInvitationReceived,
				}
				f.link().notice(n)
				n.Remote, n.Settled = invitation.RemoteCanceled, true
				f.link().notice(n)
				f.link().takeSent()
			}
		}
		flood(1)
		synctest.Wait()
		f.client.mu.Lock()
		backlog := f.client.backlog()
		f.client.mu.Unlock()
		if backlog < 10 || backlog > 13 {
			f.Fatalf("%d events wait", backlog)
		}
		f.wantErr(f.client.NewLocalInvitation("bob").Send(f.Context()), invitation.LimitExceeded)
		close(hold)
		synctest.Wait()
		if n := len(f.events.kinds()); n != backlog {
			f.Fatalf("%d events fired of %d", n, backlog)
		}
		flood(2)
		synctest.Wait()
		if len(f.events.kinds()) == 0 {
			f.Fatal("no more invitations are shown")
		}
		f.wantViolations()
	})
}

func TestSessionEventsAreBounded(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		hold := make(chan struct{})
		f.client.OnRemoteInvitation(func(*RemoteInvitation) { <-hold })
		f.link().notice(protocol.Notice{
			ID: invitation.ID{1}, Side: invitation.Callee, Remote: invitation.RemoteInvitationReceived,
		})
		synctest.Wait()
		f.events.session()
		for range 50 {
			f.link().receiver.Lost(io.EOF)
			time.Sleep(11 * time.Second)
			synctest.Wait()
		}
		close(hold)
		synctest.Wait()
		session := f.events.session()
		if len(session) != maxSessionEvents || session[maxSessionEvents-1].Kind != SessionConnected {
			f.Fatalf("%v", session)
		}
	})
}

func TestIdleClientHasNoGoroutine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		before := runtime.NumGoroutine()
		for range 100 {
			c, err := Dial(t.Context(), new(scriptedNode), Options{User: "alice", OnEvent: func(Event) {}})
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
		}
		synctest.Wait()
		if after := runtime.NumGoroutine(); after > before+5 {
			t.Fatalf("%d goroutines for 100 clients", after-before)
		}
	})
}

func TestDoneAndWait(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		l := f.sendInvitation()
		done := l.Done()
		select {
		case <-done:
			f.Fatal("done too early")
		default:
		}
		f.noticeLocal(l, protocol.Notice{Local: invitation.LocalSentToRemote, Remaining: 30 * time.Second})
		time.Sleep(time.Second)
		if got := l.Remaining(); got != 29*time.Second {
			f.Fatal(got)
		}
		f.noticeLocal(l, protocol.Notice{
			Local: invitation.LocalFailure, Code: uint8(invitation.LocalRemoteOffline), Reason: invitation.CalleeOffline,
			Verdict: true,
		})
		<-done
		<-l.Done()
		if l.Remaining() != 0 || l.Code() != invitation.LocalRemoteOffline || l.Reason() != invitation.CalleeOffline {
			f.Fatal(l.Remaining(), l.Code(), l.Reason())
		}
		f.wantEvents(LocalInvitationFailure)
	})
}
