package client

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

func TestUnansweredRequestIsRepeated(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		_, first, result := f.pendingSend()
		start := time.Now()
		var at []time.Duration
		for range 5 {
			for len(at) < 20 {
				time.Sleep(100 * time.Millisecond)
				synctest.Wait()
				if calls := f.link().takeRequests(); len(calls) == 1 {
					f.wantResend(calls[0], first)
					at = append(at, time.Since(start).Round(time.Second))
					break
				}
			}
		}
		want := []time.Duration{time.Second, 3 * time.Second, 7 * time.Second, 15 * time.Second, 23 * time.Second}
		for i := range want {
			if at[i] != want[i] {
				f.Fatalf("repeated at %v", at)
			}
		}
		f.link().answer(protocol.Answer{RequestID: first.RequestID, ID: invitation.ID{1}})
		f.link().answer(protocol.Answer{RequestID: first.RequestID, ID: invitation.ID{1}})
		f.wantErr(<-result, nil)
		time.Sleep(time.Minute)
		for _, call := range f.link().takeRequests() {
			if call.Request != protocol.Query {
				f.Fatalf("repeated after the answer: %v", call)
			}
		}
	})
}

// TestSendWhoseAnswerGotLost: a notice of an unknown invitation may be about an unanswered send, so the client repeats
// that send.
func TestSendWhoseAnswerGotLost(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		l, first, result := f.pendingSend()
		n := protocol.Notice{ID: invitation.ID{1}, Side: invitation.Caller, Local: invitation.LocalRefusedByRemote}
		f.link().notice(n)
		if sent := f.link().takeSent(); len(sent) != 0 {
			f.Fatalf("sent %+v: the answer may be on its way", sent)
		}
		time.Sleep(minReportInterval)
		f.link().notice(n)
		f.wantResend(f.wantRequest(protocol.Send), first)
		f.link().answer(protocol.Answer{RequestID: first.RequestID, ID: n.ID, Notice: &n})
		f.wantErr(<-result, nil)
		f.wantEvents(LocalInvitationRefused)
		if l.State() != invitation.LocalRefusedByRemote {
			f.Fatal(l.State())
		}
	})
}

// TestAnswerThatNeverComes: the invitation's outcome takes the place of the missing answer to an earlier request.
func TestAnswerThatNeverComes(t *testing.T) {
	for remote, want := range map[invitation.RemoteState]error{
		invitation.RemoteAccepted: nil, invitation.RemoteCanceled: invitation.AlreadyEnd,
	} {
		for _, settled := range []bool{false, true} {
			withClient(t, Options{}, func(f *fixture) {
				r := f.receiveInvitation("1")
				accepted := make(chan error, 1)
				go func() { accepted <- r.Accept(f.Context(), "") }()
				f.wantRequest(protocol.Accept)
				f.noticeRemote(r, protocol.Notice{Remote: remote, Verdict: true, Settled: settled})
				start := time.Now()
				f.wantErr(<-accepted, want)
				if took := time.Since(start); took < answerTimeout || took > answerTimeout+maxRetryInterval {
					f.Fatalf("answered after %v", took)
				}
			})
		}
	}
}

// TestWinnerThatTheNodeHasForgotten: the answer to an accept is lost, and when the accept is repeated the node has
// dropped the invitation.
func TestWinnerThatTheNodeHasForgotten(t *testing.T) {
	for remote, want := range map[invitation.RemoteState]error{
		invitation.RemoteAccepted: nil, invitation.RemoteCanceled: invitation.AlreadyEnd,
	} {
		for _, err := range []invitation.CallError{invitation.AlreadyEnd, invitation.NotFound} {
			withClient(t, Options{}, func(f *fixture) {
				r := f.receiveInvitation("1")
				accepted := make(chan error, 1)
				go func() { accepted <- r.Accept(f.Context(), "") }()
				f.wantRequest(protocol.Accept)
				f.noticeRemote(r, protocol.Notice{Remote: remote, Verdict: true})
				time.Sleep(minRetryInterval)
				again := f.wantRequest(protocol.Accept)
				f.link().answer(protocol.Answer{Request: again.Request, RequestID: again.RequestID, ID: r.ID(), Error: err})
				f.wantErr(<-accepted, want)
			})
		}
	}
}

