package client

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestWordThatGotLost: if a node has asked for a report and still does not know the invitation, the client sends the
// report again.
func TestWordThatGotLost(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		r := f.receiveInvitation("1")
		f.link().takeSent()
		time.Sleep(time.Second)
		f.askForReport(r.ID(), invitation.Callee)
		report := invitation.Word{Kind: invitation.WordSeen, ID: r.ID(), Side: invitation.Callee}
		f.wantSent(true, report, nil)
		time.Sleep(auditAfter)
		query := f.wantRequest(protocol.Query)
		f.link().answer(protocol.Answer{RequestID: query.RequestID, Error: invitation.NotFound})
		f.wantSent(true, report, nil)
		f.wantNoEvents()
		if r.State() != invitation.RemoteInvitationReceived {
			f.Fatal(r.State())
		}
	})
}

// TestQueryOfWhatIsForgotten: the first NOT_FOUND for a live invitation does not end a query.
func TestQueryOfWhatIsForgotten(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		r := f.receiveInvitation("1")
		time.Sleep(time.Second)
		f.link().takeSent()
		found := make(chan error, 1)
		go func() {
			_, err := f.client.query(f.Context(), r.ID())
			found <- err
		}()
		query := f.wantRequest(protocol.Query)
		f.link().answer(protocol.Answer{RequestID: query.RequestID, Error: invitation.NotFound})
		f.wantSent(true, invitation.Word{Kind: invitation.WordSeen, ID: r.ID(), Side: invitation.Callee}, nil)
		time.Sleep(minRetryInterval)
		query = f.wantRequest(protocol.Query)
		n := protocol.Notice{ID: r.ID(), Side: invitation.Callee, Remote: invitation.RemoteInvitationReceived}
		f.link().answer(protocol.Answer{RequestID: query.RequestID, ID: r.ID(), Notice: &n})
		f.wantErr(<-found, nil)
	})
}

// TestAcceptThatWasForgotten: if a node has recorded an accept and then offers the invitation again, the client reports
// the accept.
func TestAcceptThatWasForgotten(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		r := f.receiveInvitation("1")
		accepted := make(chan error, 1)
		go func() { accepted <- r.Accept(f.Context(), "yes") }()
		call := f.wantRequest(protocol.Accept)
		offer := protocol.Notice{Remote: invitation.RemoteInvitationReceived, Remaining: 50 * time.Second}
		f.link().takeSent()
		time.Sleep(minReportInterval)
		f.noticeRemote(r, offer)
		f.wantSent(true, invitation.Word{Kind: invitation.WordSeen, ID: r.ID(), Side: invitation.Callee}, nil)
		f.link().answer(protocol.Answer{RequestID: call.RequestID, Notice: &protocol.Notice{
			ID: r.ID(), Side: invitation.Callee, Remote: invitation.RemoteAcceptSentToLocal, Remaining: 15 * time.Second,
		}})
		f.wantErr(<-accepted, nil)
		time.Sleep(time.Second)
		f.noticeRemote(r, offer) // the offer's time does not count for the accept
		f.wantSent(true, invitation.Word{
			Kind: invitation.WordAccepting, ID: r.ID(), Side: invitation.Callee, Response: "yes", Remaining: 14 * time.Second,
		}, nil)
		f.wantNoEvents()
	})
}

// TestRingThatIsShownAnew: a node that has lost the start of the ringing offers the invitation again, with the full
// time. That does not prolong the ringing, and the client reports the time that remains.
func TestRingThatIsShownAnew(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		r := f.receiveInvitation("1")
		offer := protocol.Notice{Remote: invitation.RemoteInvitationReceived, Remaining: time.Minute}
		f.noticeRemote(r, offer)
		f.link().takeSent()
		time.Sleep(20 * time.Second)
		f.noticeRemote(r, offer)
		f.wantSent(true, invitation.Word{
			Kind: invitation.WordSeen, ID: r.ID(), Side: invitation.Callee, Remaining: 40 * time.Second,
		}, nil)
		if got := r.Remaining(); got != 40*time.Second {
			t.Errorf("%v remain", got)
		}
		offer.Remaining = 30 * time.Second
		f.noticeRemote(r, offer)
		if got := r.Remaining(); got != 30*time.Second {
			t.Errorf("%v remain after a shorter time came", got)
		}
	})
}

// TestRefusalIsSaidAgain: a refusal is reported at growing intervals until it is settled.
func TestRefusalIsSaidAgain(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		r := f.receiveInvitation("1")
		id := r.ID()
		f.noticeRemote(r, protocol.Notice{Remote: invitation.RemoteRefused, Verdict: true})
		f.wantEvents(RemoteInvitationRefused)
		f.link().takeSent()
		start := time.Now()
		report := invitation.Word{
			Kind: invitation.WordDone, ID: id, Side: invitation.Callee, Remote: invitation.RemoteRefused,
		}
		for _, seconds := range []int{4, 12, 28, 60, 92} {
			at := start.Add(time.Duration(seconds) * time.Second)
			time.Sleep(time.Until(at) - 1)
			f.wantSent(false, report, nil)
			time.Sleep(time.Until(at))
			synctest.Wait()
			f.wantSent(true, report, nil)
		}
		f.noticeRemote(r, protocol.Notice{ID: id, Remote: invitation.RemoteRefused, Verdict: true, Settled: true})
		time.Sleep(time.Minute)
		f.wantSent(false, report, nil)
	})
}
