package client

import (
	"errors"
	"io"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// wantResend checks that the request `again` repeats the request `first`, in the form for a node that may have received
// the first one.
func (f *fixture) wantResend(again, first *protocol.Call) {
	f.Helper()
	plain := *again
	plain.Resumed = nil
	if again.Resumed == nil || *again.Resumed != (protocol.Resumed{}) || plain != *first {
		f.Fatalf("repeated %+v with %+v, was %+v", again, again.Resumed, first)
	}
}

// reconnect loses the connection, and waits for the next one.
func (f *fixture) reconnect() {
	f.link().receiver.Lost(io.EOF)
	time.Sleep(firstBackoff)
	synctest.Wait()
}

func (f *fixture) askForReport(id invitation.ID, side invitation.Side) {
	f.link().receiver.Receive(protocol.Down{Retell: &protocol.Retell{ID: id, Side: side}})
	synctest.Wait()
}

// wantNoEvents checks that the application got no event since the last check.
func (f *fixture) wantNoEvents() {
	f.Helper()
	synctest.Wait()
	f.events.mu.Lock()
	all := f.events.all
	f.events.mu.Unlock()
	if len(all) != 0 {
		f.Fatalf("fired %v", all)
	}
	f.wantViolations()
}

// callers are the states in which a caller's device can be when a node loses its state, and what it reports then.
var callers = []struct {
	name   string
	reach  func(w *fixture, l *LocalInvitation)
	report invitation.Word // without id and side
	again  *protocol.Resumed
}{
	{
		"sent",
		func(w *fixture, l *LocalInvitation) {
			w.noticeLocal(l, protocol.Notice{Local: invitation.LocalSentToRemote, Remaining: 30 * time.Second})
		},
		invitation.Word{Kind: invitation.WordSent, Remaining: 28 * time.Second},
		&protocol.Resumed{Local: invitation.LocalSentToRemote, Remaining: 28 * time.Second},
	}, {
		"sent, overdue",
		func(w *fixture, l *LocalInvitation) {
			w.noticeLocal(l, protocol.Notice{Local: invitation.LocalSentToRemote, Remaining: time.Second})
		},
		invitation.Word{Kind: invitation.WordSent, Remaining: time.Millisecond},
		&protocol.Resumed{Local: invitation.LocalSentToRemote, Remaining: time.Millisecond},
	}, {
		"received",
		func(w *fixture, l *LocalInvitation) {
			w.noticeLocal(l, protocol.Notice{Local: invitation.LocalReceivedByRemote, Remaining: time.Hour})
		},
		invitation.Word{Kind: invitation.WordSent, Remaining: invitation.MaxTimer},
		&protocol.Resumed{Local: invitation.LocalReceivedByRemote, Remaining: invitation.MaxTimer},
	}, {
		"confirmed",
		func(w *fixture, l *LocalInvitation) {
			w.noticeLocal(l, protocol.Notice{
				Local: invitation.LocalReceivedByRemote, Confirm: "desk", Remaining: 15 * time.Second,
			})
		},
		invitation.Word{Kind: invitation.WordConfirmed, Named: "desk"},
		&protocol.Resumed{Local: invitation.LocalReceivedByRemote, Remaining: 13 * time.Second, Confirmed: "desk"},
	}, {
		"accepted",
		func(w *fixture, l *LocalInvitation) {
			w.noticeLocal(l, protocol.Notice{Local: invitation.LocalReceivedByRemote, Confirm: "desk"})
			w.noticeLocal(l, protocol.Notice{Local: invitation.LocalAcceptedByRemote, Verdict: true})
		},
		invitation.Word{Kind: invitation.WordDone, Local: invitation.LocalAcceptedByRemote},
		nil,
	}, {
		"canceled",
		func(w *fixture, l *LocalInvitation) {
			w.noticeLocal(l, protocol.Notice{Local: invitation.LocalCanceled, Verdict: true})
		},
		invitation.Word{Kind: invitation.WordDone, Local: invitation.LocalCanceled},
		nil,
	}, {
		"settled",
		func(w *fixture, l *LocalInvitation) {
			w.noticeLocal(l, protocol.Notice{Local: invitation.LocalRefusedByRemote, Verdict: true, Settled: true})
		},
		invitation.Word{Kind: invitation.WordDone, Local: invitation.LocalRefusedByRemote},
		nil,
	},
}

func TestCallerTellsWhatTheNodeForgot(t *testing.T) {
	for _, tt := range callers {
		t.Run(tt.name, func(t *testing.T) {
			withClient(t, Options{}, func(f *fixture) {
				l := f.client.NewLocalInvitation("bob")
				f.wantErr(errors.Join(
					l.SetContent("lunch?"), l.SetChannelID("room 1"), l.SetTimers(invitation.Timers{Expire: time.Minute}),
				), nil)
				go func() { _ = l.Send(f.Context()) }()
				first := f.wantRequest(protocol.Send)
				id := invitation.NewID("alice", "phone", first.Key)
				f.link().answer(protocol.Answer{RequestID: first.RequestID, ID: id})
				tt.reach(f, l)
				time.Sleep(2 * time.Second)
				synctest.Wait()
				f.events.kinds()
				f.link().takeSent()
				report := tt.report
				report.ID, report.Side = id, invitation.Caller

				for range 2 { // the node asks because it has lost earlier reports
					f.askForReport(id, invitation.Caller)
					calls, reports := split(f.link().takeSent())
					if tt.again == nil {
						if len(calls) != 0 || len(reports) != 1 || reports[0] != report {
							f.Fatalf("retold %v, %v", calls, reports)
						}
						continue
					}
					if len(calls) != 1 || calls[0].RequestID == first.RequestID || !reflect.DeepEqual(calls[0].Resumed, tt.again) {
						f.Fatalf("retold %+v", calls)
					}
					plain := *calls[0]
					if plain.Resumed, plain.RequestID = nil, first.RequestID; plain != *first {
						f.Fatalf("retold %+v, was %+v", plain, first)
					}
					if sent := len(reports) == 1 && reports[0] == report; sent != (report.Kind == invitation.WordConfirmed) {
						f.Fatalf("repeated the reports %+v", reports)
					}
				}
				f.askForReport(id, invitation.Callee)
				if sent := f.link().takeSent(); len(sent) != 0 {
					f.Fatalf("reported the other side: %+v", sent)
				}
				f.wantNoEvents()
			})
		})
	}
}

func split(sent []protocol.Up) (calls []*protocol.Call, reports []invitation.Word) {
	for _, up := range sent {
		switch {
		case up.Call != nil:
			calls = append(calls, up.Call)
		case up.Word != nil:
			reports = append(reports, *up.Word)
		}
	}
	return calls, reports
}

// callees are like callers, but for a callee's device.
var callees = []struct {
	name   string
	reach  func(w *fixture, r *RemoteInvitation)
	report invitation.Word
	calls  []protocol.Request // that are repeated
}{
	{
		"ringing",
		func(w *fixture, r *RemoteInvitation) {
			w.noticeRemote(r, protocol.Notice{Remote: invitation.RemoteInvitationReceived, Remaining: time.Minute})
		},
		invitation.Word{Kind: invitation.WordSeen, Remaining: 59 * time.Second},
		nil,
	}, {
		"ringing, overdue",
		func(w *fixture, r *RemoteInvitation) {
			w.noticeRemote(r, protocol.Notice{Remote: invitation.RemoteInvitationReceived, Remaining: 500 * time.Millisecond})
			time.Sleep(600 * time.Millisecond)
			w.noticeRemote(r, protocol.Notice{Remote: invitation.RemoteInvitationReceived}) // it is about to end
		},
		invitation.Word{Kind: invitation.WordSeen, Remaining: time.Millisecond},
		nil,
	}, {
		"refusing",
		func(w *fixture, r *RemoteInvitation) {
			w.noticeRemote(r, protocol.Notice{Remote: invitation.RemoteInvitationReceived, Remaining: time.Minute})
			go func() { _ = r.Refuse(w.Context(), "busy") }()
		},
		invitation.Word{Kind: invitation.WordSeen, Remaining: 59 * time.Second},
		[]protocol.Request{protocol.Refuse},
	}, {
		"accepting",
		func(w *fixture, r *RemoteInvitation) {
			go func() { _ = r.Accept(w.Context(), "yes") }()
			accept := w.wantRequest(protocol.Accept)
			w.link().answer(protocol.Answer{RequestID: accept.RequestID, Notice: &protocol.Notice{
				ID: r.ID(), Side: invitation.Callee, Remote: invitation.RemoteAcceptSentToLocal, Remaining: 15 * time.Second,
			}})
		},
		invitation.Word{Kind: invitation.WordAccepting, Response: "yes", Remaining: 14 * time.Second},
		nil,
	}, {
		"accepting, unanswered",
		func(w *fixture, r *RemoteInvitation) { go func() { _ = r.Accept(w.Context(), "yes") }() },
		invitation.Word{Kind: invitation.WordAccepting, Response: "yes"},
		[]protocol.Request{protocol.Accept},
	}, {
		"accepted",
		func(w *fixture, r *RemoteInvitation) {
			go func() { _ = r.Accept(w.Context(), "yes") }()
			accept := w.wantRequest(protocol.Accept)
			w.link().answer(protocol.Answer{RequestID: accept.RequestID})
			w.noticeRemote(r, protocol.Notice{Remote: invitation.RemoteAccepted})
		},
		invitation.Word{Kind: invitation.WordDone, Remote: invitation.RemoteAccepted},
		nil,
	}, {
		"canceled",
		func(w *fixture, r *RemoteInvitation) {
			w.noticeRemote(r, protocol.Notice{Remote: invitation.RemoteCanceled})
		},
		invitation.Word{Kind: invitation.WordDone, Remote: invitation.RemoteCanceled},
		nil,
	}, {
		"settled",
		func(w *fixture, r *RemoteInvitation) {
			w.noticeRemote(r, protocol.Notice{Remote: invitation.RemoteFailure, Settled: true})
		},
		invitation.Word{Kind: invitation.WordDone, Remote: invitation.RemoteFailure},
		nil,
	},
}

func TestCalleeTellsWhatTheNodeForgot(t *testing.T) {
	for _, tt := range callees {
		t.Run(tt.name, func(t *testing.T) {
			withClient(t, Options{}, func(f *fixture) {
				r := f.receiveInvitation("1")
				id := r.ID()
				tt.reach(f, r)
				time.Sleep(time.Second)
				synctest.Wait()
				f.events.kinds()
				f.link().takeSent()
				report := tt.report
				report.ID, report.Side = id, invitation.Callee
				for range 2 {
					f.askForReport(id, invitation.Callee)
					f.wantSent(true, report, tt.calls)
				}
				f.askForReport(id, invitation.Caller)
				if sent := f.link().takeSent(); len(sent) != 0 {
					f.Fatalf("reported the other side: %+v", sent)
				}
				f.wantNoEvents()
			})
		})
	}
}

// wantSent checks the report, if there should be one, and the requests that were sent.
func (f *fixture) wantSent(sent bool, report invitation.Word, requests []protocol.Request) {
	f.Helper()
	calls, reports := split(f.link().takeSent())
	if sent != (len(reports) == 1) || sent && reports[0] != report {
		f.Fatalf("told %+v, want %+v", reports, report)
	}
	var got []protocol.Request
	for _, call := range calls {
		got = append(got, call.Request)
	}
	if !reflect.DeepEqual(got, requests) {
		f.Fatalf("requested %v, want %v", got, requests)
	}
}

// TestResumeBringsEveryWord: a resuming Login has all the reports.
func TestResumeBringsEveryWord(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		l, r := f.sendInvitation(), f.receiveInvitation("1")
		f.noticeLocal(l, protocol.Notice{Local: invitation.LocalSentToRemote, Remaining: 20 * time.Second})
		go func() { _ = r.Accept(f.Context(), "yes") }()
		accept := f.wantRequest(protocol.Accept)
		f.link().answer(protocol.Answer{RequestID: accept.RequestID})
		f.pendingSend() // no report without an id
		f.link().receiver.Lost(io.EOF)
		time.Sleep(firstBackoff)
		synctest.Wait()
		reports := f.node.logins[1].Words
		if len(reports) != 2 || reports[1].Kind != invitation.WordSent || reports[1].ID != l.ID() ||
			reports[1].Remaining < 19*time.Second ||
			reports[0].Kind != invitation.WordAccepting || reports[0].ID != r.ID() || reports[0].Response != "yes" {
			f.Fatalf("%+v", reports)
		}
	})
}

