package conformance

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

var invitationScenarios = []scenario{
	{name: "invitation/accepted", play: invitationAccepted, both: true},
	{name: "invitation/refused", play: invitationRefused, both: true},
	{name: "invitation/canceled", play: invitationCanceled, both: true},
	{name: "invitation/canceled-before-its-id-is-known", play: canceledEarly},
	{name: "invitation/expired", play: invitationExpired, both: true},
	{name: "invitation/callee-stays-offline", play: calleeStaysOffline},
	{name: "invitation/callee-comes-online", play: calleeComesOnline, both: true},
	{name: "invitation/late-listener", play: lateListener},
	{name: "invitation/answered-on-another-device", play: answeredElsewhere},
	{name: "invitation/invalid-arguments", play: invalidArguments},
	{name: "invitation/largest-texts", play: largestTexts, both: true},
	{name: "invitation/refusal-is-cut", play: refusalIsCut},
	{name: "invitation/burst-of-escaped-offers", play: burstOfEscapedOffers},
	{name: "race/cancel-before-the-confirm", play: cancelBeforeConfirm, both: true},
	{name: "race/cancel-after-the-confirm", play: cancelAfterConfirm},
	{name: "race/accept-against-cancel", play: acceptAgainstCancel, both: true, site: manyCalls},
	{name: "group/one-accept-wins", play: groupHasOneWinner},
	{name: "group/open", play: openGroup},
	{name: "group/canceled", play: groupCanceled},
	{name: "crossing/invitations", play: crossingInvitations, both: true},
}

func invitationAccepted(s *scene) {
	alice, bob := s.pair(invitations)
	alice.do(command{Do: "invite", Ref: "a", Callee: bob.user, Content: "lunch?", ChannelID: "room-7"})
	id := alice.rings("a")
	parsed, err := invitation.ParseID(id)
	s.check(err)
	in := bob.same(bob.shown(id), event{Peer: alice.user, Content: "lunch?", ChannelID: "room-7"})
	s.require(strings.EqualFold(in.CallUUID, parsed.CallUUID()), "callUuid is %q, want %q", in.CallUUID, parsed.CallUUID())
	bob.do(command{Do: "accept", Ref: in.Ref, Response: "yes"})
	alice.outcome("a", event{Outcome: "accepted", ID: id, Peer: bob.user, Direction: "outgoing", Response: "yes"})
	bob.outcome(in.Ref, event{Outcome: "accepted", ID: id, Peer: alice.user, Direction: "incoming", Response: "yes"})
}

func invitationRefused(s *scene) {
	alice, bob := s.pair(invitations)
	in := alice.invite("a", bob)
	bob.do(command{Do: "refuse", Ref: in, Response: "later"})
	between(alice, "a", bob, in).outcomes(event{Outcome: "refused", Response: "later"})
}

func invitationCanceled(s *scene) {
	alice, bob := s.pair(invitations)
	in := alice.invite("a", bob)
	alice.do(command{Do: "cancel", Ref: "a"})
	between(alice, "a", bob, in).outcomes(canceled)
}

// canceledEarly cancels while the node's answer to the Send is on its way.
func canceledEarly(s *scene) {
	alice, bob := s.login(s.tested, "alice", invitations), s.login(s.reference, "bob", invitations)
	alice.net().Hold()
	alice.do(command{Do: "invite", Ref: "a", Callee: bob.user})
	in := bob.await(event{Event: "incoming"})
	alice.do(command{Do: "cancel", Ref: "a"})
	alice.net().Release()
	between(alice, "a", bob, in.Ref).outcomes(canceled)
}

func invitationExpired(s *scene) {
	alice, bob := s.pair(invitations)
	alice.do(command{Do: "invite", Ref: "a", Callee: bob.user, ExpireMs: 1000})
	in := bob.await(event{Event: "incoming"})
	between(alice, "a", bob, in.Ref).outcomes(event{Outcome: "failed", Code: "EXPIRE", Reason: "EXPIRED"})
}

