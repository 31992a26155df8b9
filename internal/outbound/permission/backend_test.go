package permission_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/outbound/permission"
	"github.com/ringfleet/ringfleet/invitation"
)

var secret = events.Secret(strings.Repeat("s", 32))

// backend returns a Backend with its server, and the number of requests.
func backend(t *testing.T, answer http.HandlerFunc, config permission.Config) (*permission.Backend, *atomic.Int32) {
	t.Helper()
	var asked atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked.Add(1)
		answer(w, r)
	}))
	t.Cleanup(server.Close)
	config.URL, config.Secrets = server.URL+"/may?key=sesame", []events.Secret{secret}
	b, err := permission.New(config)
	if err != nil {
		t.Fatal(err)
	}
	return b, &asked
}

func TestAnswers(t *testing.T) {
	for text, want := range map[string]struct {
		may    bool
		reason string // of the error
		told   string // the message that the caller receives
	}{
		`{"allow": true}`:  {may: true},
		`{"allow": false}`: {},
		`{"allow": false, "cause": "BLOCKED", "message": "bob takes no calls"}`: {
			reason: "BLOCKED", told: "bob takes no calls",
		},
		`{"allow": "yes"}`: {reason: `want {"allow": true}`},
		`{}`:               {reason: `want {"allow": true}`},
		`null`:             {reason: `want {"allow": true}`},
		``:                 {reason: `want {"allow": true}`},
		`{"allow": true, "message": "` + strings.Repeat("x", 16<<10) + `"}`: {reason: "more than 16384 bytes"},
	} {
		b, _ := backend(t, func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			if err := events.Verify([]events.Secret{secret}, r.Header, body, time.Now()); err != nil ||
				string(body) != `{"caller":"alice","callee":"bob"}` {
				t.Errorf("asked %s, %v", body, err)
			}
			_, _ = io.WriteString(w, text)
		}, permission.Config{})
		may, err := b.MayInvite(t.Context(), "alice", "bob")
		refusal, told := errors.AsType[*invitation.Refusal](err)
		if may != want.may || (err == nil) != (want.reason == "") ||
			err != nil && !strings.Contains(err.Error(), want.reason) ||
			told != (want.told != "") || told && refusal.Message != want.told {
			t.Errorf("%.80s: got %v, %v", text, may, err)
		}
	}
}

func TestLimitOfAStay(t *testing.T) {
	const invalid = -1
	for field, want := range map[string]time.Duration{
		`"max_stay_ms": 90000`: 90 * time.Second, `"max_stay_ms": null`: 0, `"max_stay_ms": 0`: invalid,
	} {
		b, _ := backend(t, func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			_, _ = fmt.Fprintf(w, `{"allow": %t, %s}`, strings.Contains(string(body), `"entering":true`), field)
		}, permission.Config{})
		q := invitation.Question{Caller: "alice", Callee: "bob", Call: new(invitation.Roster), Entering: true}
		if d, err := b.Decide(t.Context(), q); err != nil || d != (invitation.Decision{Allow: true, MaxStay: want}) {
			t.Errorf("%s: got %+v, %v", field, d, err)
		}
	}
}

func TestTimeLimits(t *testing.T) {
	const invalid = -1
	for field, want := range map[string]time.Duration{
		`"max_talk_ms": 90000`: 90 * time.Second, `"max_talk_ms": 0.2`: time.Millisecond, `"max_talk_ms": null`: 0,
		`"max_talk_ms": 1e30`: invitation.MaxTimeLimit, `"max_talk_ms": 0`: invalid, `"max_talk_ms": -5`: invalid,
		`"max_talk_ms": "90s"`: invalid,
	} {
		b, asked := backend(t, func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			w.Header().Set("Cache-Control", "max-age=600")
			_, _ = fmt.Fprintf(w, `{"allow": %t, %s}`, !strings.Contains(string(body), `"in_progress":true`), field)
		}, permission.Config{})
		q := invitation.Question{Caller: "alice", Callee: "bob"}
		for range 2 {
			if d, err := b.Decide(t.Context(), q); err != nil || !d.Allow || d.MaxTalk != want || asked.Load() != 1 {
				t.Errorf("%s: got %+v, %v after %d requests", field, d, err, asked.Load())
			}
		}
		if may, _ := b.MayInvite(t.Context(), "alice", "bob"); may != (want == 0) {
			t.Errorf("%s: MayInvite, which has no limits, returns %t", field, may)
		}
		q.InProgress = true
		if d, err := b.Decide(t.Context(), q); err != nil || d.Allow {
			t.Errorf("%s: a call in progress got %+v, %v", field, d, err)
		}
	}
}