// TestCancelAndRecovery: an unanswered cancel follows the send that restores the invitation, and NOT_FOUND does not end
// it.
func TestCancelAndRecovery(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		f.wantEvents()
		l := f.sendInvitation()
		result := make(chan error, 1)
		go func() { result <- l.Cancel(f.Context()) }()
		cancel := f.wantRequest(protocol.Cancel)
		f.askForReport(l.ID(), invitation.Caller)
		calls := f.link().takeRequests()
		if len(calls) != 2 || calls[0].Resumed == nil || calls[1] != cancel {
			f.Fatalf("sent %+v", calls)
		}
		// A node that is still recovering answers NOT_FOUND. That is not final.
		f.link().answer(protocol.Answer{RequestID: cancel.RequestID, Error: invitation.NotFound})
		f.wantNoEvents()
		time.Sleep(2 * minRetryInterval)
		synctest.Wait()
		for _, call := range f.link().takeRequests() {
			if call.Request == protocol.Query {
				f.link().answer(protocol.Answer{RequestID: call.RequestID, Error: invitation.NotFound})
			} else if call.Request != protocol.Cancel && call.Resumed == nil {
				f.Fatalf("sent %+v", call)
			}
		}
		f.wantNoEvents()
		f.link().answer(protocol.Answer{RequestID: calls[0].RequestID, ID: l.ID(), Notice: &protocol.Notice{
			ID: l.ID(), Side: invitation.Caller, Peer: "bob", Local: invitation.LocalSentToRemote, Remaining: time.Second,
		}})
		f.wantNoEvents()
		f.link().answer(protocol.Answer{RequestID: cancel.RequestID, Notice: &protocol.Notice{
			ID: l.ID(), Side: invitation.Caller, Peer: "bob", Local: invitation.LocalCanceled, Reason: invitation.CallerCanceled,
		}})
		f.wantErr(<-result, nil)
		f.wantEvents(LocalInvitationCanceled)
	})
}

