package conformance

import (
	"encoding/json"
	"net/url"
	"strings"

	"github.com/ringfleet/ringfleet/internal/load/pushmock"
	"github.com/ringfleet/ringfleet/internal/verify/conformance/front"
	"github.com/ringfleet/ringfleet/push"
)

var pushScenarios = []scenario{
	{name: "push/before-the-offer", play: pushBeforeOffer},
	{name: "push/after-the-offer", play: pushAfterOffer},
	{name: "push/declined-by-its-link", play: pushDeclined},
	{name: "push/canceled-without-an-offer", play: pushCanceled},
	{name: "push/stale", play: stalePush},
	{name: "push/for-another-user", play: pushForAnotherUser},
	{name: "push/wakes-a-suspended-app", play: pushWakesSuspendedApp, needs: suspension},
	{name: "push/dead-connection", play: pushOnDeadConnection},
	{name: "push/unregistered", play: pushUnregistered, site: singleDevice},
	{name: "push/malformed", play: malformedPush},
}

// register registers a new token, and returns it.
func (p *phone) register(r push.Registration) string {
	p.do(command{Do: "registerPush", App: r.App, Token: r.Token, Sandbox: r.Sandbox})
	return r.Token
}

// pushFor waits for the first push to a token.
func (s *scene) pushFor(token string) pushmock.Request {
	s.until("a push", func() bool { return len(s.sites.mock.Requests(token)) > 0 })
	return s.sites.mock.Requests(token)[0]
}

// callClosedApp has bob, played by the tested SDK, register for pushes and log out. Then alice calls him. It returns
// alice and the push for bob.
func callClosedApp(s *scene) (alice *phone, ring push.Payload) {
	old := s.login(s.tested, "old", setup{user: s.user("bob")})
	token := old.register(s.sites.mock.NewSandboxRegistration(pushmock.VoIP))
	old.do(command{Do: "logout"})
	alice = s.login(s.reference, "alice", calls)
	alice.do(command{Do: "call", Ref: "a", Callees: []string{old.user}, Content: "lunch?", ChannelID: "room-7"})
	pushed := s.pushFor(token)
	s.require(pushed.Sandbox, "the push of a debug build did not go to the sandbox")
	return alice, pushed.Payload
}

// expectCommand returns the command that passes a push to a phone. The push's links lead through the phone's proxy.
func (p *phone) expectCommand(ring push.Payload) command {
	payload, err := json.Marshal(ring)
	p.s.check(err)
	return command{Do: "expect", Push: []byte(strings.ReplaceAll(string(payload), linksURL, "http://"+p.net().Address()))}
}

// expect passes a push to a phone, and returns the ref of its call.
func (p *phone) expect(ring push.Payload) string {
	return p.same(p.do(p.expectCommand(ring)), event{Ref: "in:" + ring.Invitation}).Ref
}

// posts waits until the phone has posted to a link.
func (p *phone) posts(link string) {
	parsed, err := url.Parse(link)
	p.s.check(err)
	request := sends(front.Request)
	request.Text = "POST " + parsed.RequestURI()
	p.awaitFunc(0, request.Text, matcher(request))
}

// pushedWithoutConnection starts an app for a push, and lets only its HTTP requests through.
func pushedWithoutConnection(s *scene) (l line, ring push.Payload) {
	alice, ring := callClosedApp(s)
	bob := s.create(s.tested, "bob", calls)
	bob.net().Stall()
	l = between(alice, "a", bob, bob.expect(ring))
	bob.same(bob.shown(ring.Invitation), event{Peer: alice.user, ChannelID: "room-7"})
	bob.posts(ring.RingingURL)
	alice.rings("a")
	return l, ring
}

// pushBeforeOffer has the user accept before the app is connected.
func pushBeforeOffer(s *scene) {
	l, ring := pushedWithoutConnection(s)
	l.callee.expect(ring) // a push may come twice
	l.callee.do(command{Do: "accept", Ref: l.callee.ref, Response: "yes"})
	l.callee.net().Release()
	l.outcomes(event{Outcome: "accepted", Response: "yes"})
	l.talk()
}

func pushAfterOffer(s *scene) {
	alice, ring := callClosedApp(s)
	bob := s.login(s.tested, "bob", calls)
	bob.same(bob.shown(ring.Invitation), event{Content: "lunch?"})
	between(alice, "a", bob, bob.expect(ring)).accept().talk()
}