func calleeStaysOffline(s *scene) {
	alice := s.login(s.tested, "alice", invitations)
	// A client fails a Send that is not answered within the same time limit, so try a longer limit if the machine is slow.
	for limit := time.Second; ; limit *= 3 {
		ref := limit.String()
		alice.do(command{Do: "invite", Ref: ref, Callee: s.user("nobody"), NoResponseMs: limit.Milliseconds()})
		outcome := alice.outcome(ref, event{})
		if outcome.Reason == "CALLEE_OFFLINE" || limit > s.wait/3 {
			alice.same(outcome, event{Outcome: "failed", Code: "REMOTE_OFFLINE", Reason: "CALLEE_OFFLINE"})
			return
		}
	}
}

func calleeComesOnline(s *scene) {
	alice := s.login(s.sdkOf(asCaller), "alice", invitations)
	alice.do(command{Do: "invite", Ref: "a", Callee: s.user("bob")})
	alice.await(gets("answer"))
	alice.never(0, event{Event: "state", State: "ringing"})
	bob := s.login(s.sdkOf(asCallee), "bob", invitations)
	between(alice, "a", bob, bob.shown(alice.rings("a")).Ref).accept()
}

// lateListener shows that an offer waits for the first listener, and that until then the caller is not told that the
// invitation rings.
func lateListener(s *scene) {
	alice, bob := s.login(s.reference, "alice", invitations), s.login(s.tested, "bob", setup{})
	alice.do(command{Do: "invite", Ref: "a", Callee: bob.user})
	bob.await(gets("remote"))
	bob.roundTrip()
	bob.never(0, sends("word"))
	bob.do(command{Do: "listen", Listen: "invitation"})
	between(alice, "a", bob, bob.shown(alice.rings("a")).Ref).accept()
}

func answeredElsewhere(s *scene) {
	alice := s.login(s.reference, "alice", invitations)
	bob := s.login(s.tested, "bob", invitations)
	tablet := s.login(s.reference, "tablet", setup{listen: "invitation", user: bob.user, device: "tablet"})
	for answer, reason := range map[string]string{"accept": "ANSWERED_ELSEWHERE", "refuse": "REJECTED_ELSEWHERE"} {
		in := alice.invite(answer, tablet)
		bob.await(event{Event: "incoming", Ref: in})
		tablet.do(command{Do: answer, Ref: in})
		bob.outcome(in, event{Outcome: "canceled", Reason: reason})
		alice.outcome(answer, event{})
	}
}

// rejects requires that a command fails with a code, either at once or as the outcome of its ref.
func (p *phone) rejects(code string, c command) {
	if result := p.try(c); result.Error == nil {
		p.outcome(c.Ref, event{Outcome: "failed", Code: code})
	} else {
		p.s.require(result.Error.Code == code, "%s: the result of %s is %v, want the error %s", p.name, c.Do, result, code)
	}
}

func invalidArguments(s *scene) {
	alice, bob := s.create(s.tested, "alice", invitations), s.login(s.reference, "bob", invitations)
	alice.rejects("NOT_LOGGED_IN", command{Do: "invite", Ref: "early", Callee: bob.user})
	alice.login()
	for i, c := range []command{
		{Callee: alice.user},
		{Callee: "bö"},
		{Callee: strings.Repeat("b", invitation.MaxUser+1)},
		{Callee: bob.user, Content: text(invitation.MaxContent + 1)},
		{Callee: bob.user, Content: "a\x00b"},
		{Callee: bob.user, ChannelID: text(invitation.MaxChannel + 1)},
		{Callee: bob.user, ExpireMs: 999},
	} {
		c.Do, c.Ref = "invite", fmt.Sprint("bad-", i)
		alice.rejects("INVALID_ARGUMENT", c)
	}
	in := bob.invite("b", alice)
	alice.fails("INVALID_ARGUMENT", command{Do: "accept", Ref: in, Response: text(invitation.MaxResponse + 1)})
	between(bob, "b", alice, in).accept()
	bob.never(0, event{Event: "incoming"})
}

