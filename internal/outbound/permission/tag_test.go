package permission_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/internal/outbound/permission"
	"github.com/ringfleet/ringfleet/invitation"
)

func TestTheTagOfAnAnswer(t *testing.T) {
	const invalid = "invalid"
	for value, want := range map[string]string{`"行程 7"`: "行程 7", `""`: "", `null`: "", `7`: invalid, `["a"]`: invalid} {
		b, _ := backend(t, func(w http.ResponseWriter, _ *http.Request) {
			_, _ = fmt.Fprintf(w, `{"allow": true, "tag": %s}`, value)
		}, permission.Config{})
		d, err := b.Decide(t.Context(), invitation.Question{Caller: "alice", Callee: "bob"})
		if !invitation.ValidText(d.Tag, invitation.MaxTag) {
			d.Tag = invalid
		}
		if err != nil || !d.Allow || d.Tag != want {
			t.Errorf("%s: got %+v, %v", value, d, err)
		}
		if allow, _ := b.MayInvite(t.Context(), "alice", "bob"); allow != (want == "") {
			t.Errorf("%s: MayInvite, which cannot pass a tag on, returns %t", value, allow)
		}
	}
}

func TestAnAnswerIsCachedOnlyForTheSameTag(t *testing.T) {
	b, _ := backend(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		w.Header().Set("Cache-Control", "max-age=600")
		_, _ = fmt.Fprintf(w, `{"allow": %t}`, strings.Contains(string(body), `"tag":"open"`))
	}, permission.Config{})
	for _, tag := range []string{"open", "closed", ""} {
		d, err := b.Decide(t.Context(), invitation.Question{Caller: "alice", Callee: "bob", Tag: tag})
		if err != nil || d.Allow != (tag == "open") {
			t.Errorf("%q: got %+v, %v", tag, d, err)
		}
	}
}
