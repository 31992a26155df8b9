package client

import (
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestCalleeOffline: the callback runs once for each change, before the events that follow the change, and never after
// the invitation has ended.
func TestCalleeOffline(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		var told []string
		listen := func() *LocalInvitation {
			l := f.sendInvitation()
			l.OnCalleeOffline(func(offline bool) { told = append(told, fmt.Sprint("offline ", offline)) })
			l.OnEvent(func(ev Event) { told = append(told, ev.Kind.String()) })
			return l
		}
		want := func(l *LocalInvitation, offline bool, lines ...string) {
			f.Helper()
			synctest.Wait()
			if fmt.Sprint(told) != fmt.Sprint(lines) || l.CalleeOffline() != offline {
				f.Errorf("told %v, offline %v; want %v, %v", told, l.CalleeOffline(), lines, offline)
			}
			told = nil
		}
		sent := func(offline bool) protocol.Notice {
			return protocol.Notice{Local: invitation.LocalSentToRemote, CalleeOffline: offline}
		}
		l := listen()
		want(l, false)
		f.noticeLocal(l, sent(true))
		f.noticeLocal(l, sent(true))
		want(l, true, "offline true")
		f.noticeLocal(l, sent(false))
		want(l, false, "offline false")
		f.noticeLocal(l, sent(true))
		want(l, true, "offline true")
		f.noticeLocal(l, protocol.Notice{Local: invitation.LocalReceivedByRemote})
		want(l, false, "offline false", "LocalInvitationReceivedByPeer")
		f.noticeLocal(l, sent(true)) // a late notice
		want(l, false)

		l = listen()
		f.noticeLocal(l, sent(true))
		want(l, true, "offline true")
		f.noticeLocal(l, protocol.Notice{Local: invitation.LocalFailure, Reason: invitation.CalleeOffline, Verdict: true})
		f.noticeLocal(l, sent(true))
		want(l, false, "LocalInvitationFailure")
		f.events.kinds()
	})
}
