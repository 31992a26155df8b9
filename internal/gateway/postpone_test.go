package gateway_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// The last notice of an accepted invitation waits for another frame, but not for long. No other notice waits.
func TestSettledNoticeTravelsWithTheNextFrame(t *testing.T) {
	const wait = 250 * time.Millisecond
	id := invitation.NewID("alice", "phone", "key")
	caller := func(state invitation.LocalState, settled bool) protocol.Notice {
		return protocol.Notice{ID: id, Side: invitation.Caller, Local: state, Settled: settled}
	}
	callee := func(state invitation.RemoteState, settled bool) protocol.Notice {
		return protocol.Notice{ID: id, Side: invitation.Callee, Remote: state, Settled: settled}
	}
	settled := caller(invitation.LocalAcceptedByRemote, true)
	bubble(t, nil, func(w *world) {
		c := w.online("alice")
		for _, step := range []struct {
			name    string
			notices []protocol.Notice
			want    time.Duration
		}{
			{"the caller's", []protocol.Notice{settled}, wait},
			{"the callee's", []protocol.Notice{callee(invitation.RemoteAccepted, true)}, wait},
			{"the verdict", []protocol.Notice{caller(invitation.LocalAcceptedByRemote, false)}, 0},
			{"a call that was turned away", []protocol.Notice{callee(invitation.RemoteRefused, true)}, 0},
			{"with an offer", []protocol.Notice{settled, callee(invitation.RemoteInvitationReceived, false)}, 0},
		} {
			time.Sleep(wait) // the timer of the previous step ends
			synctest.Wait()
			begin := time.Now()
			for _, n := range step.notices {
				w.g.Deliver(1, protocol.Down{Notice: &n})
			}
			for _, want := range step.notices {
				if got := c.receive().Down.Notice; got.Side != want.Side || got.Settled != want.Settled {
					t.Errorf("%s: got %+v, want %+v", step.name, got, want)
				}
			}
			if took := time.Since(begin); took != step.want {
				t.Errorf("%s: it took %v, want %v", step.name, took, step.want)
			}
		}
	})
}

// The last view of a leg waits, too, unless it is the first that has the end.
func TestSettledViewTravelsWithTheNextFrame(t *testing.T) {
	for onlySettles, want := range map[bool]time.Duration{true: 250 * time.Millisecond, false: 0} {
		bubble(t, nil, func(w *world) {
			c := w.online("alice")
			synctest.Wait() // the writer of the Welcome ends
			view := &protocol.LegView{ID: bundleID, LegID: 1, Settled: true, OnlySettles: onlySettles}
			begin := time.Now()
			w.g.Deliver(1, protocol.Down{Talk: &protocol.Talk{View: view}})
			c.receive()
			if took := time.Since(begin); took != want {
				t.Errorf("only settles: %v: it took %v, want %v", onlySettles, took, want)
			}
		})
	}
}
