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

// goOffline loses the connection, and lets the next attempts fail until goOnline.
func (f *fixture) goOffline() {
	f.node.mu.Lock()
	f.node.refuse = slices.Repeat([]error{io.ErrClosedPipe}, 1_000)
	f.node.mu.Unlock()
	f.link().receiver.Lost(io.EOF)
	synctest.Wait()
}

func (f *fixture) goOnline() {
	f.node.mu.Lock()
	f.node.refuse = nil
	f.node.mu.Unlock()
	f.client.Reconnect()
	synctest.Wait()
}

// ringFor offers an invitation that expires after d.
func (f *fixture) ringFor(key string, d time.Duration) *RemoteInvitation {
	r := f.receiveInvitation(key)
	f.noticeRemote(r, protocol.Notice{Remote: invitation.RemoteInvitationReceived, Remaining: d})
	return r
}

// TestSleepBeyondTheLinger: after a long sleep neither the Login nor a Send brings a call back.
func TestSleepBeyondTheLinger(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		sent := f.sendInvitation()
		unanswered, _, result := f.pendingSend()
		SetWallClock(f.client, 8*time.Minute)
		f.link().receiver.Lost(io.EOF)
		time.Sleep(time.Minute)
		f.wantEvents(LocalInvitationFailure, LocalInvitationFailure)
		f.wantErr(<-result, invitation.AlreadyEnd)
		if sent.Reason() != invitation.OutcomeForgotten || unanswered.Reason() != invitation.OutcomeForgotten {
			f.Errorf("they have ended as %v and %v", sent.Reason(), unanswered.Reason())
		}
		if words, calls := f.node.logins[1].Words, f.link().takeRequests(); len(words) > 0 || len(calls) > 0 {
			f.Errorf("the client has reported %v and sent %v", words, calls)
		}
	})
}

// TestSleepDuringAnAttempt: the machine sleeps between the Login and the Welcome.
func TestSleepDuringAnAttempt(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		l, _, _ := f.pendingSend()
		f.node.noWelcome = true
		f.client.Reconnect()
		synctest.Wait()
		SetWallClock(f.client, 8*time.Minute)
		f.link().receiver.Receive(protocol.Down{Welcome: &protocol.Welcome{Stamp: 9}})
		if calls := f.link().takeRequests(); len(calls) > 0 || l.Reason() != invitation.OutcomeForgotten {
			f.Errorf("the client has sent %v, and the call is %v", calls, l.State())
		}
	})
}

// TestShortSleep: a sleep counts as time without a connection. An offer whose time is over stops ringing within a
// second, and the other invitations continue with the time that remains.
func TestShortSleep(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		over, accepted := f.ringFor("1", time.Minute), f.ringFor("2", time.Minute)
		longer := f.ringFor("3", 10*time.Minute)
		go accepted.Accept(f.Context(), "") //nolint:errcheck // it is never answered
		f.goOffline()
		SetWallClock(f.client, 2*time.Minute)
		time.Sleep(time.Second)
		f.wantEvents(RemoteInvitationFailure)
		if over.Code() != invitation.RemoteExpire || over.Reason() != invitation.Expired {
			f.Errorf("the offer has ended as %v, %v", over.Code(), over.Reason())
		}
		if got, want := longer.Remaining(), 8*time.Minute-time.Second; got != want {
			f.Errorf("%v remain, want %v", got, want)
		}
		time.Sleep(3*time.Minute - 2*time.Second)
		f.wantEvents()
		time.Sleep(time.Second + clockCheckInterval) // with the sleep, the linger is over
		f.wantEvents(RemoteInvitationFailure, RemoteInvitationFailure)
	})
}

// TestSleepDuringASend: a send is unanswered when the device sleeps for longer than the no-response time. Afterwards
// the send is repeated with no time left, because the node may have made the call and ended it long ago.
func TestSleepDuringASend(t *testing.T) {
	for slept, want := range map[time.Duration]protocol.Resumed{
		29 * time.Second: {},
		30 * time.Second: {Local: invitation.LocalSentToRemote, Remaining: time.Millisecond},
	} {
		withClient(t, Options{}, func(f *fixture) {
			f.pendingSend()
			f.goOffline()
			SetWallClock(f.client, slept)
			f.goOnline()
			if got := f.wantRequest(protocol.Send).Resumed; got == nil || *got != want {
				f.Errorf("after %v the send is resumed as %+v", slept, got)
			}
		})
	}
}

