package client

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

func TestResume(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		confirmed, r := f.sendInvitation(), f.receiveInvitation("1")
		f.noticeLocal(confirmed, protocol.Notice{Local: invitation.LocalReceivedByRemote, Confirm: "desk"})
		f.wantReport(invitation.WordConfirmed)
		refused := f.sendInvitation()
		f.noticeLocal(refused, protocol.Notice{Local: invitation.LocalRefusedByRemote, Verdict: true})
		f.wantReport(invitation.WordDone)
		settled := f.sendInvitation()
		f.noticeLocal(settled, protocol.Notice{Local: invitation.LocalRefusedByRemote, Verdict: true, Settled: true})
		_, call, result := f.pendingSend()
		f.wantEvents(LocalInvitationReceivedByPeer, LocalInvitationRefused, LocalInvitationRefused)

		old := f.link()
		old.receiver.Lost(io.ErrUnexpectedEOF)
		synctest.Wait()
		if f.client.Connected() || !old.closed {
			f.Fatal("still connected, or the lost link left open")
		}
		time.Sleep(firstBackoff)
		synctest.Wait()
		if !f.client.Connected() || f.node.dials() != 2 {
			f.Fatalf("not back: %d dials", f.node.dials())
		}
		login := f.node.logins[1]
		if !login.Resume || login.Stamp != 1 || login.User != "alice" || login.Device != "phone" {
			f.Fatalf("login %+v", login)
		}
		reports := map[invitation.ID]invitation.Word{}
		for _, report := range login.Words {
			reports[report.ID] = report
		}
		if len(reports) != 3 || reports[confirmed.ID()].Named != "desk" || reports[r.ID()].Kind != invitation.WordSeen ||
			reports[refused.ID()].Local != invitation.LocalRefusedByRemote {
			f.Fatalf("reports %+v", reports)
		}
		f.wantResend(f.wantRequest(protocol.Send), call)
		old.notice(protocol.Notice{ID: r.ID(), Side: invitation.Callee, Remote: invitation.RemoteCanceled})
		f.wantEvents() // messages of the old connection are ignored
		f.link().answer(protocol.Answer{RequestID: call.RequestID, ID: invitation.ID{1}})
		f.wantErr(<-result, nil)
		f.noticeLocal(confirmed, protocol.Notice{Local: invitation.LocalAcceptedByRemote, Verdict: true})
		f.noticeRemote(r, protocol.Notice{Remote: invitation.RemoteCanceled, Reason: invitation.CallerGone})
		f.wantEvents(LocalInvitationAccepted, RemoteInvitationCanceled)
		f.wantViolations()
	})
}

func TestSessionEvents(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		f.link().receiver.Lost(io.EOF)
		time.Sleep(firstBackoff)
		f.link().end(invitation.EndUnauthorized)
		synctest.Wait()
		session := f.events.session()
		if len(session) != 4 || session[0].Kind != SessionConnected || session[1].Kind != SessionReconnecting ||
			session[2].Kind != SessionConnected || session[3].Kind != SessionEnded {
			f.Fatalf("%v", session)
		}
		f.wantErr(session[1].Err, io.EOF)
		f.wantErr(session[3].Err, invitation.EndUnauthorized)
	})
}

// TestNodeHasLostAnInvitation: after a reconnect the client queries each invitation for which it receives no notice.
func TestNodeHasLostAnInvitation(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		told, untold := f.sendInvitation(), f.sendInvitation()
		f.link().receiver.Lost(io.EOF)
		time.Sleep(firstBackoff)
		synctest.Wait()
		f.noticeLocal(told, protocol.Notice{Local: invitation.LocalReceivedByRemote})
		f.wantEvents(LocalInvitationReceivedByPeer)
		time.Sleep(auditAfter)
		query := f.wantRequest(protocol.Query)
		if query.ID != untold.ID() {
			f.Fatalf("asked for %v", query.ID)
		}
		f.link().answer(protocol.Answer{RequestID: query.RequestID, Error: invitation.NotFound})
		f.wantEvents() // the first NOT_FOUND is not final
		for range 5 {
			time.Sleep(auditAfter)
			synctest.Wait()
			for _, call := range f.link().takeRequests() {
				f.link().answer(protocol.Answer{RequestID: call.RequestID, Error: invitation.NotFound})
			}
		}
		f.wantEvents(LocalInvitationFailure)
		if untold.Reason() != invitation.OutcomeForgotten || told.State() != invitation.LocalReceivedByRemote {
			f.Fatal(untold.Reason(), told.State())
		}
	})
}

