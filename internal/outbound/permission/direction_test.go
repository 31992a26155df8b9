package permission_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/internal/outbound/permission"
	"github.com/ringfleet/ringfleet/invitation"
)

func TestAnAnswerThatDirectsItsCall(t *testing.T) {
	for fields, want := range map[string]string{
		`"ring": ["ann", "ben"], "relay_only": true`: "true &{[ann ben]} { } { } true",
		`"ring": []`: "true &{[]} { } { } false",
		`"caller_name": "A", "callee_picture": "p"`:    "true <nil> {A } { p} false",
		`"callee_name": "B", "caller_picture": "q"`:    "true <nil> { q} {B } false",
		`"ring": null, "relay_only": null`:             "true <nil> { } { } false",
		`"ring": "ann"`:                                "want a list of user ids in ring",
		`"ring": [7]`:                                  "want a list of user ids in ring",
		`"relay_only": "true"`:                         "want true or false in relay_only",
		`"callee_name": {"first": "B"}, "ring": ["b"]`: "want a string in callee_name",
	} {
		b, _ := backend(t, func(w http.ResponseWriter, _ *http.Request) {
			_, _ = fmt.Fprintf(w, `{"allow": true, %s}`, fields)
		}, permission.Config{})
		d, err := b.Decide(t.Context(), invitation.Question{Caller: "alice", Callee: "support"})
		got := fmt.Sprint(d.Allow, d.Address, d.CallerProfile, d.CalleeProfile, d.RelayOnly)
		if err != nil && !d.Allow {
			got = err.Error()
		}
		if !strings.HasSuffix(got, want) {
			t.Errorf("%s: got %s, want %s", fields, got, want)
		}
	}
}

func TestMayInviteRefusesACallThatItCannotDirect(t *testing.T) {
	for _, fields := range []string{`"ring": ["ann"]`, `"caller_name": "A"`, `"relay_only": true`} {
		b, _ := backend(t, func(w http.ResponseWriter, _ *http.Request) {
			_, _ = fmt.Fprintf(w, `{"allow": true, %s}`, fields)
		}, permission.Config{})
		if allow, err := b.MayInvite(t.Context(), "alice", "bob"); allow || err == nil {
			t.Errorf("%s: got %t, %v", fields, allow, err)
		}
	}
}
