package conformance

import (
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

var sessionScenarios = []scenario{
	{name: "token/renewed", play: tokenRenewed},
	{name: "token/refused-at-the-login", play: tokenRefused},
	{name: "token/function-fails", play: tokenFunctionFails},
	{name: "token/refused-at-a-reconnect", play: tokenRefusedLater},
	{name: "session/login-and-logout", play: loginAndLogout},
	{name: "session/no-tokens", play: loginWithoutTokens, site: shortGraces},
	{name: "session/logout-cancels", play: logoutCancels},
	{name: "session/login-on-another-device", play: remoteLogin, site: singleDevice},
	{name: "ending/reconnects", play: endingsThatReconnect},
	{name: "ending/final", play: finalEndings},
	{name: "ending/of-an-unknown-code", play: unknownEndings},
}

// quietTime is how long a scenario watches a client that must not connect. A first backoff is much shorter.
const quietTime = time.Second

func tokenRenewed(s *scene) {
	alice := s.create(s.tested, "alice", calls)
	alice.setTokens(func() command { return command{Token: s.site.token(alice.user, 4*time.Second)} })
	alice.login()
	first := alice.clientFrame(alice.await(sends("login"))).GetLogin().GetToken()
	tokens := map[string]bool{first: true}
	for _, renewal := range alice.awaitCount(2, sends("renew")) {
		tokens[alice.clientFrame(renewal).GetRenew().GetToken()] = true
	}
	s.require(len(tokens) > 1 && !tokens[""], "the client must ask for a new token for a renewal")
	alice.roundTrip()
}

func tokenRefused(s *scene) {
	alice := s.create(s.tested, "alice", calls)
	alice.setTokens(func() command { return command{Token: s.site.token(alice.user, -time.Hour)} })
	cause := alice.fails("UNAUTHORIZED", command{Do: "login"})
	s.require(cause == "TOKEN_EXPIRED", "the cause is %q, want TOKEN_EXPIRED", cause)
	mark := alice.mark()
	s.pause(quietTime)
	alice.never(mark, sends("login"))
	alice.setTokens(func() command { return command{Token: s.site.token(alice.user, time.Hour)} })
	alice.login()
}

func tokenFunctionFails(s *scene) {
	alice := s.create(s.tested, "alice", calls)
	failures := 2
	alice.setTokens(func() command {
		if failures--; failures >= 0 {
			return command{Error: "the back end is down"}
		}
		return command{Token: s.site.token(alice.user, time.Hour)}
	})
	alice.login()
}

// tokenRefusedLater shows that a call survives a token function that fails once, and then returns an expired token.
func tokenRefusedLater(s *scene) {
	alice, bob := s.login(s.tested, "alice", calls), s.login(s.reference, "bob", calls)
	l := dial(alice, "a", bob)
	answers := []command{{Error: "the back end is down"}, {Token: s.site.token(alice.user, -time.Hour)}}
	alice.setTokens(func() (answer command) {
		if len(answers) == 0 {
			return command{Token: s.site.token(alice.user, time.Hour)}
		}
		answer, answers = answers[0], answers[1:]
		return answer
	})
	mark := alice.mark()
	alice.net().Cut()
	alice.resumes(mark)
	l.accept().talk()
}

func loginAndLogout(s *scene) {
	alice := s.create(s.tested, "alice", calls)
	for range 2 {
		mark := alice.mark()
		alice.login()
		login := alice.clientFrame(alice.awaitFrom(mark, sends("login"))).GetLogin()
		s.require(!login.GetResume() && login.GetDevice() == alice.device, "the Login of a new session is %v", login)
		alice.awaitFrom(mark, connection("connected"))
		alice.do(command{Do: "logout"})
		alice.awaitFrom(mark, sends("logout"))
		alice.awaitFrom(mark, connection("disconnected"))
	}
}

func loginWithoutTokens(s *scene) {
	alice := s.login(s.tested, "alice", calls)
	alice.roundTrip()
}

func logoutCancels(s *scene) {
	alice, bob := s.login(s.tested, "alice", invitations), s.login(s.reference, "bob", invitations)
	l := between(alice, "a", bob, alice.invite("a", bob))
	alice.do(command{Do: "logout"})
	l.outcomes(event{Outcome: "canceled", Reason: "CALLER_LOGGED_OUT"})
}

func remoteLogin(s *scene) {
	alice, bob := s.login(s.tested, "alice", invitations), s.login(s.reference, "bob", invitations)
	l := between(alice, "a", bob, alice.invite("a", bob))
	s.login(s.reference, "tablet", setup{user: alice.user, device: "tablet"})
	alice.await(event{Event: "connection", State: "disconnected", Code: "REMOTE_LOGIN"})
	l.outcomes(event{Outcome: "canceled", Reason: "CALLER_LOGGED_OUT"})
	mark := alice.mark()
	s.pause(quietTime)
	alice.never(mark, sends("login"))
}

// reconnectsAfter ends a connection with a code while a call rings. The client must resume with a new token.
func reconnectsAfter(s *scene, code invitation.End) {
	alice, bob := s.login(s.tested, "alice", calls), s.login(s.reference, "bob", calls)
	l := dial(alice, "a", bob)
	mark := alice.mark()
	alice.net().End(uint16(code))
	alice.resumes(mark)
	alice.awaitFrom(mark, event{Event: "token"})
	l.accept().talk()
}

// stopsAfter ends a connection with a code while a call rings in each direction, and returns the event that reports the
// end of the session.
func stopsAfter(s *scene, code invitation.End) event {
	alice, bob := s.login(s.tested, "alice", invitations), s.login(s.reference, "bob", invitations)
	alice.invite("a", bob)
	in := bob.invite("b", alice)
	mark := alice.mark()
	alice.net().End(uint16(code))
	end := alice.awaitFrom(mark, connection("disconnected"))
	reason := "CALLER_GONE"
	if code == invitation.EndRemoteLogin || code == invitation.EndLoggedOut {
		reason = "CALLER_LOGGED_OUT"
	}
	alice.outcome("a", event{Outcome: "canceled", Reason: reason})
	alice.outcome(in, event{Outcome: "failed", Code: "EXPIRE", Reason: "OUTCOME_FORGOTTEN"})
	mark = alice.mark()
	s.pause(quietTime)
	alice.never(mark, sends("login"))
	return end
}

func endingsThatReconnect(s *scene) {
	codes := []invitation.End{
		invitation.EndShutdown, invitation.EndSlowReader, invitation.EndIdle, invitation.EndOverloaded,
		invitation.EndLoginTimeout, invitation.EndInternal, invitation.EndTokenExpired,
	}
	s.each(len(codes), func(s *scene, i int) { reconnectsAfter(s, codes[i]) })
}

func finalEndings(s *scene) {
	codes := []invitation.End{
		invitation.EndReplaced, invitation.EndRemoteLogin, invitation.EndLoggedOut, invitation.EndBadFrame,
		invitation.EndFrameTooLarge, invitation.EndRateExceeded, invitation.EndBadVersion, invitation.EndBadLogin,
		invitation.EndTooMany, invitation.EndOriginRefused,
	}
	s.each(len(codes), func(s *scene, i int) {
		end := stopsAfter(s, codes[i])
		s.require(end.Code == codes[i].String(), "the event is %v, want the code %s", end, codes[i].String())
	})
}

// unknownEndings shows that a client treats an unknown code by its range.
func unknownEndings(s *scene) {
	s.each(1, func(s *scene, _ int) { reconnectsAfter(s, 4499) })
	s.each(1, func(s *scene, _ int) { stopsAfter(s, 4999) })
}