func TestAwayForLongerThanTheLinger(t *testing.T) {
	withClient(t, Options{Linger: time.Minute}, func(f *fixture) {
		l, r := f.sendInvitation(), f.receiveInvitation("1")
		_, _, result := f.pendingSend()
		for range 100 {
			f.node.refuse = append(f.node.refuse, io.ErrClosedPipe)
		}
		f.link().receiver.Lost(io.EOF)
		time.Sleep(time.Minute - time.Nanosecond)
		f.wantEvents()
		time.Sleep(time.Nanosecond)
		f.wantEvents(LocalInvitationFailure, RemoteInvitationFailure, LocalInvitationFailure)
		f.wantErr(<-result, invitation.AlreadyEnd)
		for _, reason := range []invitation.Reason{l.Reason(), r.Reason()} {
			if reason != invitation.OutcomeForgotten {
				f.Fatal(reason)
			}
		}
		f.node.mu.Lock()
		f.node.refuse = nil
		f.node.mu.Unlock()
		time.Sleep(f.client.options.MaxBackoff)
		synctest.Wait()
		if !f.client.Connected() {
			f.Fatal("it does not come back")
		}
		f.noticeRemote(r, protocol.Notice{Remote: invitation.RemoteInvitationReceived})
		if report := f.wantReport(invitation.WordDone); report.Remote != invitation.RemoteFailure {
			f.Fatalf("%+v", report)
		}
		f.wantEvents()
	})
}

func TestRemoteLoginEndsTheSession(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		sent, confirmed, r := f.sendInvitation(), f.sendInvitation(), f.receiveInvitation("1")
		f.noticeLocal(confirmed, protocol.Notice{Local: invitation.LocalReceivedByRemote, Confirm: "desk"})
		_, _, result := f.pendingSend()
		f.wantEvents(LocalInvitationReceivedByPeer)
		f.link().end(invitation.EndRemoteLogin)
		err := <-result
		f.wantErr(err, ErrNotLoggedIn)
		f.wantErr(err, invitation.EndRemoteLogin)
		f.wantEvents(LocalInvitationCanceled, LocalInvitationFailure, RemoteInvitationFailure, LocalInvitationCanceled)
		if sent.Reason() != invitation.CallerLoggedOut || confirmed.Reason() != invitation.OutcomeForgotten ||
			r.Reason() != invitation.OutcomeForgotten {
			f.Fatal(sent.Reason(), confirmed.Reason(), r.Reason())
		}
		time.Sleep(time.Hour)
		if f.node.dials() != 1 {
			f.Fatal("it came back by itself")
		}
		f.wantErr(r.Accept(f.Context(), ""), invitation.AlreadyEnd)

		late := f.client.NewLocalInvitation("bob")
		f.wantErr(late.Send(f.Context()), ErrNotLoggedIn)
		f.wantEvents(LocalInvitationFailure)
		if late.Code() != invitation.LocalNotLoggedIn {
			f.Fatal(late.Code())
		}
		f.wantErr(late.Send(f.Context()), invitation.AlreadyEnd)

		f.wantErr(f.client.Login(f.Context()), nil)
		if login := f.node.logins[1]; login.Resume {
			f.Fatalf("a new login resumes: %+v", login)
		}
		// An invitation that rang may ring again, but an invitation that this device accepted may not.
		f.noticeRemote(r, protocol.Notice{Remote: invitation.RemoteInvitationReceived})
		f.wantEvents(RemoteInvitationReceived)
		f.wantViolations()
	})
}

// TestAcceptIsNotCarriedIntoAnotherSession: an invitation that this device asked to accept fails when the session ends.
// It must not be accepted or ring in another session.
func TestAcceptIsNotCarriedIntoAnotherSession(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		r := f.receiveInvitation("1")
		accepted := make(chan error, 1)
		go func() { accepted <- r.Accept(f.Context(), "") }()
		f.wantRequest(protocol.Accept)
		f.link().end(invitation.EndRemoteLogin)
		f.wantErr(<-accepted, invitation.EndRemoteLogin)
		f.wantEvents(RemoteInvitationFailure)
		f.wantErr(f.client.Login(f.Context()), nil)
		for _, state := range []invitation.RemoteState{invitation.RemoteInvitationReceived, invitation.RemoteAccepted} {
			f.noticeRemote(r, protocol.Notice{Remote: state})
			if report := f.wantReport(invitation.WordDone); report.Remote != invitation.RemoteFailure {
				f.Fatalf("sent %+v", report)
			}
		}
		f.wantEvents()
	})
}