// TestForgottenAfterAll: NOT_FOUND becomes final some time after the client has sent its report.
func TestForgottenAfterAll(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		l, r := f.sendInvitation(), f.receiveInvitation("1")
		f.askForReport(l.ID(), invitation.Caller)
		f.askForReport(r.ID(), invitation.Callee)
		for range 4 {
			time.Sleep(auditAfter)
			synctest.Wait()
			for _, call := range f.link().takeRequests() {
				f.link().answer(protocol.Answer{RequestID: call.RequestID, Error: invitation.NotFound})
			}
		}
		f.wantEvents(LocalInvitationFailure, RemoteInvitationFailure)
		if l.Reason() != invitation.OutcomeForgotten || r.Reason() != invitation.OutcomeForgotten {
			f.Fatal(l.Reason(), r.Reason())
		}
	})
}

// TestEndedSendIsNotRepeated: the node asked for a send again, and the invitation ended before the answer. The send is
// not repeated on the next connection, because a node that has lost the invitation would let it ring.
func TestEndedSendIsNotRepeated(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		l := f.sendInvitation()
		f.askForReport(l.ID(), invitation.Caller)
		f.wantRequest(protocol.Send)
		f.noticeLocal(l, protocol.Notice{Local: invitation.LocalFailure, Reason: invitation.CalleeOffline})
		f.wantEvents(LocalInvitationFailure)
		f.reconnect()
		for range 4 {
			time.Sleep(minRetryInterval)
			synctest.Wait()
			for _, call := range f.link().takeRequests() {
				f.Fatalf("says %+v", call)
			}
		}
	})
}