// text returns a text of exactly n bytes that has far fewer characters. It has characters of each length in UTF-8,
// characters that JSON escapes, a byte order mark, and a letter that Unicode normalization would change.
func text(n int) string {
	const sample = "\uFEFF你好😀é e\u0301\"\\/\n\t\x7f\u2028<&>𝄞"
	whole := strings.Repeat(sample, n/len(sample))
	return whole + strings.Repeat("x", n-len(whole))
}

func largestTexts(s *scene) {
	longest := func(name string) string {
		id := s.user(name) + ` "\/%+@`
		return id + strings.Repeat("~", invitation.MaxUser-len(id))
	}
	alice := s.login(s.sdkOf(asCaller), "alice", setup{user: longest("alice")})
	bob := s.login(s.sdkOf(asCallee), "bob", setup{user: longest("bob"), listen: "invitation"})
	content, channel := text(invitation.MaxContent), text(invitation.MaxChannel)
	response := strings.Repeat("\x02", invitation.MaxResponse) // six times as long in JSON
	alice.do(command{Do: "invite", Ref: "a", Callee: bob.user, Content: content, ChannelID: channel})
	in := bob.same(bob.shown(alice.rings("a")), event{Peer: alice.user, Content: content, ChannelID: channel})
	bob.do(command{Do: "accept", Ref: in.Ref, Response: response})
	between(alice, "a", bob, in.Ref).outcomes(event{Outcome: "accepted", Response: response})
}

// refusalIsCut shows that a refusal is not lost because of its text.
func refusalIsCut(s *scene) {
	alice, bob := s.login(s.reference, "alice", invitations), s.login(s.tested, "bob", invitations)
	bob.do(command{Do: "refuse", Ref: alice.invite("a", bob), Response: "\x00" + strings.Repeat("😀", 3000)})
	alice.outcome("a", event{Outcome: "refused", Response: "\uFFFD" + strings.Repeat("😀", 2047)})
}

// burstOfEscapedOffers makes many offers wait for a login. In JSON, but not in protobuf, these offers together are
// larger than the node's queue for a connection.
func burstOfEscapedOffers(s *scene) {
	const offers = 8
	alice, content := s.login(s.reference, "alice", invitations), strings.Repeat("\x01", invitation.MaxContent)
	for i := range offers {
		alice.do(command{Do: "invite", Ref: fmt.Sprint(i), Callee: s.user("bob"), Content: content})
	}
	alice.awaitCount(offers, gets("answer"))
	bob := s.login(s.tested, "bob", invitations)
	for i := range offers {
		id := alice.rings(fmt.Sprint(i))
		bob.same(bob.shown(id), event{Content: content})
	}
	for i := range offers {
		alice.do(command{Do: "cancel", Ref: fmt.Sprint(i)})
	}
	bob.awaitCount(offers, event{Event: "outcome", Outcome: "canceled"})
	bob.never(0, gets("ending"))
}

// cancelBeforeConfirm has the caller cancel while the node's request to confirm an accept is in flight.
func cancelBeforeConfirm(s *scene) {
	alice, bob := s.pair(invitations)
	in := alice.invite("a", bob)
	alice.net().Hold()
	bob.do(command{Do: "accept", Ref: in})
	bob.await(sends("accept"))
	bob.roundTrip()
	alice.do(command{Do: "cancel", Ref: "a"})
	alice.net().Release()
	between(alice, "a", bob, in).outcomes(canceled)
	alice.roundTrip()
	// The Cancel has reached the node first, so only the frames show a confirm that must not be there.
	s.require(!slices.ContainsFunc(alice.log.Events(), alice.confirms), "alice has confirmed an accept after her cancel")
}

// confirms reports whether an event is a frame in which the phone confirms an accept.
func (p *phone) confirms(e event) bool {
	return matcher(sends("word"))(e) && p.clientFrame(e).GetWord().GetConfirmed() != nil
}