// TestRingingThatIsNotTold: the node sends the notice of the ringing only once, so the client queries the invitation at
// growing intervals.
func TestRingingThatIsNotTold(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		l := f.sendInvitation()
		start := time.Now()
		for i, seconds := range []int{2, 6, 14, 30, 46} {
			time.Sleep(time.Until(start.Add(time.Duration(seconds) * time.Second)))
			query := f.wantRequest(protocol.Query)
			n := protocol.Notice{ID: l.ID(), Side: invitation.Caller, Local: invitation.LocalSentToRemote}
			if i == 4 {
				n.Local = invitation.LocalReceivedByRemote
			}
			f.link().answer(protocol.Answer{RequestID: query.RequestID, ID: l.ID(), Notice: &n})
		}
		f.wantEvents(LocalInvitationReceivedByPeer)
		time.Sleep(time.Minute)
		if calls := f.link().takeRequests(); len(calls) != 0 {
			f.Fatalf("queried a ringing invitation: %v", calls)
		}
	})
}

func TestBusyNodeIsAskedAgain(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		_, first, result := f.pendingSend()
		f.link().answer(protocol.Answer{
			RequestID: first.RequestID, Error: invitation.Unavailable, RetryAfter: 5 * time.Second,
		})
		time.Sleep(5*time.Second - 1)
		synctest.Wait()
		if calls := f.link().takeRequests(); len(calls) != 0 {
			f.Fatalf("asked again too early: %v", calls)
		}
		time.Sleep(minRetryInterval + 1)
		if again := f.wantRequest(protocol.Send); *again != *first {
			f.Fatalf("asked %+v, was %+v", again, first)
		}
		f.link().answer(protocol.Answer{RequestID: first.RequestID, ID: invitation.ID{1}})
		f.wantErr(<-result, nil)
	})
}

func TestSendOfBusyNodeIsTakenBackWhenTheContextEnds(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		ctx, cancel := context.WithCancelCause(f.Context())
		stop := errors.New("stop")
		l := f.client.NewLocalInvitation("bob")
		result := make(chan error, 1)
		go func() { result <- l.Send(ctx) }()
		call := f.wantRequest(protocol.Send)
		f.link().answer(protocol.Answer{RequestID: call.RequestID, Error: invitation.Unavailable, RetryAfter: time.Minute})
		cancel(stop)
		err := <-result
		f.wantErr(err, invitation.Unavailable)
		f.wantErr(err, stop)
		time.Sleep(10 * time.Minute)
		f.wantEvents()
		if calls := f.link().takeRequests(); len(calls) != 0 || l.State() != invitation.LocalIdle {
			f.Fatalf("sent %v, state %v", calls, l.State())
		}
		f.wantErr(l.Cancel(f.Context()), invitation.NotStarted)
		go func() { result <- l.Send(f.Context()) }() // it may be sent again
		f.link().answer(protocol.Answer{RequestID: f.wantRequest(protocol.Send).RequestID, ID: invitation.ID{1}})
		f.wantErr(<-result, nil)
	})
}

func TestLimitOfASendIsReturned(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		l, call, result := f.pendingSend()
		f.link().answer(protocol.Answer{
			RequestID: call.RequestID, Error: invitation.LimitExceeded, RetryAfter: 3 * time.Second,
		})
		err := <-result
		f.wantErr(err, invitation.LimitExceeded)
		var retry *RetryError
		var code invitation.CallError
		if !errors.As(err, &retry) || retry.After != 3*time.Second || !errors.As(err, &code) ||
			code != invitation.LimitExceeded {
			f.Fatalf("%#v", err)
		}
		if l.State() != invitation.LocalIdle {
			f.Fatalf("state %v", l.State())
		}
		f.wantEvents()
	})
}

