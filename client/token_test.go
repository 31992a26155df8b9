package client

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gobwas/ws"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// answerLogin answers a login according to its token. The token is "good", "bob" (which belongs to another user),
// "unchecked" (which belongs to another user, but the node does not notice), or expired. The connection lasts for a
// minute.
func answerLogin(t *testing.T, p *peer, login *wire.Login) {
	if login.User != "alice" {
		t.Errorf("a login names %q", login.User)
	}
	go discard(p.conn)
	defer p.conn.Close()
	refuse := func(cause invitation.Cause) {
		p.send(protocol.Down{Ending: &protocol.Ending{End: invitation.EndUnauthorized, Refusal: cause.Refusal()}})
	}
	switch login.Token {
	case "good":
		p.welcome()
		time.Sleep(time.Minute)
	case "bob":
		refuse(invitation.TokenOtherUser)
	case "unchecked":
		payload, _ := wire.EncodeDown(nil, p.codec, wire.ServerFrame{
			Down: protocol.Down{Welcome: &protocol.Welcome{Stamp: 8}},
			Info: &wire.Info{Version: wire.ProtocolVersion, User: "bob"},
		})
		p.raw(ws.NewFrame(p.op(), true, payload))
	default:
		refuse(invitation.TokenExpired)
	}
}

// TestRefusedToken checks which rejections end the session, and after how many logins.
func TestRefusedToken(t *testing.T) {
	seven := []string{"old", "old", "old", "old", "old", "old", "old"}
	for name, c := range map[string]struct {
		tokens []string // of the logins after the first; the last one is repeated
		static bool
		logins int
		cause  invitation.Cause // of the end; "": the session goes on
	}{
		"expired once":               {tokens: []string{"old", "good"}},
		"expired seven times, twice": {tokens: append(append(append(seven, "good"), seven...), "good")},
		"expired eight times":        {tokens: []string{"old"}, logins: 9, cause: invitation.TokenExpired},
		"a static token":             {tokens: []string{"old"}, static: true, logins: 2, cause: invitation.TokenExpired},
		"another user's token":       {tokens: []string{"bob", "good"}, logins: 2, cause: invitation.TokenOtherUser},
		"a Welcome for another user": {tokens: []string{"unchecked", "good"}, logins: 2, cause: invitation.TokenOtherUser},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var logins atomic.Int32
				tokens := append([]string{"good"}, c.tokens...)
				next := func() string { return tokens[min(int(logins.Load()), len(tokens)-1)] }
				carrier := &WebSocket{Token: func(context.Context) (string, error) { return next(), nil }}
				if c.static {
					carrier.Token = StaticToken("")
				}
				pipeCarrier(carrier, func(conn net.Conn) {
					p, login := upgrade(t, conn)
					if c.static { // the token is good at first
						login.Token = next()
					}
					if again := logins.Add(1) > 1; login.Resume != again {
						t.Errorf("login %d has Resume %v", logins.Load(), login.Resume)
					}
					answerLogin(t, p, login)
				})
				carrier.PingAfter = time.Hour
				var seen events
				client, err := Dial(t.Context(), carrier, Options{User: "alice", OnEvent: seen.add})
				if err != nil {
					t.Fatal(err)
				}
				time.Sleep(10 * time.Minute)
				_ = client.Close()
				time.Sleep(time.Minute)
				var cause invitation.Cause
				for _, e := range seen.session() {
					if r, ok := errors.AsType[*invitation.Refusal](e.Err); ok && e.Kind == SessionEnded {
						cause = r.Cause
					}
				}
				if got := int(logins.Load()); cause != c.cause || cause != "" && got != c.logins ||
					cause == "" && got < len(tokens) {
					t.Errorf("after %d logins the session has ended with %q, want %q", got, cause, c.cause)
				}
			})
		})
	}
}

// TestFirstLoginIsNotRepeated: Login returns a rejection at once, although there is a function for tokens.
func TestFirstLoginIsNotRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asked := 0
		carrier := &WebSocket{Token: func(context.Context) (string, error) { asked++; return "old", nil }}
		pipeCarrier(carrier, func(conn net.Conn) {
			p, login := upgrade(t, conn)
			answerLogin(t, p, login)
		})
		if _, err := Dial(t.Context(), carrier, Options{User: "alice"}); !errors.Is(err, invitation.EndUnauthorized) ||
			asked != 1 {
			t.Errorf("%v, after %d tokens", err, asked)
		}
	})
}