// cancelAfterConfirm has the caller cancel after its device has confirmed, and before it knows the outcome.
func cancelAfterConfirm(s *scene) {
	alice, bob := s.login(s.tested, "alice", invitations), s.login(s.reference, "bob", invitations)
	in := alice.invite("a", bob)
	bob.net().Hold()
	bob.do(command{Do: "accept", Ref: in})
	alice.awaitFunc(0, "the report confirmed", alice.confirms)
	alice.do(command{Do: "cancel", Ref: "a"})
	alice.roundTrip()
	alice.never(0, sends("cancel"))
	bob.net().Release()
	between(alice, "a", bob, in).outcomes(accepted)
}

func acceptAgainstCancel(s *scene) {
	const pairs, rounds = 4, 50
	s.each(pairs, func(s *scene, _ int) {
		alice, bob := s.pair(invitations)
		// The delay before the cancel follows the speed of the machine, so that each side wins about half of the races.
		delay := time.Millisecond
		for i := range rounds {
			ref := fmt.Sprint(i)
			in := alice.invite(ref, bob)
			bob.start(command{Do: "accept", Ref: in})
			s.pause(rand.N(delay))
			alice.start(command{Do: "cancel", Ref: ref})
			if alice.outcome(ref, event{}).Outcome == "accepted" {
				bob.outcome(in, accepted)
				delay = delay/2 + 1
			} else {
				between(alice, ref, bob, in).outcomes(canceled)
				delay = min(delay*2, 100*time.Millisecond)
			}
		}
	})
}

// ringGroup has the tested SDK invite two users, and returns the two invitations.
func ringGroup(s *scene, open bool) (alice *phone, members [2]line) {
	alice = s.login(s.tested, "alice", invitations)
	bob, carol := s.login(s.reference, "bob", invitations), s.login(s.reference, "carol", invitations)
	alice.do(command{Do: "inviteGroup", Ref: "g", Callees: []string{bob.user, alice.user, carol.user}, Open: open})
	for i, callee := range []*phone{bob, carol} {
		ref := "g/" + callee.user
		members[i] = between(alice, ref, callee, callee.shown(alice.rings(ref)).Ref)
	}
	return alice, members
}

// groupHasOneWinner has both members accept before the caller learns of either accept.
func groupHasOneWinner(s *scene) {
	alice, members := ringGroup(s, false)
	alice.net().Hold()
	for _, m := range members {
		m.callee.do(command{Do: "accept", Ref: m.callee.ref})
		m.callee.roundTrip()
	}
	alice.net().Release()
	winner, loser := members[0], members[1]
	if alice.outcome("g", accepted).Peer == loser.callee.user {
		winner, loser = loser, winner
	}
	winner.outcomes(accepted)
	loser.outcomes(event{Outcome: "canceled", Reason: "ANSWERED_ELSEWHERE"})
}

func openGroup(s *scene) {
	alice, members := ringGroup(s, true)
	members[0].accept()
	members[1].accept()
	alice.outcome("g", event{Outcome: "accepted", Peer: members[0].callee.user})
}

func groupCanceled(s *scene) {
	alice, members := ringGroup(s, false)
	alice.do(command{Do: "cancel", Ref: "g"})
	members[0].outcomes(canceled)
	members[1].outcomes(canceled)
	alice.outcome("g", event{Outcome: "canceled"})
}

// cross has two phones invite or call each other, each before it learns of the other phone's invitation.
func cross(alice, bob *phone, start func(callee string) command) {
	alice.net().Hold()
	bob.net().Hold()
	alice.do(start(bob.user))
	bob.do(start(alice.user))
	alice.await(sends("send"))
	bob.await(sends("send"))
	alice.net().Release()
	bob.net().Release()
}

// crossingInvitations shows that the invitation of alice goes on, because her id sorts first.
func crossingInvitations(s *scene) {
	alice, bob := s.pair(setup{listen: "invitation", joinCrossing: true})
	cross(alice, bob, func(callee string) command { return command{Do: "invite", Ref: "own", Callee: callee} })
	id := alice.outcome("own", accepted).ID
	bob.outcome("own", event{Outcome: "canceled", Reason: "ANSWERED_ELSEWHERE"})
	bob.same(bob.await(event{Event: "joined"}), event{Ref: "in:" + id, Own: "own"})
}