// TestLimitOfAnAcceptIsRetried: a user cannot withdraw an accept, so it is repeated until it is answered.
func TestLimitOfAnAcceptIsRetried(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		r := f.receiveInvitation("1")
		ctx, cancel := context.WithCancel(f.Context())
		result := make(chan error, 1)
		go func() { result <- r.Accept(ctx, "") }()
		call := f.wantRequest(protocol.Accept)
		f.link().answer(protocol.Answer{RequestID: call.RequestID, Error: invitation.LimitExceeded})
		cancel()
		f.wantErr(<-result, context.Canceled)
		time.Sleep(2 * minRetryInterval)
		if again := f.wantRequest(protocol.Accept); *again != *call {
			f.Fatalf("asked %+v, was %+v", again, call)
		}
		f.noticeRemote(r, protocol.Notice{Remote: invitation.RemoteAccepted})
		f.wantEvents(RemoteInvitationAccepted)
		f.wantReport(invitation.WordDone)
		time.Sleep(time.Minute)
		if calls := f.link().takeRequests(); len(calls) != 0 {
			f.Fatalf("asked after the end, with nobody waiting: %v", calls)
		}
	})
}

func TestContextEndsWhileASendIsUnanswered(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		ctx, cancel := context.WithCancel(f.Context())
		l := f.client.NewLocalInvitation("bob")
		result := make(chan error, 1)
		go func() { result <- l.Send(ctx) }()
		call := f.wantRequest(protocol.Send)
		cancel()
		f.wantErr(<-result, context.Canceled)
		f.wantErr(l.Send(f.Context()), invitation.AlreadySent)
		f.wantErr(l.SetContent("late"), invitation.AlreadySent)
		f.link().answer(protocol.Answer{RequestID: call.RequestID, ID: invitation.ID{1}})
		if l.State() != invitation.LocalSentToRemote {
			f.Fatalf("state %v", l.State())
		}
		f.noticeLocal(l, protocol.Notice{Local: invitation.LocalReceivedByRemote})
		f.wantEvents(LocalInvitationReceivedByPeer)
	})
}

func TestRejectedAfterTheContextHasEnded(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		ctx, cancel := context.WithCancel(f.Context())
		l := f.client.NewLocalInvitation("bob")
		var rejected Event
		l.OnEvent(func(ev Event) { rejected = ev })
		result := make(chan error, 1)
		go func() { result <- l.Send(ctx) }()
		call := f.wantRequest(protocol.Send)
		cancel()
		f.wantErr(<-result, context.Canceled)
		f.link().answer(protocol.Answer{RequestID: call.RequestID, Error: invitation.Forbidden})
		f.wantEvents(RequestRejected)
		f.wantErr(rejected.Err, invitation.Forbidden)
		if rejected.Local != l || l.State() != invitation.LocalIdle {
			f.Fatalf("%+v, state %v", rejected, l.State())
		}
	})
}