// TestResumedSendCountsDown: the send that restores an invitation is repeated with the time that remains, on the same
// connection, until it is answered; an error does not end the invitation.
func TestResumedSendCountsDown(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		l := f.sendInvitation()
		f.noticeLocal(l, protocol.Notice{Local: invitation.LocalReceivedByRemote, Remaining: time.Minute})
		f.wantEvents(LocalInvitationReceivedByPeer)
		f.askForReport(l.ID(), invitation.Caller)
		first := f.wantRequest(protocol.Send)
		time.Sleep(minRetryInterval)
		again := f.wantRequest(protocol.Send)
		if again == first || again.RequestID != first.RequestID ||
			again.Resumed.Remaining != first.Resumed.Remaining-minRetryInterval {
			f.Fatalf("repeated %+v, was %+v", again.Resumed, first.Resumed)
		}
		for _, code := range []invitation.CallError{invitation.Unavailable, invitation.LimitExceeded} {
			f.link().answer(protocol.Answer{RequestID: first.RequestID, Error: code, RetryAfter: 10 * time.Millisecond})
			time.Sleep(2 * maxRetryInterval)
			synctest.Wait()
			if !slices.ContainsFunc(f.link().takeRequests(), func(c *protocol.Call) bool {
				return c.RequestID == first.RequestID
			}) {
				f.Fatalf("not repeated after %s", code)
			}
		}
		f.link().answer(protocol.Answer{RequestID: first.RequestID, Error: invitation.Forbidden})
		f.wantNoEvents()
		if l.State() != invitation.LocalReceivedByRemote || l.resumedSend != nil || f.client.pending.len() > 1 {
			f.Fatalf("%s, %d requests pending", l.State(), f.client.pending.len())
		}
		// On another connection the node has to ask again.
		f.askForReport(l.ID(), invitation.Caller)
		f.link().receiver.Lost(io.EOF)
		time.Sleep(firstBackoff)
		synctest.Wait()
		for _, call := range f.link().takeRequests() {
			if call.Resumed != nil {
				f.Fatalf("sent %+v", call)
			}
		}
	})
}