func TestSendBeforeLogin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := new(events)
		c := New(new(scriptedNode), Options{User: "alice", OnEvent: e.add})
		defer c.Close()
		l := c.NewLocalInvitation("bob")
		if err := l.Send(t.Context()); !errors.Is(err, ErrNotLoggedIn) {
			t.Fatal(err)
		}
		synctest.Wait()
		if kinds := e.kinds(); len(kinds) != 1 || kinds[0] != LocalInvitationFailure ||
			l.Code() != invitation.LocalNotLoggedIn {
			t.Fatal(kinds, l.Code())
		}
		if err := c.Logout(t.Context()); !errors.Is(err, ErrNotLoggedIn) {
			t.Fatal(err)
		}
		if _, err := c.query(t.Context(), invitation.ID{1}); !errors.Is(err, ErrNotLoggedIn) {
			t.Fatal(err)
		}
	})
}

func TestLogoutWaitsForWhatIsConfirmed(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		confirmed, other := f.sendInvitation(), f.sendInvitation()
		f.noticeLocal(confirmed, protocol.Notice{Local: invitation.LocalReceivedByRemote, Confirm: "desk"})
		f.wantReport(invitation.WordConfirmed)
		result := make(chan error, 1)
		go func() { result <- f.client.Logout(f.Context()) }()
		synctest.Wait()
		if sent := f.link().takeSent(); len(sent) != 0 {
			f.Fatalf("sent %v", sent)
		}
		late := f.client.NewLocalInvitation("bob")
		f.wantErr(late.Send(f.Context()), ErrNotLoggedIn)
		f.noticeLocal(confirmed, protocol.Notice{Local: invitation.LocalAcceptedByRemote, Verdict: true})
		synctest.Wait()
		sent := f.link().takeSent()
		if len(sent) != 2 || sent[0].Word == nil || !sent[1].Logout {
			f.Fatalf("sent %v", sent)
		}
		f.link().end(invitation.EndLoggedOut)
		f.wantErr(<-result, nil)
		f.wantEvents(LocalInvitationReceivedByPeer, LocalInvitationFailure, LocalInvitationAccepted, LocalInvitationCanceled)
		if other.Reason() != invitation.CallerLoggedOut {
			f.Fatal(other.Reason())
		}
		f.wantErr(f.client.Logout(f.Context()), ErrNotLoggedIn)
	})
}

func TestLogoutOverALostConnection(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		result := make(chan error, 1)
		f.link().receiver.Lost(io.EOF)
		go func() { result <- f.client.Logout(f.Context()) }()
		time.Sleep(firstBackoff)
		synctest.Wait()
		if sent := f.link().takeSent(); len(sent) != 1 || !sent[0].Logout {
			f.Fatalf("sent %v", sent)
		}
		f.link().receiver.Lost(io.EOF) // the answer is lost
		f.wantErr(<-result, nil)
		time.Sleep(time.Minute)
		if f.node.dials() != 2 {
			f.Fatal("it came back after the logout")
		}
	})
}

// TestConfirmBehindALogout: the node's request to confirm an accept crosses the client's Logout, and then the
// connection is lost. The client reconnects to learn whether the call that it confirmed is accepted.
func TestConfirmBehindALogout(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		l := f.sendInvitation()
		result := make(chan error, 1)
		go func() { result <- f.client.Logout(f.Context()) }()
		synctest.Wait()
		if sent := f.link().takeSent(); len(sent) != 1 || !sent[0].Logout {
			f.Fatalf("sent %v", sent)
		}
		f.noticeLocal(l, protocol.Notice{Local: invitation.LocalReceivedByRemote, Confirm: "desk"})
		f.wantReport(invitation.WordConfirmed)
		f.link().receiver.Lost(io.EOF)
		time.Sleep(firstBackoff)
		synctest.Wait()
		f.link().takeSent()
		f.noticeLocal(l, protocol.Notice{Local: invitation.LocalAcceptedByRemote, Verdict: true})
		synctest.Wait()
		sent := f.link().takeSent()
		if len(sent) != 2 || sent[0].Word == nil || !sent[1].Logout {
			f.Fatalf("sent %v", sent)
		}
		f.link().end(invitation.EndLoggedOut)
		f.wantErr(<-result, nil)
		if l.State() != invitation.LocalAcceptedByRemote {
			f.Fatal(l.State())
		}
	})
}

