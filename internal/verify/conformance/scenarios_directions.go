package conformance

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
)

// These scenarios check the calls that a back end directs (docs/backends/orders.md).
var directionScenarios = []scenario{
	{name: "directed/address", play: addressIsAnswered, site: directed},
	{name: "directed/relay", play: relayIsDemanded, site: directed, both: true},
}

// backEndAndRelay starts the back end, and returns the settings of a node that asks it. The scenarios have no media, so
// nobody contacts the TURN server.
func (s *sites) backEndAndRelay() []string {
	backEnd := httptest.NewServer(http.HandlerFunc(direct))
	s.Cleanup(backEnd.Close)
	return []string{
		"--may-invite-url", backEnd.URL, "--may-invite-secret-file", s.path("hook-key"), "--may-invite-timeout", "10s",
		"--ice-servers", "turn:turn.invalid", "--turn-secret-file", s.path("secret"),
	}
}

// direct answers may-invite. A scene's address "support" rings its users ann and ben. A call in the channel "private"
// must use the relay.
func direct(w http.ResponseWriter, r *http.Request) {
	var question struct {
		Callee    string `json:"callee"`
		ChannelID string `json:"channel_id"`
	}
	if err := json.NewDecoder(r.Body).Decode(&question); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	answer := map[string]any{"allow": true, "relay_only": question.ChannelID == "private"}
	if scene, ok := strings.CutPrefix(question.Callee, "support"); ok {
		answer["ring"], answer["callee_name"] = []string{"ann" + scene, "ben" + scene}, "Support"
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(answer) // the scenario fails if the node does not get it
}

// usesRelay requires that iceConfiguration demands the relay, or that it does not.
func (e lineEnd) usesRelay(want bool) {
	got := e.do(command{Do: "iceConfiguration", Ref: e.ref}).RelayOnly
	e.s.require(got == want, "%s: relayOnly of %s is %t, want %t", e.name, e.ref, got, want)
}

// addressIsAnswered lets the second user of an address accept, so that the call's invitation changes twice.
func addressIsAnswered(s *scene) {
	alice := s.login(s.tested, "alice", calls)
	ann, ben := s.login(s.reference, "ann", calls), s.login(s.reference, "ben", calls)
	support := []string{s.user("support")}
	alice.do(command{Do: "call", Ref: "a", Callees: support, Content: "help", ChannelID: "private"})
	lineEnd{alice, "a"}.usesRelay(true)
	offer := event{Peer: alice.user, Content: "help"}
	atAnn := ann.same(ann.await(event{Event: "incoming"}), offer)
	atBen := ben.same(ben.await(event{Event: "incoming"}), offer)

	members := alice.do(command{Do: "members", Ref: "a"}).Members
	s.require(len(members) == 1 && members[0].User == support[0], "the members are %+v, want the address", members)
	alice.same(alice.do(command{Do: "call", Ref: "again", Callees: support}), event{Same: "a"})

	l := between(alice, "a", ben, atBen.Ref).accept()
	alice.outcome("a", event{ID: atBen.ID, Peer: ben.user, PeerName: "Support"})
	ann.outcome(atAnn.Ref, event{Outcome: "canceled", Reason: "ANSWERED_ELSEWHERE"})
	l.talk()
}

// relayIsDemanded also checks that the demand ends with its call.
func relayIsDemanded(s *scene) {
	alice, bob := s.pair(calls)
	for _, channel := range []string{"private", "public"} {
		alice.do(command{Do: "call", Ref: channel, Callees: []string{bob.user}, ChannelID: channel})
		lineEnd{alice, channel}.usesRelay(channel == "private")
		l := between(alice, channel, bob, bob.shown(alice.rings(channel)).Ref)
		l.callee.usesRelay(channel == "private")
		l.accept().talk()
	}
}