func TestChecksThatNeedNoNode(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		ctx := f.Context()
		f.wantErr(f.client.NewLocalInvitation("a\tb").Send(ctx), invitation.InvalidArgument)
		f.wantErr(f.client.NewLocalInvitation("alice").Send(ctx), invitation.InvalidArgument)
		for _, key := range []string{"", "a/b", "\xff"} {
			l := f.client.NewLocalInvitation("bob")
			f.wantErr(l.SetKey(key), nil)
			f.wantErr(l.Send(ctx), invitation.InvalidArgument)
		}
		for name, set := range map[string]func(l *LocalInvitation) error{
			"content":  func(l *LocalInvitation) error { return l.SetContent(string(make([]byte, invitation.MaxContent+1))) },
			"not text": func(l *LocalInvitation) error { return l.SetContent("\xff") },
			"channel":  func(l *LocalInvitation) error { return l.SetChannelID(string(make([]byte, invitation.MaxChannel+1))) },
			"timers":   func(l *LocalInvitation) error { return l.SetTimers(invitation.Timers{Expire: time.Millisecond}) },
		} {
			l := f.client.NewLocalInvitation("bob")
			if err := set(l); err != nil {
				f.Fatal(name, err)
			}
			f.wantErr(l.Send(ctx), invitation.InvalidArgument)
			if l.State() != invitation.LocalIdle {
				f.Fatalf("%s: state %v", name, l.State())
			}
		}
		f.wantErr(f.client.NewLocalInvitation("bob").Cancel(ctx), invitation.NotStarted)
		r := f.receiveInvitation("1")
		f.wantErr(r.Accept(ctx, "\xff"), invitation.InvalidArgument)
		over, cancel := context.WithCancel(ctx)
		cancel()
		f.wantErr(f.client.NewLocalInvitation("bob").Send(over), context.Canceled)
		f.wantErr(r.Accept(over, ""), context.Canceled)
		f.wantEvents()
		if sent := f.link().takeSent(); len(sent) != 0 {
			f.Fatalf("sent %v", sent)
		}
	})
}

func TestCancelOvertakesTheAnswerToTheSend(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		l, send, sent := f.pendingSend()
		canceled := make(chan error, 2)
		for range 2 { // both wait for the same request
			go func() { canceled <- l.Cancel(f.Context()) }()
		}
		synctest.Wait()
		if calls := f.link().takeRequests(); len(calls) != 0 {
			f.Fatalf("canceled what has no id: %v", calls)
		}
		f.link().answer(protocol.Answer{RequestID: send.RequestID, ID: invitation.ID{1}})
		f.wantErr(<-sent, nil)
		cancel := f.wantRequest(protocol.Cancel)
		if cancel.ID != l.ID() || cancel.RequestID == send.RequestID {
			f.Fatalf("%+v", cancel)
		}
		f.noticeLocal(l, protocol.Notice{Local: invitation.LocalReceivedByRemote, Confirm: "desk"})
		if reports := f.link().takeReports(); len(reports) != 0 {
			f.Fatalf("confirmed after it asked to cancel: %v", reports)
		}
		f.link().answer(protocol.Answer{RequestID: cancel.RequestID})
		f.wantErr(<-canceled, nil)
		f.wantErr(<-canceled, nil)
		f.noticeLocal(l, protocol.Notice{Local: invitation.LocalCanceled, Reason: invitation.CallerCanceled, Verdict: true})
		f.wantEvents(LocalInvitationReceivedByPeer, LocalInvitationCanceled)
		if l.Reason() != invitation.CallerCanceled {
			f.Fatal(l.Reason())
		}
	})
}

// TestCancelOfASendThatNoNodeHas: the client drops the send, and sends no frame about an invitation without an id.
func TestCancelOfASendThatNoNodeHas(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		l, send, sent := f.pendingSend()
		f.link().answer(protocol.Answer{RequestID: send.RequestID, Error: invitation.Unavailable})
		start := time.Now()
		f.wantErr(l.Cancel(f.Context()), nil)
		f.wantErr(<-sent, nil)
		f.wantEvents(LocalInvitationCanceled)
		if took := time.Since(start); took != 0 || l.Reason() != invitation.CallerCanceled {
			f.Fatalf("ended with %v after %v", l.Reason(), took)
		}
		time.Sleep(time.Minute)
		if frames := f.link().takeSent(); len(frames) != 0 {
			f.Fatalf("sent %+v", frames)
		}
	})
}