// TestAcceptedWordBehindALogout: after a Logout the connection is lost, together with the report of an accepted
// invitation. The client repeats the report before it logs out.
func TestAcceptedWordBehindALogout(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		r := f.receiveInvitation("one")
		go func() { _ = r.Accept(f.Context(), "yes") }()
		synctest.Wait()
		result := make(chan error, 1)
		go func() { result <- f.client.Logout(f.Context()) }()
		synctest.Wait()
		f.noticeRemote(r, protocol.Notice{Remote: invitation.RemoteAccepted})
		f.link().receiver.Lost(io.EOF)
		time.Sleep(firstBackoff)
		synctest.Wait()
		reports := f.node.logins[len(f.node.logins)-1].Words
		if len(reports) != 1 || reports[0].Kind != invitation.WordDone || reports[0].Remote != invitation.RemoteAccepted {
			f.Fatalf("came back with %v", reports)
		}
		f.link().end(invitation.EndLoggedOut)
		f.wantErr(<-result, nil)
	})
}

func TestLogoutThatTheLinkDoesNotTake(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		f.link().sendErr = invitation.EndOverloaded
		result := make(chan error, 1)
		go func() { result <- f.client.Logout(f.Context()) }()
		time.Sleep(2 * firstBackoff)
		synctest.Wait()
		if sent := f.link().takeSent(); f.node.dials() != 2 || len(sent) != 1 || !sent[0].Logout {
			f.Fatalf("%d dials, sent %v", f.node.dials(), sent)
		}
		f.link().end(invitation.EndLoggedOut)
		f.wantErr(<-result, nil)
	})
}

func TestLogoutGivesUp(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		l := f.sendInvitation()
		ctx, cancel := context.WithTimeout(f.Context(), time.Second)
		defer cancel()
		f.wantErr(f.client.Logout(ctx), context.DeadlineExceeded)
		f.wantEvents(LocalInvitationCanceled)
		if l.State() != invitation.LocalCanceled || f.client.Connected() {
			f.Fatal(l.State())
		}
	})
}

func TestClose(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		l := f.sendInvitation()
		channel := f.client.Events()
		waited := make(chan error, 1)
		go func() { waited <- l.Wait(f.Context()) }()
		_, _, sent := f.pendingSend()
		canceled := make(chan error, 1)
		kept, _, other := f.pendingSend()
		go func() { canceled <- kept.Cancel(f.Context()) }() // waits for the invitation's id
		synctest.Wait()
		f.wantErr(f.client.Close(), nil)
		f.wantErr(f.client.Close(), nil)
		for _, result := range []chan error{waited, sent, other, canceled} {
			f.wantErr(<-result, ErrClosed)
		}
		if _, open := <-channel; open {
			f.Fatal("an event after Close")
		}
		f.wantEvents()
		f.wantErr(f.client.NewLocalInvitation("bob").Send(f.Context()), ErrClosed)
		f.wantErr(f.client.Login(f.Context()), ErrClosed)
		f.wantErr(f.client.Logout(f.Context()), ErrClosed)
		f.wantErr(l.Cancel(f.Context()), ErrClosed)
		if !f.link().closed {
			f.Fatal("the link was left open")
		}
		if _, open := <-f.client.Events(); open {
			f.Fatal("a channel that never closes")
		}
	})
}

func TestCloseEndsReconnecting(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		f.link().receiver.Lost(io.EOF)
		_ = f.client.Close()
		time.Sleep(time.Hour)
		if f.node.dials() != 1 {
			f.Fatal("it came back after Close")
		}
	})
}

func TestLoginErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		is := func(err, want error) {
			t.Helper()
			if !errors.Is(err, want) {
				t.Fatalf("error %v, want %v", err, want)
			}
		}
		s := new(scriptedNode)
		_, err := Dial(t.Context(), s, Options{User: "a\tb"})
		is(err, invitation.EndBadLogin)
		s.refuse = []error{&EndError{End: invitation.EndUnauthorized}}
		_, err = Dial(t.Context(), s, Options{User: "alice"})
		is(err, invitation.EndUnauthorized)

		// An overloaded node is asked again after the time that it named.
		s.refuse = []error{
			&EndError{End: invitation.EndOverloaded, RetryAfter: time.Minute}, invitation.EndShutdown,
		}
		start := time.Now()
		c, err := Dial(t.Context(), s, Options{User: "alice"})
		is(err, nil)
		if took := time.Since(start); took < time.Minute || took > time.Minute+3*firstBackoff {
			t.Fatalf("took %v", took)
		}
		is(c.Login(t.Context()), ErrLoggedIn)
		_ = c.Close()

		s.noWelcome = true // connected, but without a Welcome
		start = time.Now()
		_, err = Dial(t.Context(), s, Options{User: "alice", DialTimeout: 3 * time.Second})
		is(err, context.DeadlineExceeded)
		if took := time.Since(start); took < loginPatience || took > 2*loginPatience || !s.lastLink().closed {
			t.Fatal("it waited for", time.Since(start))
		}
		ctx, cancel := context.WithCancel(t.Context())
		c = New(s, Options{User: "alice"})
		failed := make(chan error, 1)
		go func() { failed <- c.Login(ctx) }()
		synctest.Wait()
		is(c.Login(ctx), ErrLoggedIn)
		cancel()
		is(<-failed, context.Canceled)
		go func() { failed <- c.Login(t.Context()) }()
		synctest.Wait()
		_ = c.Close()
		is(<-failed, ErrClosed)
		synctest.Wait()
	})
}

func TestBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(new(scriptedNode), Options{User: "alice", MaxBackoff: 5 * time.Second})
		defer c.Close()
		var longest [8]time.Duration
		for range 1_000 {
			c.writeLazy().failures = 0
			for i := range longest {
				d := c.backoff(EndError{})
				if limit := min(firstBackoff<<i, 5*time.Second); d < 0 || d >= limit {
					t.Fatalf("failure %d: %v, limit %v", i, d, limit)
				}
				longest[i] = max(longest[i], d)
			}
		}
		if longest[0] < firstBackoff/2 || longest[7] < 4*time.Second {
			t.Fatalf("not spread: %v", longest)
		}
		spread := time.Duration(0)
		for range 1_000 {
			d := c.backoff(EndError{End: invitation.EndShutdown, RetryAfter: time.Minute})
			if d >= time.Minute {
				t.Fatal(d)
			}
			spread = max(spread, d)
			c.writeLazy().failures = 0
			d = c.backoff(EndError{End: invitation.EndOverloaded, RetryAfter: time.Minute})
			if d < time.Minute || d >= time.Minute+firstBackoff {
				t.Fatal(d)
			}
		}
		if spread < 50*time.Second {
			t.Fatalf("the clients of a node that stops reconnect within %v", spread)
		}
	})
}

// TestReplacedByItsOwnGhost: an abandoned attempt to connect may reach the node late, and replace the newer connection.
// That must not end the session. But a login of another program with the same device id must end the session.
func TestReplacedByItsOwnGhost(t *testing.T) {
	withClient(t, Options{DialTimeout: time.Second}, func(f *fixture) {
		f.node.noWelcome = true
		f.link().receiver.Lost(io.EOF)
		time.Sleep(firstBackoff)
		synctest.Wait()
		f.node.mu.Lock()
		f.node.noWelcome = false
		f.node.mu.Unlock()
		time.Sleep(2 * time.Second)
		synctest.Wait()
		if !f.client.Connected() {
			f.Fatal("not back")
		}
		for range 2 { // it may arrive at two nodes
			f.link().receiver.Receive(protocol.Down{
				Ending: &protocol.Ending{End: invitation.EndReplaced, RetryAfter: time.Minute},
			})
			time.Sleep(2 * time.Second)
			synctest.Wait()
			if !f.client.Connected() {
				f.Fatal("ended by its own abandoned attempt")
			}
		}
		time.Sleep(lateAttemptTime)
		f.link().end(invitation.EndReplaced)
		time.Sleep(time.Minute)
		if f.client.Connected() {
			f.Fatal("it fights with another program for the device")
		}
	})
}

// A connection that breaks at once counts as a failure. A connection that has lasted does not.
func TestFlappingConnectionBacksOff(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		for range 50 {
			f.link().receiver.Lost(io.EOF)
			for !f.client.Connected() {
				time.Sleep(10 * time.Millisecond)
				synctest.Wait()
			}
		}
		if f.client.readLazy().failures < 40 {
			f.Fatalf("%d failures", f.client.readLazy().failures)
		}
		time.Sleep(steadyAfter)
		f.link().receiver.Lost(io.EOF)
		time.Sleep(firstBackoff)
		synctest.Wait()
		if !f.client.Connected() || f.client.readLazy().failures != 1 {
			f.Fatalf("%d failures", f.client.readLazy().failures)
		}
	})
}

func TestLinkThatTakesNoMoreIsReplaced(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		f.link().sendErr = io.ErrShortWrite
		_, _, result := f.pendingSend()
		time.Sleep(firstBackoff)
		call := f.wantRequest(protocol.Send)
		f.link().answer(protocol.Answer{RequestID: call.RequestID, ID: invitation.ID{1}})
		f.wantErr(<-result, nil)
		if f.node.dials() != 2 {
			f.Fatal(f.node.dials())
		}
	})
}
