package client

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gobwas/ws"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// tokenSource returns tokens one after the other, and an error for "".
type tokenSource struct {
	mu     sync.Mutex
	tokens []string
	asked  []time.Duration // when, since start
	start  time.Time
}

func (s *tokenSource) token(context.Context) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.asked = append(s.asked, time.Since(s.start))
	next := s.tokens[0]
	if len(s.tokens) > 1 {
		s.tokens = s.tokens[1:]
	}
	if next == "" {
		return "", errors.New("the issuer is away")
	}
	return next, nil
}

func (s *tokenSource) times() []time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.asked)
}

func (p *peer) sendTokenState(state wire.TokenState) {
	payload, err := wire.EncodeDown(nil, p.codec, wire.ServerFrame{Token: &state})
	if err != nil {
		p.t.Error("say:", err)
	}
	p.raw(ws.NewFrame(p.op(), true, payload))
}

// wantRenew reads a Renew.
func (p *peer) wantRenew(want string) {
	p.t.Helper()
	if f := p.receive(); f.Renew == nil || *f.Renew != want {
		p.t.Errorf("got %+v, want the token %q", f, want)
	}
}

// dialed connects a client to a node that is played by the function `serve`.
func dialed(t *testing.T, s *tokenSource, serve func(p *peer)) (*Client, <-chan struct{}) {
	t.Helper()
	s.start = time.Now()
	played := make(chan struct{})
	carrier := pipeCarrier(&WebSocket{Token: s.token, PingAfter: 24 * time.Hour}, func(conn net.Conn) {
		defer close(played)
		p, login := upgrade(t, conn)
		if login == nil {
			return
		}
		p.welcome()
		serve(p)
		discard(conn)
	})
	c, err := Dial(t.Context(), carrier, Options{User: "alice"})
	if err != nil {
		t.Fatal(err)
	}
	return c, played
}

// TestRenewsToken: the client sends a new token after each warning, but not after the node's answer to a renewal.
func TestRenewsToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &tokenSource{tokens: []string{"first", "second", "third"}}
		c, played := dialed(t, s, func(p *peer) {
			for _, want := range []string{"second", "third"} {
				p.sendTokenState(wire.TokenState{Remaining: time.Minute})
				p.wantRenew(want)
				p.sendTokenState(wire.TokenState{Remaining: time.Hour})
				time.Sleep(time.Second)
			}
		})
		time.Sleep(time.Minute)
		if n := len(s.times()); n != 3 {
			t.Errorf("asked for %d tokens, want 3", n)
		}
		_ = c.Close()
		<-played
	})
}

// TestRenewsAgain: renewal is retried when the source fails, and when the node cannot check the token.
func TestRenewsAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &tokenSource{tokens: []string{"first", "", "", "second"}}
		c, played := dialed(t, s, func(p *peer) {
			p.sendTokenState(wire.TokenState{Remaining: 80 * time.Second})
			p.wantRenew("second")
			p.sendTokenState(wire.TokenState{Remaining: 70 * time.Second, Refused: "not now", RetryAfter: 5 * time.Second})
			p.wantRenew("second")
			p.sendTokenState(wire.TokenState{Remaining: 70 * time.Second, Refused: "of another user"})
		})
		time.Sleep(3 * time.Minute)
		if got := s.times(); !slices.Equal(got, []time.Duration{0, 0, 10 * time.Second, 20 * time.Second, 25 * time.Second}) {
			t.Errorf("asked for tokens at %v", got)
		}
		_ = c.Close()
		<-played
	})
}

// TestRenewalEndsWithTheConnection: no token is requested after the connection is lost.
func TestRenewalEndsWithTheConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &tokenSource{tokens: []string{"first", ""}}
		c, played := dialed(t, s, func(p *peer) { p.sendTokenState(wire.TokenState{Remaining: time.Hour}) })
		synctest.Wait()
		_ = c.Close()
		<-played
		synctest.Wait()
		before := len(s.times())
		time.Sleep(time.Hour)
		if after := len(s.times()); after != before || before != 2 {
			t.Errorf("asked for %d tokens before the end and %d after it", before, after-before)
		}
	})
}

// TestTokenExpired: the client reconnects with another token.
func TestTokenExpired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &tokenSource{tokens: []string{"first", "second"}, start: time.Now()}
		logins := make(chan string, 2)
		carrier := pipeCarrier(&WebSocket{Token: s.token}, func(conn net.Conn) {
			p, login := upgrade(t, conn)
			if login == nil {
				return
			}
			logins <- login.Token
			p.welcome()
			if login.Token == "first" {
				p.send(protocol.Down{Ending: &protocol.Ending{End: invitation.EndTokenExpired}})
			}
			discard(conn)
		})
		c, err := Dial(t.Context(), carrier, Options{User: "alice"})
		if err != nil {
			t.Fatal(err)
		}
		if first, second := <-logins, <-logins; first != "first" || second != "second" {
			t.Errorf("logged in with %q, then %q", first, second)
		}
		_ = c.Close()
	})
}