func TestAMisspelledFieldAllowsNoCall(t *testing.T) {
	for _, name := range []string{"max_talk", "maxTalkMs", "max_tlak_ms", "max_stay", "callPlaces", "places", "mesage"} {
		for _, allow := range []bool{true, false} {
			var log strings.Builder
			b, _ := backend(t, func(w http.ResponseWriter, _ *http.Request) {
				_, _ = fmt.Fprintf(w, `{"allow": %t, %q: 60000}`, allow, name)
			}, permission.Config{Logger: slog.New(slog.NewTextHandler(&log, nil))})
			d, err := b.Decide(t.Context(), invitation.Question{Caller: "alice", Callee: "bob"})
			why, refused := errors.AsType[*invitation.Refusal](err)
			named := refused && strings.Contains(why.Message, `"`+name+`"`)
			if d.Allow || named != allow || !strings.Contains(log.String(), `\"`+name+`\"`) {
				t.Errorf("%s, allow %t: got %+v and %v, and the log %q", name, allow, d, err, log.String())
			}
		}
	}
}

// TestRealBackEnds: every 2xx status can allow a call, and a denial is honored in any form and with any status. The
// setting gateway.Config.AllowUndecided overrules errors, but never a denial.
func TestRealBackEnds(t *testing.T) {
	const yes, no, undecided = "yes", "no", "undecided"
	for _, c := range []struct {
		status     int
		body, want string
	}{
		{201, `{"allow": true}`, yes},
		{202, `{"message": {"allow": false}, "allow": true}`, yes},
		{200, `{"allow": true, "final": true}`, yes},
		{200, `{"allow": false, "final": false}`, no},
		{200, "\ufeff" + `{"Allow": true, "cause": null}`, yes},
		{201, `{"allow": false}`, no},
		{403, `{"allow": false}`, no},
		{404, `{"allow": false, "message": "no such user"}`, no},
		{500, `{"allow": false}`, no},
		{403, `Forbidden`, no},
		{403, `{"allow": true}`, no},
		{200, `{"cause": 42, "message": ["blocked"], "allow": false}`, no},
		{200, `{"allow": "false"}`, no},
		{200, `{"allow": 0}`, no},
		{200, `{"allow": null}`, no},
		{200, `{"allow": false, "allow": true}`, no},
		{200, `{"allow": false, "message": "` + strings.Repeat("x", 20<<10) + `"}`, no},
		{200, `{"allow": false}<br>Warning: undefined variable`, no},
		{200, "\ufeff" + `{"allow": false}`, no},
		{200, `false`, no},
		{200, `{"allow": true, "mess`, undecided},
		{200, `{"allow": true}{"allow": false}`, undecided},
		{204, ``, undecided},
		{401, `{"error": "bad signature"}`, undecided},
		{500, `{"allow": true}`, undecided},
	} {
		b, _ := backend(t, func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(c.status)
			_, _ = io.WriteString(w, c.body)
		}, permission.Config{})
		may, err := b.MayInvite(t.Context(), "alice", "bob")
		got := no
		if _, refused := errors.AsType[*invitation.Refusal](err); err != nil && !refused {
			got = undecided
		} else if may {
			got = yes
		}
		if got != c.want {
			t.Errorf("%d %.60q: got %s (%v), want %s", c.status, c.body, got, err, c.want)
		}
	}
}

func TestNoAnswer(t *testing.T) {
	for name, answer := range map[string]http.HandlerFunc{
		"answered 500": func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusInternalServerError)
		},
		"answered 302": func(w http.ResponseWriter, r *http.Request) {
			http.Redirect(w, r, "/elsewhere", http.StatusFound)
		},
		"EOF": func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
		"the back end did not answer in time": func(_ http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			<-r.Context().Done()
		},
	} {
		b, _ := backend(t, answer, permission.Config{})
		ctx, cancel := t.Context(), context.CancelFunc(func() {})
		if strings.Contains(name, "in time") {
			ctx, cancel = context.WithTimeout(ctx, 20*time.Millisecond)
		}
		may, err := b.MayInvite(ctx, "alice", "bob")
		cancel()
		if may || err == nil || !strings.Contains(err.Error(), name) || strings.Contains(err.Error(), "sesame") {
			t.Errorf("got %v, %v; want an error with %q", may, err, name)
		}
	}
}