// TestCancelOfASendWithAnOwnKey: an earlier process may have sent the invitation, so only the node knows the outcome.
func TestCancelOfASendWithAnOwnKey(t *testing.T) {
	for _, group := range []bool{false, true} {
		withClient(t, Options{}, func(f *fixture) {
			var call interface {
				SetKey(key string) error
				Send(ctx context.Context) error
				Cancel(ctx context.Context) error
			} = f.client.NewLocalInvitation("bob")
			if group {
				call = f.client.NewGroupInvitation("bob")
			}
			f.wantErr(call.SetKey("k"), nil)
			results := make(chan error, 2)
			go func() { results <- call.Send(f.Context()) }()
			id := f.wantRequest(protocol.Send).RequestID
			f.link().answer(protocol.Answer{RequestID: id, Error: invitation.Unavailable})
			go func() { results <- call.Cancel(f.Context()) }()
			time.Sleep(2 * minRetryInterval)
			f.wantEvents()
			f.wantRequest(protocol.Send)
			f.link().answer(protocol.Answer{RequestID: id, ID: invitation.ID{1}})
			f.link().answer(protocol.Answer{RequestID: f.wantRequest(protocol.Cancel).RequestID})
			f.wantErr(errors.Join(<-results, <-results), nil)
		})
	}
}

func TestCancelOfASendThatIsRejected(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		l, send, sent := f.pendingSend()
		canceled := make(chan error, 1)
		go func() { canceled <- l.Cancel(f.Context()) }()
		synctest.Wait()
		f.link().answer(protocol.Answer{RequestID: send.RequestID, Error: invitation.Forbidden})
		f.wantErr(<-sent, invitation.Forbidden)
		f.wantErr(<-canceled, invitation.NotStarted)
		f.wantEvents()
	})
}

func TestCancelOfASendThatEndsAtOnce(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		l, send, sent := f.pendingSend()
		canceled := make(chan error, 1)
		go func() { canceled <- l.Cancel(f.Context()) }()
		synctest.Wait()
		f.link().answer(protocol.Answer{RequestID: send.RequestID, ID: invitation.ID{1}, Notice: &protocol.Notice{
			ID: invitation.ID{1}, Side: invitation.Caller, Local: invitation.LocalRefusedByRemote, Response: "no", Verdict: true,
		}})
		f.wantErr(<-sent, nil)
		f.wantErr(<-canceled, invitation.AlreadyEnd)
		f.wantEvents(LocalInvitationRefused)
		if l.Response() != "no" {
			f.Fatal(l.Response())
		}
	})
}

// TestAnswerAfterTheEnd: the answer to a request may come after the invitation's end. If the node has dropped the
// invitation, the method still returns ALREADY_END.
func TestAnswerAfterTheEnd(t *testing.T) {
	for _, code := range []invitation.CallError{invitation.AlreadyEnd, invitation.NotFound} {
		withClient(t, Options{}, func(f *fixture) {
			l := f.sendInvitation()
			canceled := make(chan error, 1)
			go func() { canceled <- l.Cancel(f.Context()) }()
			call := f.wantRequest(protocol.Cancel)
			f.noticeLocal(l, protocol.Notice{Local: invitation.LocalRefusedByRemote, Verdict: true, Settled: true})
			f.wantEvents(LocalInvitationRefused)
			f.link().answer(protocol.Answer{RequestID: call.RequestID, Error: code})
			f.wantErr(<-canceled, invitation.AlreadyEnd)
			f.wantEvents()
		})
	}
}

func TestSendThatTheNodeHasForgotten(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		l, call, sent := f.pendingSend()
		f.link().answer(protocol.Answer{RequestID: call.RequestID, Error: invitation.AlreadyEnd})
		f.wantErr(<-sent, invitation.AlreadyEnd)
		f.wantEvents(LocalInvitationFailure)
		if l.Code() != invitation.LocalExpire || l.Reason() != invitation.OutcomeForgotten {
			f.Fatal(l.Code(), l.Reason())
		}
	})
}