func pushDeclined(s *scene) {
	l, ring := pushedWithoutConnection(s)
	l.callee.do(command{Do: "hangUp", Ref: l.callee.ref, Text: "später"})
	l.callee.posts(ring.DeclineURL)
	l.outcomes(refused)
	l.caller.outcome("a", event{Response: "später"})
	l.callee.ended(l.callee.ref, event{Reason: "NOT_ACCEPTED", By: "self"})
}

func pushCanceled(s *scene) {
	l, _ := pushedWithoutConnection(s)
	l.caller.do(command{Do: "hangUp", Ref: "a"})
	l.outcomes(canceled)
	l.callee.ended(l.callee.ref, event{Reason: "NOT_ACCEPTED", By: "peer"})
}

// stalePush delivers a push after its call has ended. The connection works, but never shows that call.
func stalePush(s *scene) {
	alice, ring := callClosedApp(s)
	alice.do(command{Do: "hangUp", Ref: "a"})
	alice.outcome("a", canceled)
	bob := s.create(s.tested, "bob", calls)
	in := bob.expect(ring)
	bob.outcome(in, canceled)
	bob.ended(in, event{Reason: "NOT_ACCEPTED"})
}

// pushForAnotherUser delivers a push after another user has logged in on the phone. An SDK may return an error, or a
// call that ends.
func pushForAnotherUser(s *scene) {
	alice, ring := callClosedApp(s)
	carol := s.login(s.tested, "carol", calls)
	if result := carol.try(carol.expectCommand(ring)); result.Error == nil {
		carol.outcome(result.Ref, event{Outcome: "failed"})
	}
	carol.posts(ring.UnregisterURL)
	alice.roundTrip()
	alice.never(0, event{Event: "state", State: "ringing"})
}

// pushAfter registers a phone, lets it lose its connection in some way, and calls it.
func pushAfter(s *scene, lose func(*phone)) {
	alice, bob := s.login(s.reference, "alice", calls), s.login(s.tested, "bob", calls)
	token := bob.register(s.sites.mock.NewRegistration(pushmock.FCM))
	lose(bob)
	mark := bob.mark()
	alice.do(command{Do: "call", Ref: "a", Callees: []string{bob.user}})
	between(alice, "a", bob, bob.expect(s.pushFor(token).Payload)).accept().talk()
	bob.resumes(mark)
}

func pushWakesSuspendedApp(s *scene) { pushAfter(s, (*phone).suspend) }

func pushOnDeadConnection(s *scene) { pushAfter(s, func(p *phone) { p.net().Silence() }) }

// pushUnregistered removes one registration without naming it, and another by its app and token. The node rings the
// device that registered last, so the push reaches an earlier device only if both registrations are gone.
func pushUnregistered(s *scene) {
	tablet := s.login(s.reference, "tablet", setup{user: s.user("bob"), device: "tablet"})
	earlier := tablet.register(s.sites.mock.NewRegistration(pushmock.FCM))
	tablet.do(command{Do: "logout"})

	bob := s.login(s.tested, "bob", calls)
	bob.fails("INVALID_ARGUMENT", command{Do: "registerPush", App: "no-such-app", Token: "00"})
	bob.register(s.sites.mock.NewRegistration(pushmock.VoIP))
	bob.do(command{Do: "unregisterPush"})
	token := bob.register(s.sites.mock.NewRegistration(pushmock.FCM))
	bob.do(command{Do: "unregisterPush", App: pushmock.FCM, Token: token})
	bob.do(command{Do: "logout"})

	alice := s.login(s.reference, "alice", calls)
	alice.do(command{Do: "call", Ref: "a", Callees: []string{bob.user}})
	s.pushFor(earlier)
}

// malformedPush shows that a bad push neither rings nor harms the client. An SDK may return an error or a call that
// ends, because iOS needs a call for every push.
func malformedPush(s *scene) {
	alice, bob := s.login(s.reference, "alice", calls), s.login(s.tested, "bob", calls)
	for _, payload := range []string{
		`{}`, `{"kind":"test"}`, `{"kind":"ring","invitation":"nonsense","caller":"mallory"}`,
	} {
		if result := bob.try(command{Do: "expect", Push: []byte(payload)}); result.Error == nil {
			bob.outcome(result.Ref, event{Outcome: "failed"})
		}
	}
	dial(alice, "a", bob).accept().talk()
}
