package gateway_test

import (
	"context"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// withTokens makes a gateway accept the tokens of the tests.
func withTokens(t *testing.T, more ...func(*gateway.Config)) func(*gateway.Config) {
	t.Helper()
	j, err := auth.NewJWT(auth.JWTConfig{Keys: []auth.Key{tokens(t)}})
	if err != nil {
		t.Fatal(err)
	}
	return func(c *gateway.Config) {
		c.Authenticator = j
		for _, configure := range more {
			configure(c)
		}
	}
}

func renewFrame(token string) wire.ClientFrame { return wire.ClientFrame{Renew: &token} }

// loginWith logs alice in with a token that expires after a time.
func (w *world) loginWith(expires time.Duration) *client {
	w.t.Helper()
	c := w.connect(wire.Binary)
	c.send(loginFrame("alice", token(w.t, "alice", expires)))
	if f := c.receive(); f.Down.Welcome == nil {
		w.t.Fatalf("got %+v", f.Down)
	}
	return c
}

// state reads a TokenState.
func (c *client) state() wire.TokenState {
	c.t.Helper()
	f := c.receive()
	if f.Token == nil {
		c.t.Fatalf("got %+v, want a TokenState", f)
	}
	return *f.Token
}

// TestRenewedToken keeps a connection for a day. Each token is valid for ten minutes, and the next token is sent after
// the node's warning.
func TestRenewedToken(t *testing.T) {
	bubble(t, withTokens(t), func(w *world) {
		start := time.Now()
		c := w.loginWith(10 * time.Minute)
		for time.Since(start) < 24*time.Hour {
			if s := c.state(); s.Remaining != time.Minute || s.Refused != "" {
				t.Fatalf("warned by %+v after %v", s, time.Since(start))
			}
			c.send(renewFrame(token(t, "alice", 10*time.Minute)))
			if s := c.state(); s.Remaining != 10*time.Minute+auth.DefaultLeeway || s.Refused != "" {
				t.Fatalf("answered by %+v after %v", s, time.Since(start))
			}
		}
		w.backend.echo = true
		c.call(send(1, "bob"))
		c.answer(1)
		c.state()
		c.checkEnd(invitation.EndTokenExpired) // no token follows the last one
	})
}

// TestRefusedRenewals sends invalid tokens: the client receives the reason, and the previous token stays valid.
func TestRefusedRenewals(t *testing.T) {
	bubble(t, withTokens(t), func(w *world) {
		start := time.Now()
		c := w.loginWith(time.Hour)
		for name, tt := range map[string]struct{ token, says string }{
			"of another user": {token(t, "bob", time.Hour), "another user"},
			"expired":         {token(t, "alice", -time.Hour), "expired"},
			"garbage":         {"garbage", "not a signed JSON Web Token"},
			"none":            {"", "missing"},
		} {
			time.Sleep(time.Second)
			c.send(renewFrame(tt.token))
			s := c.state()
			if !strings.Contains(s.Refused, tt.says) || s.RetryAfter != 0 || s.Remaining < 59*time.Minute {
				t.Errorf("%s: answered by %+v", name, s)
			}
		}
		c.state()
		c.checkEnd(invitation.EndTokenExpired)
		if after := time.Since(start); after != time.Hour+auth.DefaultLeeway {
			t.Errorf("ended after %v", after)
		}
	})
}

// TestShorterToken: the newer token wins, even if it expires sooner.
func TestShorterToken(t *testing.T) {
	bubble(t, withTokens(t), func(w *world) {
		start := time.Now()
		c := w.loginWith(time.Hour)
		c.send(renewFrame(token(t, "alice", 30*time.Second)))
		if s := c.state(); s.Remaining != 30*time.Second+auth.DefaultLeeway {
			t.Errorf("answered by %+v", s)
		}
		if s := c.state(); s.Remaining != 20*time.Second { // half of what was left
			t.Errorf("warned by %+v", s)
		}
		c.checkEnd(invitation.EndTokenExpired)
		if after := time.Since(start); after != 30*time.Second+auth.DefaultLeeway {
			t.Errorf("ended after %v", after)
		}
	})
}

// TestManyRenewals: the node checks one new token per second for a connection, and rejects the others.
func TestManyRenewals(t *testing.T) {
	checked := 0
	count := func(c *gateway.Config) { c.Authenticator = counting{c.Authenticator, &checked} }
	bubble(t, withTokens(t, count), func(w *world) {
		c := w.loginWith(time.Hour)
		good := renewFrame(token(t, "alice", time.Hour))
		refused := 0
		for range 100 {
			c.send(good)
			if s := c.state(); s.Refused != "" {
				refused++
				if s.RetryAfter <= 0 || s.RetryAfter > time.Second {
					t.Errorf("answered by %+v", s)
				}
			}
			time.Sleep(100 * time.Millisecond)
		}
		if checked > 1+10 || refused < 89 {
			t.Errorf("%d tokens checked in 10 s, %d refused", checked, refused)
		}
		c.checkAlive()
	})
}

// counting counts the tokens that are checked.
type counting struct {
	gateway.Authenticator
	checked *int
}

func (a counting) Authenticate(ctx context.Context, r auth.Request) (auth.Identity, error) {
	*a.checked++
	return a.Authenticator.Authenticate(ctx, r)
}

// TestRenewalDoesNotWait: the node answers the device while the authenticator is busy with its new token.
func TestRenewalDoesNotWait(t *testing.T) {
	hang := func(c *gateway.Config) { c.Authenticator = slow{c.Authenticator} }
	bubble(t, withTokens(t, hang), func(w *world) {
		c := w.loginWith(time.Hour)
		start := time.Now()
		c.send(renewFrame("slow"))
		c.call(send(1, "bob"))
		c.answer(1)
		if took := time.Since(start); took > time.Second {
			t.Errorf("the answer took %v", took)
		}
		c.send(renewFrame(token(t, "alice", time.Hour)))
		if s := c.state(); s.Refused == "" || s.RetryAfter == 0 {
			t.Errorf("while one is checked: %+v", s)
		}
		if s := c.state(); s.Refused == "" || s.RetryAfter == 0 || time.Since(start) != 10*time.Second {
			t.Errorf("not checked, after %v: %+v", time.Since(start), s)
		}
		synctest.Wait()
		c.send(renewFrame(token(t, "alice", time.Hour)))
		if s := c.state(); s.Refused != "" {
			t.Errorf("again: %+v", s)
		}
	})
}

// slow hangs on the token "slow".
type slow struct{ gateway.Authenticator }

func (a slow) Authenticate(ctx context.Context, r auth.Request) (auth.Identity, error) {
	if r.Token == "slow" {
		<-ctx.Done()
		return auth.Identity{}, ctx.Err()
	}
	return a.Authenticator.Authenticate(ctx, r)
}

func TestRenewBeforeLogin(t *testing.T) {
	bubble(t, withTokens(t), func(w *world) {
		c := w.connect(wire.JSON)
		c.send(renewFrame(token(t, "alice", time.Hour)))
		c.checkEnd(invitation.EndBadFrame)
	})
}

// TestPanicInARenewal: a panic of the authenticator ends only that connection.
func TestPanicInARenewal(t *testing.T) {
	bubble(t, withTokens(t, func(c *gateway.Config) { c.Authenticator = fragile{c.Authenticator} }), func(w *world) {
		c, other := w.loginWith(time.Hour), w.loginWith(time.Hour)
		c.send(renewFrame("panic"))
		c.checkEnd(invitation.EndInternal)
		other.checkAlive()
	})
}

type fragile struct{ gateway.Authenticator }

func (a fragile) Authenticate(ctx context.Context, r auth.Request) (auth.Identity, error) {
	if r.Token == "panic" {
		panic("a bug")
	}
	return a.Authenticator.Authenticate(ctx, r)
}

// TestLoginRateOfAUser: a rejected login says when to retry. Other users can log in.
func TestLoginRateOfAUser(t *testing.T) {
	bubble(t, func(c *gateway.Config) { c.LoginRatePerUser = 2 }, func(w *world) {
		login := func(user invitation.User) wire.ServerFrame {
			c := w.connect(wire.Binary)
			c.send(loginFrame(user, ""))
			return c.receive()
		}
		testTwoLoginsPerSecond(t, login, "alice", "bob")
	})
}

// testTwoLoginsPerSecond checks a limit of two logins per second from each origin, with a burst of twenty.
func testTwoLoginsPerSecond[T any](t *testing.T, login func(T) wire.ServerFrame, from, other T) {
	t.Helper()
	for range 20 {
		if f := login(from); f.Down.Welcome == nil {
			t.Fatalf("got %+v", f.Down)
		}
	}
	e := login(from).Down.Ending
	if e == nil || e.End != invitation.EndOverloaded || e.RetryAfter <= 0 || e.RetryAfter > 500*time.Millisecond {
		t.Fatalf("the 21st: %+v", e)
	}
	if f := login(other); f.Down.Welcome == nil {
		t.Errorf("from %v: %+v", other, f.Down)
	}
	time.Sleep(e.RetryAfter)
	if f := login(from); f.Down.Welcome == nil {
		t.Errorf("after the time to retry after: %+v", f.Down)
	}
}

// TestLoginRateOfAnAddress: an address may use a burst of ten seconds' worth of logins, and is then held to the rate.
// Other addresses can still log in.
func TestLoginRateOfAnAddress(t *testing.T) {
	configure := func(c *gateway.Config) {
		c.LoginRatePerAddress = 2
		c.ClientAddress = headerAddress
	}
	bubble(t, configure, func(w *world) {
		login := func(from string) wire.ServerFrame {
			c := w.connect(wire.Binary, "X-Test-Address", from)
			c.send(loginFrame("alice", ""))
			return c.receive()
		}
		testTwoLoginsPerSecond(t, login, "192.0.2.1", "192.0.2.2")
		for range 20 {
			login("2001:db8::1")
		}
		if f := login("2001:db8::ffff:1"); f.Down.Ending == nil {
			t.Error("an IPv6 host counts anew with each address of its /64")
		}
	})
}

// headerAddress reads the address from a header that the tests set.
func headerAddress(r *http.Request) netip.Addr {
	a, _ := netip.ParseAddr(r.Header.Get("X-Test-Address"))
	return a
}

// careless is an authenticator that accepts the token "old", although it reports that the token has expired.
type careless struct{ auth.Authenticator }

func (a careless) Authenticate(ctx context.Context, r auth.Request) (auth.Identity, error) {
	if r.Token == "old" {
		return auth.Identity{User: r.User, Expires: time.Now().Add(-time.Minute)}, nil
	}
	return a.Authenticator.Authenticate(ctx, r)
}

// TestGatewayChecksTheExpiryOfARenewal: an expired token does not replace a valid token, with any authenticator.
func TestGatewayChecksTheExpiryOfARenewal(t *testing.T) {
	bubble(t, withTokens(t, func(c *gateway.Config) { c.Authenticator = careless{c.Authenticator} }), func(w *world) {
		c := w.loginWith(time.Hour)
		time.Sleep(time.Second)
		c.send(renewFrame("old"))
		if s := c.state(); !strings.Contains(s.Refused, "expired") || s.Remaining < 59*time.Minute {
			w.t.Errorf("answered by %+v", s)
		}
	})
}

func TestARenewalWithOtherLimitsReconnects(t *testing.T) {
	var burst atomic.Int32
	burst.Store(5)
	bubble(t, withTokens(t, func(c *gateway.Config) {
		c.Limits = func(invitation.User) invitation.Limits { return invitation.Limits{SendBurst: int(burst.Load())} }
	}), func(w *world) {
		c := w.loginWith(time.Hour)
		for _, n := range []int32{5, 5, 6} {
			time.Sleep(time.Second)
			burst.Store(n)
			c.send(renewFrame(token(t, "alice", time.Hour)))
			c.state()
		}
		c.checkEnd(invitation.EndShutdown)
	})
}

// bySession takes each token as the name of a session of alice, which lasts until the year 9999.
type bySession struct{}

func (bySession) Authenticate(_ context.Context, r auth.Request) (auth.Identity, error) {
	return auth.Identity{User: "alice", Session: r.Token, Expires: time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)}, nil
}

func TestOnlyARenewalWithAnotherSessionReconnects(t *testing.T) {
	bubble(t, func(c *gateway.Config) { c.Authenticator = bySession{} }, func(w *world) {
		c := w.connect(wire.Binary)
		c.send(loginFrame("alice", "first"))
		c.receive()
		for _, session := range []string{"first", "first", "second"} {
			time.Sleep(time.Second)
			c.send(renewFrame(session))
			if s := c.state(); s.Remaining < 49*24*time.Hour { // the most that a frame can say
				t.Fatalf("answered by %+v", s)
			}
		}
		c.checkEnd(invitation.EndShutdown)
	})
}
