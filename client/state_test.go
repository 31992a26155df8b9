package client

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire/clienthook"
	"github.com/ringfleet/ringfleet/invitation"
)

// Until an ended invitation is settled, the client answers each notice about it with a report.
func TestWordOfAnEndedInvitationIsRepeated(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		l, r := f.sendInvitation(), f.receiveInvitation("1")
		f.noticeLocal(l, protocol.Notice{Local: invitation.LocalCanceled, Verdict: true})
		f.noticeRemote(r, protocol.Notice{Remote: invitation.RemoteFailure, Code: uint8(invitation.RemoteExpire)})
		f.wantEvents(LocalInvitationCanceled, RemoteInvitationFailure)
		f.link().takeSent()
		f.noticeLocal(l, protocol.Notice{Local: invitation.LocalCanceled, Verdict: true})
		if sent := f.link().takeSent(); len(sent) != 0 {
			f.Fatalf("sent %v, although it was just sent", sent)
		}
		for range 3 {
			time.Sleep(minReportInterval)
			f.noticeLocal(l, protocol.Notice{Local: invitation.LocalCanceled, Verdict: true})
			if report := f.wantReport(invitation.WordDone); report.Local != invitation.LocalCanceled {
				f.Fatalf("%+v", report)
			}
			f.noticeRemote(r, protocol.Notice{Remote: invitation.RemoteFailure})
			if report := f.wantReport(invitation.WordDone); report.Remote != invitation.RemoteFailure {
				f.Fatalf("%+v", report)
			}
		}
		f.wantEvents()
		f.wantViolations()
	})
}

func TestSettledInvitationNeverRingsAgain(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		r := f.receiveInvitation("1")
		f.noticeRemote(r, protocol.Notice{Remote: invitation.RemoteRefused, Settled: true})
		f.wantEvents(RemoteInvitationRefused)
		f.link().takeSent()
		f.noticeRemote(r, protocol.Notice{Remote: invitation.RemoteInvitationReceived})
		if report := f.wantReport(invitation.WordDone); report.Remote != invitation.RemoteRefused {
			f.Fatalf("%+v", report)
		}
		f.noticeRemote(r, protocol.Notice{Remote: invitation.RemoteRefused, Settled: true})
		if sent := f.link().takeSent(); len(sent) != 0 {
			f.Fatalf("sent %v", sent)
		}
		f.wantEvents()
		f.wantViolations(clienthook.OfferAfterEnd)
	})
}

func TestMemoryIsBounded(t *testing.T) {
	var m finalReports
	for i := range 2 * maxFinalReports {
		id := invitation.ID{byte(i)}
		m.add(invitation.Word{ID: id, Side: invitation.Callee})
		if _, ok := m.find(id, invitation.Callee); !ok {
			t.Fatal("forgotten at once", i)
		}
	}
	if len(m.reports) != maxFinalReports {
		t.Fatal(len(m.reports))
	}
	if _, ok := m.find(invitation.ID{maxFinalReports - 1}, invitation.Callee); ok {
		t.Fatal("remembered for too long")
	}
	if _, ok := m.find(invitation.ID{maxFinalReports}, invitation.Caller); ok {
		t.Fatal("found on the wrong side")
	}
}

func TestEndedInvitationsAreBounded(t *testing.T) {
	withClient(t, Options{MaxEnded: 3, Linger: time.Minute}, func(f *fixture) {
		var sent []*LocalInvitation
		for range 5 {
			l := f.sendInvitation()
			f.noticeLocal(l, protocol.Notice{Local: invitation.LocalRefusedByRemote, Verdict: true})
			sent = append(sent, l)
		}
		reconnect := func() []invitation.Word {
			f.link().receiver.Lost(io.EOF)
			time.Sleep(f.client.options.MaxBackoff)
			synctest.Wait()
			return f.node.logins[len(f.node.logins)-1].Words
		}
		reports := reconnect()
		if len(reports) != 3 || reports[0].ID != sent[2].ID() {
			f.Fatalf("%+v", reports)
		}
		time.Sleep(time.Minute)
		if reports := reconnect(); len(reports) != 0 {
			f.Fatalf("after the linger: %+v", reports)
		}
	})
}

// A login has room for MaxLoginWords reports; the others follow the Welcome.
func TestManyWords(t *testing.T) {
	withClient(t, Options{MaxEnded: invitation.MaxLoginWords + 10}, func(f *fixture) {
		for range invitation.MaxLoginWords + 10 {
			f.noticeLocal(f.sendInvitation(), protocol.Notice{Local: invitation.LocalRefusedByRemote, Verdict: true})
		}
		f.link().receiver.Lost(io.EOF)
		time.Sleep(firstBackoff)
		synctest.Wait()
		if n, rest := len(f.node.logins[1].Words), len(f.link().takeReports()); n != invitation.MaxLoginWords || rest != 10 {
			f.Fatalf("%d reports in the login, %d after", n, rest)
		}
	})
}

// TestInvitationsOfAnEarlierProgram: the client acknowledges ended invitations that an earlier program with the same
// device id sent or was shown.
func TestInvitationsOfAnEarlierProgram(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		id := invitation.ID{1}
		for name, tt := range map[string]struct {
			n    protocol.Notice
			sent bool
		}{
			"ended": {
				protocol.Notice{Side: invitation.Caller, Local: invitation.LocalCanceled, Verdict: true}, true,
			},
			"ended without verdict": {protocol.Notice{Side: invitation.Caller, Local: invitation.LocalCanceled}, true},
			"asks to confirm": {
				protocol.Notice{Side: invitation.Caller, Local: invitation.LocalReceivedByRemote, Confirm: "desk"}, false,
			},
			"settled": {
				protocol.Notice{Side: invitation.Caller, Local: invitation.LocalCanceled, Verdict: true, Settled: true}, false,
			},
			"accepted by it": {protocol.Notice{Side: invitation.Callee, Remote: invitation.RemoteAccepted}, true},
			"ended and settled": {
				protocol.Notice{Side: invitation.Callee, Remote: invitation.RemoteCanceled, Settled: true}, false,
			},
		} {
			tt.n.ID = id
			f.link().notice(tt.n)
			if reports := f.link().takeReports(); len(reports) == 1 != tt.sent {
				f.Fatalf("%s: sent %v", name, reports)
			} else if tt.sent && tt.n.Remote == invitation.RemoteAccepted && reports[0].Remote != invitation.RemoteFailure {
				f.Fatalf("%s: sent %v", name, reports)
			}
		}
		f.wantEvents()
		// While a send is unanswered, the notice may be about that send.
		_, call, result := f.pendingSend()
		ended := protocol.Notice{ID: id, Side: invitation.Caller, Local: invitation.LocalRefusedByRemote, Verdict: true}
		f.link().notice(ended)
		if reports := f.link().takeReports(); len(reports) != 0 {
			f.Fatalf("sent %v", reports)
		}
		f.link().answer(protocol.Answer{RequestID: call.RequestID, ID: id, Notice: &ended})
		f.wantErr(<-result, nil)
		f.wantEvents(LocalInvitationRefused)
	})
}
