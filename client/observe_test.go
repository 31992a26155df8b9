package client

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire/clienthook"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestViolations: the observer sees notices that break the contract, and the application does not.
func TestViolations(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		l := f.sendInvitation()
		f.noticeLocal(l, protocol.Notice{Local: invitation.LocalReceivedByRemote})
		f.wantViolations()
		f.noticeLocal(l, protocol.Notice{Local: invitation.LocalSentToRemote})
		f.wantViolations(clienthook.BackwardState)
		f.noticeLocal(l, protocol.Notice{Local: invitation.LocalRefusedByRemote, Verdict: true})
		f.noticeLocal(l, protocol.Notice{Local: invitation.LocalRefusedByRemote, Verdict: true})
		f.wantViolations()
		f.noticeLocal(l, protocol.Notice{Local: invitation.LocalCanceled, Verdict: true})
		f.wantViolations(clienthook.OtherEnding)
		f.noticeLocal(l, protocol.Notice{Local: invitation.LocalReceivedByRemote})
		f.wantViolations(clienthook.BackwardState)
		f.wantEvents(LocalInvitationReceivedByPeer, LocalInvitationRefused)

		f.noticeLocal(f.sendInvitation(), protocol.Notice{Local: invitation.LocalAcceptedByRemote, Verdict: true})
		f.wantViolations(clienthook.AcceptedUnconfirmed)
		f.wantEvents(LocalInvitationAccepted)
		f.link().takeSent()

		r := f.receiveInvitation("1")
		f.noticeRemote(r, protocol.Notice{Remote: invitation.RemoteAccepted})
		f.wantViolations(clienthook.AcceptedUnasked)
		f.wantEvents()
		f.noticeRemote(r, protocol.Notice{Remote: invitation.RemoteCanceled})
		f.wantViolations()
		f.noticeRemote(r, protocol.Notice{Remote: invitation.RemoteInvitationReceived})
		f.wantViolations(clienthook.OfferAfterEnd)
		f.noticeRemote(r, protocol.Notice{Remote: invitation.RemoteAcceptSentToLocal})
		f.wantViolations(clienthook.BackwardState)
		f.noticeRemote(r, protocol.Notice{Remote: invitation.RemoteAccepted})
		f.wantViolations(clienthook.OtherEnding)
		f.wantEvents(RemoteInvitationCanceled)

		f.link().notice(protocol.Notice{ID: invitation.ID{5}, Side: invitation.Callee, Remote: invitation.RemoteCanceled})
		f.wantViolations(clienthook.UnshownEnding)
		f.wantEvents()

		forgotten := protocol.ForgottenNotice(l.ID(), invitation.Caller)
		f.link().notice(forgotten) // no violation: a node may lose an invitation
		f.wantViolations()
	})
}

func TestObserverSeesEveryStep(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		f.observed = nil
		l := f.sendInvitation()
		f.noticeLocal(l, protocol.Notice{Local: invitation.LocalReceivedByRemote, Confirm: "desk"})
		f.noticeLocal(l, protocol.Notice{Local: invitation.LocalAcceptedByRemote, Verdict: true})
		synctest.Wait()
		var got []string
		for _, o := range f.observed {
			if o.Local != l || o.Peer != "bob" || o.Side != invitation.Caller || o.At.IsZero() {
				f.Fatalf("%+v", o)
			}
			got = append(got, fmt.Sprint(o.Step, " ", o.LocalState, " ", o.Request, " ", o.Word.Kind, " ", o.Event))
		}
		want := strings.Split(`requested IDLE send NONE NoEvent
answered IDLE send NONE NoEvent
noticed SENT_TO_REMOTE none NONE NoEvent
word RECEIVED_BY_REMOTE none CONFIRMED NoEvent
event RECEIVED_BY_REMOTE none NONE LocalInvitationReceivedByPeer
noticed RECEIVED_BY_REMOTE none NONE NoEvent
word ACCEPTED_BY_REMOTE none DONE NoEvent
event ACCEPTED_BY_REMOTE none NONE LocalInvitationAccepted`, "\n")
		if fmt.Sprint(got) != fmt.Sprint(want) {
			f.Fatalf("saw\n%s", strings.Join(got, "\n"))
		}
	})
}

func TestNamesOfStepsAndKinds(t *testing.T) {
	for s := clienthook.StepRequested; s <= clienthook.StepIgnored; s++ {
		if s.String() == "" {
			t.Fatal(uint8(s))
		}
	}
	for v := clienthook.NoViolation; v <= clienthook.AcceptedUnasked; v++ {
		if v.String() == "" {
			t.Fatal(uint8(v))
		}
	}
	terminal := 0
	for k := NoEvent; k <= SessionEnded; k++ {
		if k.String() == "" {
			t.Fatal(uint8(k))
		}
		if k.Terminal() {
			terminal++
		}
	}
	if terminal != 8 {
		t.Fatalf("%d terminal kinds", terminal)
	}
}
