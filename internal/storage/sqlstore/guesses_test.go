package sqlstore_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/outbound/delivery"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
)

func onlyRecord(t *testing.T, s *sqlstore.Store, user invitation.User) sqlstore.Record {
	t.Helper()
	records, err := s.History(t.Context(), sqlstore.Query{User: user})
	must(t, err)
	if len(records) != 1 {
		t.Fatalf("%s has the records %+v, want one", user, records)
	}
	return records[0]
}

// The guess comes later, and from the node that has received the send.
func testGuessedOutcomes(t *testing.T, d database) {
	s := d.open(t)
	for i, c := range []struct{ did, guess invitation.Reason }{
		{invitation.CallerCanceled, invitation.AcceptNotConfirmed},
		{invitation.CallerCanceled, invitation.CallerLoggedOut},
		{invitation.CallerCanceled, invitation.CalleeBusy},
		{invitation.AnsweredElsewhere, invitation.Expired},
		{invitation.RejectedElsewhere, invitation.CallerGone},
		{invitation.CallerLoggedOut, invitation.Expired},
	} {
		user := invitation.User(fmt.Sprint("user", i))
		did, guess := ended("x", user, "bob", facts.OutcomeOf(c.did), 1), ended("x", user, "bob", facts.OutcomeOf(c.guess), 9)
		did.Reason, did.Recovered, guess.Reason = c.did, true, c.guess
		add(t, s, guess, did, guess)
		same(t, "reason after "+c.guess.String(), onlyRecord(t, s, user).Reason, c.did)
	}
}

func testGuessedCallEnds(t *testing.T, d database) {
	s := d.open(t)
	for _, why := range []invitation.CallEndReason{invitation.CallLost, invitation.CallLoggedOut, invitation.CallHungUp} {
		accepted := ended("x", invitation.User(why.String()), "bob", invitation.Accepted, 0)
		hungUp, late := callEnded(accepted, 26, false), callEnded(accepted, 51, false)
		hungUp.CallEnd.Reason, late.CallEnd.Reason = invitation.CallHungUp, why
		late.Estimated = true
		early := callEnded(accepted, 5, false)
		early.CallEnd.Reason = invitation.CallLost
		add(t, s, accepted, early, late, hungUp, late, early)
		same(t, "end after "+why.String(), *onlyRecord(t, s, accepted.Caller).Call, *hungUp.CallEnd)
	}
}

func testEstimatedCallEnds(t *testing.T, d database) {
	s := d.open(t)
	type end struct {
		talk                            int
		estimated, correction, oneSided bool
		recovered                       bool
	}
	for name, pair := range map[invitation.User][2]end{ // the first end wins
		"exact":      {{talk: 30}, {talk: 20, estimated: true, correction: true}},
		"correction": {{talk: 20, estimated: true, correction: true}, {talk: 20, estimated: true}},
		"confirmed":  {{talk: 20, estimated: true}, {talk: 1, recovered: true}},
		"longer":     {{talk: 30, estimated: true}, {talk: 20, estimated: true}},
		"alone":      {{talk: 20, estimated: true, oneSided: true}, {talk: 30, estimated: true, oneSided: true}},
	} {
		accepted := ended("x", name, "bob", invitation.Accepted, 0)
		for _, c := range []end{pair[1], pair[0], pair[1]} {
			e := callEnded(accepted, c.talk, c.oneSided)
			e.CallEnd.Reason, e.Estimated, e.Correction = invitation.CallHungUp, c.estimated, c.correction
			e.Recovered = c.recovered
			add(t, s, accepted, e)
		}
		r := onlyRecord(t, s, name)
		same(t, string(name), []any{int(r.Call.Talk.Seconds()), r.Estimated}, []any{pair[0].talk, pair[0].estimated})
	}
}

func testClaimedCalls(t *testing.T, d database) {
	s := d.open(t)
	accepted := ended("x", "mallory", "alice", invitation.Accepted, 0)
	claim := func(at int, talk time.Duration) *protocol.Event {
		e := callEnded(accepted, at, true)
		e.Recovered, e.CallEnd.Talk = true, talk
		return e
	}
	add(t, s, claim(9, time.Second)) // a hidden row would appear with the outcome
	add(t, s, accepted, claim(9, time.Hour))
	if call := onlyRecord(t, s, "alice").Call; call != nil {
		t.Fatalf("alice has the made-up call %+v", *call)
	}
	add(t, s, claim(9, 9*time.Second), claim(3600, time.Hour))
	same(t, "talk time", onlyRecord(t, s, "alice").Call.Talk, 9*time.Second)

	accepted = ended("y", "mallory", "carol", invitation.Accepted, 0)
	accepted.Recovered = true
	add(t, s, accepted, claim(9, time.Hour), claim(9, 9*time.Second))
	same(t, "talk time without the time of the send", onlyRecord(t, s, "carol").Call.Talk, 9*time.Second)
}

// testHigherRankWins gives the history random pairs of events with one id.
func testHigherRankWins(t *testing.T, d database) {
	s, random := d.open(t), rand.New(rand.NewPCG(1, 2))
	coin := func() bool { return random.IntN(2) == 0 }
	reasons := []invitation.Reason{
		invitation.CallerCanceled, invitation.AnsweredElsewhere, invitation.CallerLoggedOut, invitation.Expired,
	}
	for i := range 120 {
		user := invitation.User(fmt.Sprint("user", i))
		accepted := ended("x", user, "bob", invitation.Accepted, 0)
		var best *protocol.Event
		for _, n := range random.Perm(len(reasons))[:2] {
			e := callEnded(accepted, n+1, coin())
			switch i % 3 {
			case 0:
				e = ended("x", user, "bob", facts.OutcomeOf(reasons[n]), n)
				e.Reason, e.Recovered = reasons[n], coin()
			case 1:
				e = memberLeft(&protocol.GroupCall{ID: e.ID, Caller: user, Callee: "bob"}, user, 1, n+1, coin())
			default:
				e.CallEnd.Reason = invitation.CallEndReason(1 + random.IntN(3))
				e.Estimated = e.CallEnd.Reason == invitation.CallLost || coin()
			}
			e.Correction, e.Backing = coin(), protocol.Backing(random.IntN(4))
			e.Recovered = !e.MayBeMadeUp() && coin()
			if add(t, s, e); best == nil || delivery.Rank(e) > delivery.Rank(best) {
				best = e
			}
		}
		if best.CallEnd == nil {
			same(t, string(user), onlyRecord(t, s, user).Reason, best.Reason)
			continue
		}
		add(t, s, accepted)
		same(t, string(user), onlyRecord(t, s, user).Call.Talk, best.CallEnd.Talk)
	}
}