// TestSleepsDoNotAddUp: a connection between two sleeps starts the linger again.
func TestSleepsDoNotAddUp(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		f.sendInvitation()
		for range 2 {
			f.goOffline()
			SetWallClock(f.client, 3*time.Minute)
			f.goOnline()
		}
		f.wantEvents()
	})
}

// TestCallAfterSleep: the time of a sleep does not count against calls that the application makes after the sleep.
func TestCallAfterSleep(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		old := f.sendInvitation()
		SetWallClock(f.client, 8*time.Hour)
		f.wantErr(f.client.SetBusy(time.Hour, ""), nil)
		_, first, _ := f.pendingSend()
		f.goOffline()
		time.Sleep(time.Second)
		f.goOnline()
		f.wantEvents(LocalInvitationFailure)
		if again := f.wantRequest(protocol.Send); again.Key != first.Key || !old.State().Terminal() {
			f.Errorf("the client has sent %+v, and the old call is %v", again, old.State())
		}
		if busy := f.node.logins[len(f.node.logins)-1].Busy.For; busy != time.Hour-time.Second {
			f.Errorf("the user is busy for %v", busy)
		}
	})
}

// TestClockThatGoesBack: a clock that is set back neither prolongs a call nor hides a later sleep.
func TestClockThatGoesBack(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		r := f.ringFor("1", time.Minute)
		f.goOffline()
		SetWallClock(f.client, -time.Hour)
		time.Sleep(time.Second)
		f.wantEvents()
		if got := r.Remaining(); got != 59*time.Second {
			f.Errorf("%v remain", got)
		}
		SetWallClock(f.client, time.Minute)
		time.Sleep(time.Second)
		f.wantEvents(RemoteInvitationFailure)
	})
}

// TestClockIsSetWithAnotherCarrier: a message shows that the connection works, so the client ignores the gap between
// its two clocks.
func TestClockIsSetWithAnotherCarrier(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		l := f.sendInvitation()
		SetWallClock(f.client, time.Hour)
		f.noticeLocal(l, protocol.Notice{Local: invitation.LocalReceivedByRemote})
		f.goOffline()
		time.Sleep(time.Minute)
		f.wantEvents(LocalInvitationReceivedByPeer)
	})
}

// TestSleepWithAWebSocket: the client probes the connection to learn whether the device has slept or the clock was only
// set. An offer that is read after the clock's jump rings only if the connection works.
func TestSleepWithAWebSocket(t *testing.T) {
	const set, slept = 100 * time.Millisecond, time.Minute // how long a pong takes
	for name, c := range map[string]struct {
		pongAfter time.Duration
		ringing   bool // before the gap
		want      []EventKind
	}{
		"the clock is set while it rings":   {set, true, []EventKind{RemoteInvitationReceived}},
		"the clock is set before an offer":  {set, false, []EventKind{RemoteInvitationReceived}},
		"it sleeps while it rings":          {slept, true, []EventKind{RemoteInvitationReceived, RemoteInvitationFailure}},
		"an offer has waited in the buffer": {slept, false, nil},
	} {
		t.Run(name, func(t *testing.T) {
			n := new(pingedNode)
			withPingedNode(t, n, func(t *testing.T, client *Client) {
				n.pongAfter.Store(int64(c.pongAfter))
				if c.ringing {
					n.ring(invitation.RemoteInvitationReceived, false)
					synctest.Wait()
				}
				SetWallClock(client, 8*time.Minute)
				if !c.ringing {
					n.ring(invitation.RemoteInvitationReceived, false)
				}
				time.Sleep(clockCheckInterval + probeTimeout)
				synctest.Wait()
				if got := n.events.kinds(); !slices.Equal(got, c.want) {
					t.Errorf("the events are %v, want %v", got, c.want)
				}
				if again := n.logins.Load() > 1; again != (c.pongAfter == slept) {
					t.Errorf("%d logins", n.logins.Load())
				}
			})
		})
	}
}

// TestIdleClientHasNoTimer: the clocks are compared regularly only while an invitation is live.
func TestIdleClientHasNoTimer(t *testing.T) {
	n := new(pingedNode)
	withPingedNode(t, n, func(t *testing.T, c *Client) {
		n.ring(invitation.RemoteInvitationReceived, false)
		SetWallClock(c, time.Hour)
		time.Sleep(5 * time.Second)
		n.ring(invitation.RemoteCanceled, true)
		time.Sleep(5 * time.Second)
		synctest.Wait()
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.timer != nil || c.lazy != nil {
			t.Errorf("an idle client has the timer %v and the state %+v", c.timer, c.lazy)
		}
	})
}