// TestAnswersAreCached: an answer is cached for its max-age, up to the limit.
func TestAnswersAreCached(t *testing.T) {
	for header, want := range map[string]int32{
		"": 3, "max-age=60": 1, "private, Max-Age=\"60\"": 1, "max-age=0": 3, "max-age=60, no-store": 3, "max-age=soon": 3,
	} {
		b, asked := backend(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Cache-Control", header)
			_, _ = io.WriteString(w, `{"allow": false, "cause": "BLOCKED"}`)
		}, permission.Config{})
		for range 3 {
			if may, err := b.MayInvite(t.Context(), "alice", "bob"); may || !strings.HasPrefix(fmt.Sprint(err), "BLOCKED") {
				t.Errorf("%q: got %v, %v", header, may, err)
			}
		}
		if got := asked.Load(); got != want {
			t.Errorf("%q: asked %d times, want %d", header, got, want)
		}
	}
	b, asked := backend(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Cache-Control", "max-age=60")
		_, _ = io.WriteString(w, `{"allow": true}`)
	}, permission.Config{Remember: 4})
	ask := func(callees ...invitation.User) int32 {
		before := asked.Load()
		for _, callee := range callees {
			if may, err := b.MayInvite(t.Context(), "alice", callee); !may || err != nil {
				t.Errorf("%s: got %v, %v", callee, may, err)
			}
		}
		return asked.Load() - before
	}
	if got := ask("b", "c", "d", "e", "b", "c", "d", "e"); got != 4 {
		t.Errorf("asked %d times for four users, want 4", got)
	}
	if got := ask("f", "g", "h", "f", "g", "h"); got != 3 {
		t.Errorf("asked %d times for three more, want 3", got)
	}
	if got := ask("b"); got != 1 {
		t.Errorf("asked %d times for one that was forgotten, want 1", got)
	}
}

func TestWrongConfig(t *testing.T) {
	for reason, config := range map[string]permission.Config{
		"http:// or https://":  {URL: "back.example", Secrets: []events.Secret{secret}},
		"no user and password": {URL: "https://a:b@back.example", Secrets: []events.Secret{secret}},
		"one secret":           {URL: "https://back.example"},
		"Remember":             {URL: "https://back.example", Secrets: []events.Secret{secret}, Remember: -1},
	} {
		if _, err := permission.New(config); err == nil || !strings.Contains(err.Error(), reason) {
			t.Errorf("%+v: got %v, want an error with %q", config, err, reason)
		}
	}
}

func TestSlowUserDoesNotStarveOthers(t *testing.T) {
	for _, side := range []string{"caller", "callee"} {
		t.Run(side, func(t *testing.T) {
			b, asked := backend(t, func(w http.ResponseWriter, r *http.Request) {
				if body, _ := io.ReadAll(r.Body); strings.Contains(string(body), "slow") {
					<-r.Context().Done()
				}
				_, _ = io.WriteString(w, `{"allow": true}`)
			}, permission.Config{})
			var asking sync.WaitGroup
			defer asking.Wait()
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
			defer cancel()
			for i := range 500 {
				caller, callee := invitation.User("slow"), invitation.User(fmt.Sprint(i))
				if side == "callee" {
					caller, callee = callee, caller
				}
				asking.Go(func() { _, _ = b.MayInvite(ctx, caller, callee) })
			}
			for flooded := false; !flooded; {
				before := asked.Load()
				if may, err := b.MayInvite(ctx, "alice", "bob"); !may {
					t.Fatalf("with %d slow questions in progress: %v", asked.Load(), err)
				}
				flooded = asked.Add(-1) == before && before >= 128
			}
		})
	}
}

func TestQuestionAboutAGroupCall(t *testing.T) {
	roster := &invitation.Roster{Open: true, Members: []invitation.Member{{User: "alice"}, {User: "bob"}}}
	want := `{"caller":"alice","callee":"carol","call":{"id":"` + roster.ID.String() +
		`","open":true,"members":["alice","bob"]}}`
	b, asked := backend(t, func(w http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); string(body) != want {
			t.Errorf("asked %s", body)
		}
		w.Header().Set("Cache-Control", "max-age=60")
		_, _ = io.WriteString(w, `{"allow": true}`)
	}, permission.Config{})
	for i := range int32(2) {
		d, err := b.Decide(t.Context(), invitation.Question{Caller: "alice", Callee: "carol", Call: roster})
		if err != nil || !d.Allow || asked.Load() != i+1 {
			t.Errorf("got %+v, %v after %d requests", d, err, asked.Load())
		}
	}
}

func TestTheCacheRespectsAllFieldsButTheID(t *testing.T) {
	var last atomic.Value
	b, asked := backend(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		last.Store(string(body))
		w.Header().Set("Cache-Control", "max-age=600")
		_, _ = io.WriteString(w, `{"allow": false, "cause": "BLOCKED"}`)
	}, permission.Config{})
	first := invitation.ID{1}
	for field, q := range map[string]invitation.Question{
		`"invitation":"` + first.String(): {},
		`"purpose":"message"`:             {Purpose: invitation.PurposeMessage},
		`"caller_device":"car"`:           {Device: "car"},
		`"caller_session":"s1"`:           {Session: "s1"},
		`"channel_id":"ride"`:             {ChannelID: "ride"},
		`"video":true`:                    {Video: true},
		`"by_api":true`:                   {ByAPI: true},
	} {
		for _, q.ID = range []invitation.ID{first, {2}} {
			if d, err := b.Decide(t.Context(), q); d.Allow || err == nil {
				t.Errorf("%s: got %+v, %v", field, d, err)
			}
		}
		if n, body := asked.Swap(0), last.Load().(string); n != 1 || !strings.Contains(body, field) {
			t.Errorf("%s: asked %d times, at last with %s", field, n, body)
		}
	}
}
