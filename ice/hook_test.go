package ice

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/invitation"
)

// backEnd issues credentials for 400 s, whose password is the number of the request. It takes 3 s for users whose id
// begins with "slow".
type backEnd struct {
	*Servers
	t        *testing.T
	down     atomic.Bool
	requests atomic.Int64
	log      strings.Builder
	more     string // further fields of the answer, each with its comma
}

var hookSecrets = []events.Secret{make([]byte, 32)}

func (b *backEnd) RoundTrip(r *http.Request) (*http.Response, error) {
	number := b.requests.Add(1)
	body, _ := io.ReadAll(r.Body)
	var question map[string]string
	err := errors.Join(events.Verify(hookSecrets, r.Header, body, time.Now()), json.Unmarshal(body, &question))
	if err != nil || b.down.Load() {
		return nil, errors.New("connection refused")
	}
	if strings.HasPrefix(question["user"], "slow") {
		time.Sleep(3 * time.Second)
	}
	text := fmt.Sprintf(`{%s"ttl": 400, "iceServers": {"urls": "turn:b", "username": %q, "credential": "%d"}}`,
		b.more, question["user"], number)
	return &http.Response{StatusCode: http.StatusCreated, Body: io.NopCloser(strings.NewReader(text))}, nil
}

func withBackEnd(t *testing.T, relayOnly bool, f func(*backEnd)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		b := &backEnd{t: t}
		hook, err := NewHook(HookConfig{
			URL: "http://backend.invalid/?key=SECRET", Secrets: hookSecrets, Client: &http.Client{Transport: b},
			Logger: slog.New(slog.NewTextHandler(&b.log, nil)),
		})
		if err == nil {
			b.Servers, err = New(Config{URLs: []string{"stun:a"}, Hook: hook, RelayOnly: relayOnly})
		}
		if err != nil {
			t.Fatal(err)
		}
		f(b)
		time.Sleep(requestTimeout)
	})
}

// want checks the last server that a user gets, the TTL, and how long the query takes.
func (b *backEnd) want(user invitation.User, want string) {
	b.t.Helper()
	began := time.Now()
	c, err := b.Fetch(b.t.Context(), user)
	got := fmt.Sprint(err)
	if err == nil {
		got = fmt.Sprintf("%v for %v after %v", c.Servers[len(c.Servers)-1], c.TTL, time.Since(began))
	}
	if got != want {
		b.t.Errorf("%s got %s, want %s", user, got, want)
	}
}

// flood sends queries at the same time, and returns how many of them wait.
func (b *backEnd) flood(queries int, user func(int) string) int64 {
	var waiting atomic.Int64
	for i := range queries {
		waiting.Add(1)
		go func() {
			defer waiting.Add(-1)
			_, _ = b.Fetch(b.t.Context(), invitation.User(user(i)))
		}()
	}
	synctest.Wait()
	return waiting.Load()
}

func TestHookIsCachedForEachUser(t *testing.T) {
	withBackEnd(t, false, func(b *backEnd) {
		b.want("alice", "{[turn:b] alice 1} for 6m40s after 0s")
		b.want("bob", "{[turn:b] bob 2} for 6m40s after 0s")
		time.Sleep(99 * time.Second)
		b.want("alice", "{[turn:b] alice 1} for 5m1s after 0s")
		time.Sleep(time.Second)
		b.want("alice", "{[turn:b] alice 3} for 6m40s after 0s")
	})
}

func TestHookThatIsDown(t *testing.T) {
	withBackEnd(t, false, func(b *backEnd) {
		b.want("alice", "{[turn:b] alice 1} for 6m40s after 0s")
		b.down.Store(true)
		time.Sleep(390 * time.Second)
		b.want("alice", "{[turn:b] alice 1} for 10s after 0s")
		time.Sleep(10 * time.Second)
		for range 100 {
			b.want("alice", "{[stun:a]  } for 1s after 0s")
		}
		b.down.Store(false)
		time.Sleep(retryPause)
		b.want("alice", "{[turn:b] alice 4} for 6m40s after 0s")
		if log := b.log.String(); !strings.Contains(log, "connection refused") || strings.Contains(log, "SECRET") {
			t.Errorf("the log is %s", log)
		}
	})
}

func TestSlowHookServesTheNextQuery(t *testing.T) {
	withBackEnd(t, false, func(b *backEnd) {
		b.want("slow", "{[stun:a]  } for 1s after 1s")
		b.want("slow", "{[stun:a]  } for 1s after 0s")
		time.Sleep(3 * time.Second)
		b.want("slow", "{[turn:b] slow 1} for 6m36s after 0s")
	})
}

func TestRelayOnlyHasNoFallbackToADirectPath(t *testing.T) {
	withBackEnd(t, true, func(b *backEnd) {
		b.want("slow", ErrNoTURN.Error())
		b.want("alice", "{[turn:b] alice 2} for 6m40s after 0s")
	})
}

func TestHookIsBoundedAndFair(t *testing.T) {
	withBackEnd(t, false, func(b *backEnd) {
		if n := b.flood(1000, func(int) string { return "slow" }); n != maxWaiters {
			t.Errorf("%d queries of one user wait", n)
		}
		b.want("alice", "{[turn:b] alice 2} for 6m40s after 0s")
		if n := b.flood(maxRequests+10, func(i int) string { return fmt.Sprint("slow", i) }); n != maxRequests-1 {
			t.Errorf("%d further users wait", n)
		}
	})
	var c cache
	for i := range 2 * maxAnswers {
		c.renew(invitation.User(fmt.Sprint("user", i)), func() (answer, error) { return answer{}, nil })
	}
	if n := len(c.younger) + len(c.older); n > maxAnswers {
		t.Errorf("the cache has %d answers", n)
	}
}

func TestUnknownFieldsOfAnAnswerAreLogged(t *testing.T) {
	withBackEnd(t, false, func(b *backEnd) {
		b.more = `"account_sid": "", "date_created": "", "date_updated": "", "username": "", "password": "", ` // Twilio's
		b.want("alice", "{[turn:b] alice 1} for 6m40s after 0s")
		if b.log.Len() > 0 {
			b.t.Errorf("the log is %s", &b.log)
		}
		b.more = `"lifetime": "SECRET", `
		b.want("bob", "{[turn:b] bob 2} for 6m40s after 0s")
		if log := b.log.String(); !strings.Contains(log, "lifetime") || strings.Contains(log, "SECRET") {
			b.t.Errorf("the log is %s", log)
		}
	})
}