// TestEndingThatIsNeverTold: after ALREADY_END without a notice of the end, the client queries the invitation, because
// nothing else would end it. The client waits before the query, because the notice may be on its way.
func TestEndingThatIsNeverTold(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		r := f.receiveInvitation("1")
		refused := make(chan error, 1)
		go func() { refused <- r.Refuse(f.Context(), "") }()
		f.link().answer(protocol.Answer{
			RequestID: f.wantRequest(protocol.Refuse).RequestID, Error: invitation.AlreadyEnd,
		})
		f.wantErr(<-refused, invitation.AlreadyEnd)
		f.wantEvents()
		time.Sleep(auditAfter)
		for began := time.Now(); time.Since(began) < recoveryTime; time.Sleep(auditAfter) {
			query := f.wantRequest(protocol.Query)
			f.wantEvents()
			f.link().answer(protocol.Answer{RequestID: query.RequestID, Error: invitation.AlreadyEnd})
		}
		query := f.wantRequest(protocol.Query)
		f.link().answer(protocol.Answer{RequestID: query.RequestID, Error: invitation.AlreadyEnd})
		f.wantEvents(RemoteInvitationFailure)
		if r.Reason() != invitation.OutcomeForgotten {
			f.Fatal(r.Reason())
		}
	})
}

func TestQuery(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		type result struct {
			n   protocol.Notice
			err error
		}
		results := make(chan result, 1)
		ask := func() *protocol.Call {
			go func() {
				n, err := f.client.query(f.Context(), invitation.ID{7})
				results <- result{n, err}
			}()
			return f.wantRequest(protocol.Query)
		}
		call := ask()
		f.link().answer(protocol.Answer{RequestID: call.RequestID, ID: call.ID, Notice: &protocol.Notice{
			ID: call.ID, Side: invitation.Callee, Remote: invitation.RemoteInvitationReceived,
		}})
		if got := <-results; got.err != nil || got.n.ID != call.ID {
			f.Fatalf("%+v", got)
		}
		f.wantEvents() // a query does not ring
		f.link().answer(protocol.Answer{RequestID: ask().RequestID, Error: invitation.NotFound})
		f.wantErr((<-results).err, invitation.NotFound)
	})
}

// TestNodeThatDoesNotKnowYet: a request that a recovering node answers with UNAVAILABLE is repeated. If the context of
// a query ends meanwhile, the query's error wraps UNAVAILABLE.
func TestNodeThatDoesNotKnowYet(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		r := f.receiveInvitation("1")
		notYet := func(call *protocol.Call) {
			f.link().answer(protocol.Answer{
				Request: call.Request, RequestID: call.RequestID, ID: call.ID, Error: invitation.Unavailable,
				RetryAfter: minRetryInterval / 2,
			})
			time.Sleep(minRetryInterval) // no later than without an answer
		}
		accepted := make(chan error, 1)
		go func() { accepted <- r.Accept(f.Context(), "") }()
		first := f.wantRequest(protocol.Accept)
		notYet(first)
		again := f.wantRequest(protocol.Accept)
		f.link().answer(protocol.Answer{Request: again.Request, RequestID: again.RequestID, ID: r.ID()})
		if again.RequestID != first.RequestID {
			f.Errorf("repeated as %d, was %d", again.RequestID, first.RequestID)
		}
		ctx, cancel := context.WithCancelCause(f.Context())
		stop := errors.New("stop")
		asked := make(chan error, 1)
		go func() {
			_, err := f.client.query(ctx, invitation.ID{7})
			asked <- err
		}()
		query := f.wantRequest(protocol.Query)
		f.link().answer(protocol.Answer{
			Request: query.Request, RequestID: query.RequestID, Error: invitation.Unavailable, RetryAfter: time.Minute,
		})
		synctest.Wait()
		cancel(stop)
		err := <-asked
		f.wantErr(err, invitation.Unavailable)
		f.wantErr(err, stop)
		f.noticeRemote(r, protocol.Notice{Remote: invitation.RemoteAccepted, Verdict: true})
		f.wantErr(<-accepted, nil)
	})
}
