package homes

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
	"github.com/ringfleet/ringfleet/invitation/session"
)

type onEvent func(invitation.EventKind, Stage)

func (f onEvent) Happened(kind invitation.EventKind, s Stage, _ bool) { f(kind, s) }

// TestNobodyIsUnreachableWhileItIsAsked: a recreated invitation that has rung reports no device as unreachable while it
// is still asking other nodes for the facts.
func TestNobodyIsUnreachableWhileItIsAsked(t *testing.T) {
	in(t, 2, session.Config{}, func(t *testing.T, w *world) {
		w.nodes[0].host.options.Events = onEvent(func(kind invitation.EventKind, s Stage) {
			if kind == invitation.EventCalleeOffline {
				t.Errorf("%v: %v", kind, s.Unreachable)
			}
		})
		defer closeAll(t, w.nodes[1].phone("bob", "b"))
		alice := w.nodes[0].mute(invitation.Login{User: "alice", Device: "a", Resume: true})
		w.loses(func(*facts.Message) bool { return true })
		alice.call(invitation.Call{
			Request: invitation.Send, RequestID: 1, Key: "k", Callee: "bob",
			Resumed: &invitation.Resumed{Local: invitation.LocalReceivedByRemote, Remaining: 20 * time.Second},
		})
		sleep(time.Second)
		_ = alice.Close()
	})
}
