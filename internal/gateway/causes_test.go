package gateway_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// lines is a log.
type lines struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *lines) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

// next returns what was logged since the last call.
func (l *lines) next() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.text.Reset()
	return l.text.String()
}

// signed returns a token with these claims in addition to the claims of a valid token. A nil value removes a claim.
func signed(t *testing.T, claims jwt.MapClaims) string {
	t.Helper()
	all := jwt.MapClaims{
		"sub": "alice", "aud": "calls", "iss": "https://issuer.example", "exp": time.Now().Add(24 * time.Hour).Unix(),
	}
	for name, value := range claims {
		if all[name] = value; value == nil {
			delete(all, name)
		}
	}
	text, err := jwt.NewWithClaims(jwt.SigningMethodHS256, all).SignedString(secret)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// TestRefusedTokensSayWhy: the client receives the rule that its token breaks. The log names the rule as well, once,
// with the node's setting. Neither the client's error nor the log contains the token.
func TestRefusedTokensSayWhy(t *testing.T) {
	key, log := tokens(t), new(lines)
	configure := func(c *gateway.Config) {
		j, err := auth.NewJWT(auth.JWTConfig{Keys: []auth.Key{key}, Audience: "calls", Issuer: "https://issuer.example"})
		if err != nil {
			t.Fatal(err)
		}
		c.Authenticator, c.Logger = j, slog.New(slog.NewTextHandler(log, nil))
	}
	bubble(t, configure, func(w *world) {
		good := signed(t, nil)
		now := time.Now()
		for _, tt := range []struct {
			name, token string
			cause       invitation.Cause
			says, logs  string
		}{
			{"none", "", invitation.TokenMissing, "the token is missing", ""},
			{"opaque", "2YotnFZFEjr1zCsicMWpAA", invitation.TokenMalformed, "three parts", ""},
			{"with the header's word", "Bearer " + good, invitation.TokenMalformed, "HTTP header only", ""},
			{"encrypted", "a.b.c.d.e", invitation.TokenMalformed, "encrypted", ""},
			{"changed", good[:len(good)-8] + "AAAAAAAA", invitation.TokenSignature, "signature", ""},
			{"no audience", signed(t, jwt.MapClaims{"aud": nil}), invitation.TokenAudience, "has no aud", "calls"},
			{
				"another audience", signed(t, jwt.MapClaims{"aud": []string{"mail", "files"}}), invitation.TokenAudience,
				`aud is "mail files"`, "calls",
			},
			{"no issuer", signed(t, jwt.MapClaims{"iss": nil}), invitation.TokenIssuer, "has no iss", "issuer.example"},
			{
				"another issuer", signed(t, jwt.MapClaims{"iss": "https://evil.example"}), invitation.TokenIssuer, "evil.example",
				"issuer.example",
			},
			{"no exp", signed(t, jwt.MapClaims{"exp": nil}), invitation.TokenNoExpiry, "no exp", ""},
			{"exp as text", signed(t, jwt.MapClaims{"exp": "tomorrow"}), invitation.TokenMalformed, "exp is not a number", ""},
			{"expired", signed(t, jwt.MapClaims{"exp": now.Add(-time.Hour).Unix()}), invitation.TokenExpired, "has expired", ""},
			{"early", signed(t, jwt.MapClaims{"nbf": now.Add(23 * time.Hour).Unix()}), invitation.TokenNotYetValid, "nbf", ""},
			{"no user", signed(t, jwt.MapClaims{"sub": nil}), invitation.TokenSubject, "has no sub", ""},
			{
				"a long user", signed(t, jwt.MapClaims{"sub": strings.Repeat("u", 256)}), invitation.TokenSubject,
				"256 bytes: want at most 255", "",
			},
			{
				"a user with an umlaut", signed(t, jwt.MapClaims{"sub": "müller"}), invitation.TokenSubject, "want printable ASCII",
				"",
			},
			{"part of a number", signed(t, jwt.MapClaims{"sub": 4.5}), invitation.TokenSubject, "not whole", ""},
			{"another user", signed(t, jwt.MapClaims{"sub": "bob"}), invitation.TokenOtherUser, "another user", ""},
		} {
			log.next()
			for range 3 {
				c := w.connect(wire.JSON)
				c.send(loginFrame("alice", tt.token))
				said := c.checkEnd(invitation.EndUnauthorized).Refusal
				if said == nil || said.Cause != tt.cause || !strings.Contains(said.Message, tt.says) ||
					!strings.HasPrefix(said.Message, "UNAUTHORIZED: ") {
					t.Errorf("%s: the client receives %v, want %s: … %s", tt.name, said, tt.cause, tt.says)
				}
				if tt.logs != "" && said != nil && strings.Contains(said.Message, tt.logs) {
					t.Errorf("%s: the client receives the node's own settings: %v", tt.name, said)
				}
			}
			time.Sleep(10 * time.Minute) // each cause is logged once in this time
			text := log.next()
			if strings.Count(text, "\n") != 1 || !strings.Contains(text, "login refused") ||
				!strings.Contains(text, string(tt.cause)) || !strings.Contains(text, tt.logs) {
				t.Errorf("%s: the log has %s", tt.name, text)
			}
			if len(tt.token) > 50 && strings.Contains(text, tt.token[20:]) || strings.Contains(text, "alice") {
				t.Errorf("%s: the log has the token or the user: %s", tt.name, text)
			}
		}
	})
}

// TestUsersOfDirectories logs in users whose ids have the forms that identity providers use, and calls them.
func TestUsersOfDirectories(t *testing.T) {
	key := tokens(t)
	configure := func(c *gateway.Config) {
		j, err := auth.NewJWT(auth.JWTConfig{Keys: []auth.Key{key}, Audience: "calls"})
		if err != nil {
			t.Fatal(err)
		}
		c.Authenticator = j
	}
	bubble(t, configure, func(w *world) {
		for _, sub := range []any{
			"o'brien@example.com", "spiffe://example.org/ns/calls/sa/phone", `CORP\pat`, "*", strings.Repeat("f", 255), 42, -7,
			"42",
		} {
			for _, codec := range []wire.Codec{wire.Binary, wire.JSON} {
				c := w.connect(codec)
				c.send(loginFrame("", signed(t, jwt.MapClaims{"sub": sub})))
				f := c.receive()
				if f.Info == nil || f.Info.User != invitation.User(fmt.Sprint(sub)) {
					t.Fatalf("%v: got %+v", sub, f)
				}
				c.call(send(1, invitation.User("x"+fmt.Sprint(sub)[1:])))
				if a := c.answer(1); a.Error != invitation.OK {
					t.Errorf("a call to %v: %v", sub, a.Error)
				}
			}
		}
	})
}

// TestRatesSayWhose: the rejection of a login names the rate limit.
func TestRatesSayWhose(t *testing.T) {
	for cause, configure := range map[invitation.Cause]func(*gateway.Config){
		invitation.UserLoginRate: func(c *gateway.Config) { c.LoginRatePerUser = 1 },
		invitation.NodeLoginRate: func(c *gateway.Config) { c.LoginRate = 10 },
	} {
		bubble(t, configure, func(w *world) {
			for range 10 {
				w.online("alice")
			}
			c := w.connect(wire.Binary)
			c.send(loginFrame("alice", ""))
			e := c.checkEnd(invitation.EndOverloaded)
			if e.Refusal == nil || e.Refusal.Cause != cause || e.RetryAfter <= 0 {
				t.Errorf("got %+v, want %s", e, cause)
			}
		})
	}
}

// TestRefusedRequestsSayWhy: an answer with an error names the rule that the request breaks.
func TestRefusedRequestsSayWhy(t *testing.T) {
	long := strings.Repeat("x", 8_193)
	suspended := &invitation.Refusal{Cause: "BLOCKED", Message: "bob has blocked you\xff" + long}
	configure := func(c *gateway.Config) {
		c.FrameBurst = 12
		c.MayInvite = func(_ context.Context, _, callee invitation.User) (bool, error) {
			switch callee {
			case "blocked":
				return false, fmt.Errorf("look up: %w", suspended)
			case "away":
				return false, errors.New("the directory is away")
			}
			return callee != "forbidden", nil
		}
	}
	bubble(t, configure, func(w *world) {
		c := w.online("alice")
		for i, tt := range []struct {
			change func(*protocol.Call)
			code   invitation.CallError
			cause  invitation.Cause
			says   string
		}{
			{func(c *protocol.Call) { c.Callee = "bób" }, invitation.InvalidArgument, invitation.CalleeID, "printable ASCII"},
			{func(c *protocol.Call) { c.Callee = "alice" }, invitation.InvalidArgument, invitation.CalleeIsCaller, "caller"},
			{func(c *protocol.Call) { c.Content = long }, invitation.InvalidArgument, invitation.ContentText, "8,192"},
			{func(c *protocol.Call) { c.ChannelID = long }, invitation.InvalidArgument, invitation.ChannelText, "64 bytes"},
			{func(c *protocol.Call) {
				c.Timers.Expire = time.Hour
			}, invitation.InvalidArgument, invitation.TimerRange, "10 min"},
			{func(c *protocol.Call) { c.Key = "" }, invitation.InvalidArgument, invitation.SendKey, "key"},
			{func(c *protocol.Call) {
				c.Request, c.Response = protocol.Refuse, long
			}, invitation.InvalidArgument, invitation.ResponseText, "8,192"},
			{func(c *protocol.Call) { c.Callee = "forbidden" }, invitation.Forbidden, "", ""},
			{func(c *protocol.Call) { c.Callee = "blocked" }, invitation.Forbidden, "BLOCKED", "bob has blocked you"},
			{func(c *protocol.Call) {
				c.Callee = "away"
			}, invitation.Unavailable, invitation.HookUndecided, "who may invite whom"},
			{func(*protocol.Call) {}, invitation.OK, "", ""},
			{func(*protocol.Call) {}, invitation.LimitExceeded, invitation.FrameRate, "this connection"},
		} {
			call := send(uint64(i+1), "bob")
			tt.change(&call)
			c.call(call)
			a := c.answer(uint64(i + 1))
			if got := a.Refusal; a.Error != tt.code || (got == nil) != (tt.says == "") ||
				got != nil && (got.Cause != tt.cause || !strings.Contains(got.Message, tt.says)) {
				t.Errorf("request %d: got %v, %v, want %v, %s: … %s", i+1, a.Error, got, tt.code, tt.cause, tt.says)
			}
			synctest.Wait()
		}
	})
}