// TestUnansweredSendIsAskedFor: when a node asks about an invitation whose id the device does not know, it may mean the
// device's unanswered send.
func TestUnansweredSendIsAskedFor(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		f.wantEvents()
		_, first, _ := f.pendingSend()
		f.askForReport(invitation.NewID("alice", "phone", first.Key), invitation.Caller)
		f.wantResend(f.wantRequest(protocol.Send), first)
		f.askForReport(invitation.ID{1}, invitation.Callee)
		if sent := f.link().takeSent(); len(sent) != 0 {
			f.Fatalf("sent %+v", sent)
		}
		f.wantNoEvents()
	})
}

// TestSendBeforeTheConnectionIsNoRepetition: a send that was queued before the connection is not marked as repeated,
// because no node can have received it.
func TestSendBeforeTheConnectionIsNoRepetition(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		f.link().receiver.Lost(io.EOF)
		synctest.Wait()
		l := f.client.NewLocalInvitation("bob")
		go func() { _ = l.Send(f.Context()) }()
		time.Sleep(firstBackoff)
		if call := f.wantRequest(protocol.Send); call.Resumed != nil {
			f.Fatalf("sent %+v", call)
		}
	})
}

// TestReportsArePaced: the client spreads the reports that do not fit in its login over time, because a node limits the
// rate of frames.
func TestReportsArePaced(t *testing.T) {
	withClient(t, Options{MaxEnded: 2_000}, func(f *fixture) {
		const kept = 300
		for range invitation.MaxLoginWords + kept {
			f.noticeLocal(f.sendInvitation(), protocol.Notice{Local: invitation.LocalRefusedByRemote, Verdict: true})
		}
		f.link().takeSent()
		f.link().receiver.Lost(io.EOF)
		for f.node.dials() < 2 {
			time.Sleep(time.Millisecond)
			synctest.Wait()
		}
		if n := len(f.link().takeReports()); n != reportBurst {
			f.Fatalf("%d reports at once", n)
		}
		seen := map[invitation.ID]bool{}
		for range (kept - reportBurst) / reportBatch {
			time.Sleep(reportPause)
			synctest.Wait()
			reports := f.link().takeReports()
			if len(reports) != reportBatch {
				f.Fatalf("%d reports after a pause", len(reports))
			}
			for _, report := range reports {
				seen[report.ID] = true
			}
		}
		if len(seen) != kept-reportBurst {
			f.Fatalf("%d reports followed", len(seen))
		}
	})
}

func TestLoginIsBounded(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		long := strings.Repeat("y", invitation.MaxResponse)
		for i := range 10 {
			r := f.receiveInvitation(string(rune('a' + i)))
			go func() { _ = r.Accept(f.Context(), long) }()
			accept := f.wantRequest(protocol.Accept)
			f.link().answer(protocol.Answer{RequestID: accept.RequestID})
		}
		f.link().receiver.Lost(io.EOF)
		time.Sleep(firstBackoff)
		synctest.Wait()
		size, seen := 0, 0
		for _, report := range f.node.logins[1].Words {
			size += len(report.Response)
			if report.Kind == invitation.WordSeen {
				seen++
			}
		}
		reports := f.link().takeReports()
		if size > maxLoginResponses || seen != 0 || len(reports) != 6 || !f.node.logins[1].MoreWords {
			f.Fatalf("%d bytes, %d seen, %d reports after the Welcome", size, seen, len(reports))
		}
		for _, report := range reports {
			if report.Kind != invitation.WordAccepting || report.Response != long {
				f.Fatalf("sent %s", report.Kind)
			}
		}
	})
}

// TestLaterWelcome: a second Welcome on a connection changes nothing.
func TestLaterWelcome(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		f.sendInvitation()
		f.link().takeSent()
		f.events.kinds()
		f.link().receiver.Receive(protocol.Down{Welcome: &protocol.Welcome{Stamp: 7}})
		synctest.Wait()
		if sent := f.link().takeSent(); len(sent) != 0 {
			f.Fatalf("sent %+v", sent)
		}
		f.wantNoEvents()
	})
}
