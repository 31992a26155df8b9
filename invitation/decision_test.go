package invitation_test

import (
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/invitation"
)

func TestPairs(t *testing.T) {
	call := func(users ...invitation.User) *invitation.Roster {
		r := new(invitation.Roster)
		for _, user := range users {
			r.Members = append(r.Members, invitation.Member{User: user})
		}
		return r
	}
	for _, c := range []struct {
		name     string
		call     *invitation.Roster
		entering bool
		want     string
	}{
		{"a call of two", nil, false, "ba ab"},
		{"an add", call("c", "a", "d"), false, "ba ab bc cb bd db"},
		{"a roster with the callee", call("a", "b"), false, "ba ab"},
		{"the caller is still there", call("c", "a"), true, "bc cb ba ab"},
		{"the caller has left", call("c"), true, "bc cb"},
	} {
		q := invitation.Question{Caller: "a", Callee: "b", Call: c.call, Entering: c.entering}
		var pairs []string
		for user, other := range q.Pairs() {
			pairs = append(pairs, string(user+other))
		}
		if got := strings.Join(pairs, " "); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
		for range q.Pairs() {
			break // an iterator that goes on panics
		}
	}
}
