package e2e

import (
	"bytes"
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gobwas/ws"
	"github.com/golang-jwt/jwt/v5"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// These tests check the list in docs/operators/security.md over sockets, with a node that authenticates. Each misuse
// gets the documented code, and the node works as before.

// TestForgedLogins logs in with every kind of invalid token, and gets UNAUTHORIZED.
func TestForgedLogins(t *testing.T) {
	w := secured(t, nil)
	with := func(name string, value any) string {
		c := validClaims("alice")
		c[name] = value
		return w.signed(jwt.SigningMethodEdDSA, w.key, c)
	}
	part := strings.Split(w.token("alice"), ".")
	public, _ := w.key.Public().(ed25519.PublicKey)
	_, stranger, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	text, err := json.Marshal(validClaims("alice"))
	if err != nil {
		t.Fatal(err)
	}
	none := base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`)) + "." +
		base64.RawURLEncoding.EncodeToString(text) + "."
	for name, token := range map[string]string{
		"none":                     "",
		"garbage":                  "garbage",
		"signed by a stranger":     w.signed(jwt.SigningMethodEdDSA, stranger, validClaims("alice")),
		"expired":                  with("exp", time.Now().Add(-time.Minute).Unix()),
		"not yet valid":            with("nbf", time.Now().Add(time.Minute).Unix()),
		"for another audience":     with("aud", "mail"),
		"of another issuer":        with("iss", "them"),
		"for another user":         w.token("eve"),
		"alg none":                 none,
		"alg none, with signature": none + part[2],
		"public key as secret":     w.signed(jwt.SigningMethodHS256, []byte(public), validClaims("alice")),
		"signature of another":     part[0] + "." + strings.Split(w.token("eve"), ".")[1] + "." + part[2],
		"no signature":             part[0] + "." + part[1] + ".",
		"of 100 KB":                part[0] + "." + strings.Repeat("A", 100_000) + "." + part[2],
	} {
		w.run(name, func(*testing.T) { w.tryLogin("alice", "d", token).ends(invitation.EndUnauthorized) })
	}
	w.stillWorks()
}

// revealsNothing reports whether an answer reveals nothing about an invitation. Such an answer is an error that does
// not name the users. If the device has reported the invitation itself, the answer may also say that no node knows the
// invitation.
func revealsNothing(a *protocol.Answer) bool {
	return a.Error != invitation.OK &&
		(a.Notice == nil || a.Notice.Reason == invitation.OutcomeForgotten && a.Notice.Peer == "")
}

// shortGrace limits to a second how long a node looks for the sender of an invitation that only a device has reported.
func shortGrace(c *ringfleet.Config) { c.Timers.Grace = time.Second }

// TestOthersInvitation: eve knows the id of an invitation from alice to bob, and sends every request and report for it.
// The answers are as if it did not exist, her reports have no effect, and the call continues.
func TestOthersInvitation(t *testing.T) {
	w := secured(t, shortGrace)
	alice, bob, eve := w.online("alice", "d"), w.online("bob", "d"), w.online("eve", "d")
	id := ringBob(alice, bob)
	for _, request := range []protocol.Request{
		protocol.Cancel, protocol.Accept, protocol.Refuse, protocol.Query,
	} {
		if answer := eve.request(protocol.Call{Request: request, ID: id}); !revealsNothing(answer) {
			t.Errorf("%s is answered with %+v", request, answer)
		}
	}
	for _, word := range []invitation.Word{
		{ID: id, Side: invitation.Callee, Kind: invitation.WordSeen},
		{ID: id, Side: invitation.Caller, Kind: invitation.WordConfirmed, Named: "d"},
		{ID: id, Side: invitation.Caller, Kind: invitation.WordDone, Local: invitation.LocalCanceled},
		{ID: id, Side: invitation.Callee, Kind: invitation.WordDone, Remote: invitation.RemoteRefused},
		{ID: id, Side: invitation.Callee, Kind: invitation.WordDone, Remote: invitation.RemoteAccepted},
	} {
		eve.word(word)
	}
	if answer := eve.request(protocol.Call{Request: protocol.Query, ID: id}); !revealsNothing(answer) {
		t.Errorf("after her words eve is answered with %+v", answer)
	}
	// The callee may not cancel, and the caller may not accept.
	if answer := bob.request(protocol.Call{Request: protocol.Cancel, ID: id}); answer.Error == invitation.OK {
		t.Error("the callee canceled")
	}
	if answer := alice.request(protocol.Call{Request: protocol.Accept, ID: id}); answer.Error == invitation.OK {
		t.Error("the caller accepted")
	}
	bob.startRequest(protocol.Call{Request: protocol.Accept, ID: id, Response: "yes"})
	n := alice.notice(func(n *protocol.Notice) bool { return n.ID == id && n.Confirm != "" })
	if n.Confirm != "d" || n.Response != "yes" {
		t.Errorf("alice gets %+v", n)
	}
	alice.word(invitation.Word{ID: id, Side: invitation.Caller, Kind: invitation.WordConfirmed, Named: "d"})
	bob.notice(func(n *protocol.Notice) bool { return n.Remote == invitation.RemoteAccepted })
	w.stillWorks()
}

// TestInventedResume: a resuming login has reports on invitations that do not exist, or that belong to other users.
// Nobody else learns of them, and none is created.
func TestInventedResume(t *testing.T) {
	w := secured(t, shortGrace)
	alice, bob := w.online("alice", "d"), w.online("bob", "d")
	rings := ringBob(alice, bob)
	invented := invitation.NewID("alice", "d", "never sent")
	var words []invitation.Word
	for _, id := range []invitation.ID{rings, invented, invitation.NewID("bob", "d", "never sent")} {
		words = append(words,
			invitation.Word{
				ID: id, Side: invitation.Callee, Kind: invitation.WordAccepting, Response: "mine", Remaining: time.Minute,
			},
			invitation.Word{ID: id, Side: invitation.Callee, Kind: invitation.WordDone, Remote: invitation.RemoteAccepted},
			invitation.Word{ID: id, Side: invitation.Caller, Kind: invitation.WordSent, Remaining: time.Minute},
			invitation.Word{ID: id, Side: invitation.Caller, Kind: invitation.WordConfirmed, Named: "d"},
			invitation.Word{ID: id, Side: invitation.Caller, Kind: invitation.WordDone, Local: invitation.LocalAcceptedByRemote})
	}
	for _, stamp := range []uint64{0, 1, 1 << 63} {
		eve := w.connect(wire.Binary)
		eve.login(invitation.Login{User: "eve", Device: "d", Resume: true, Stamp: stamp, Words: words})
		for _, id := range []invitation.ID{rings, invented} {
			if answer := eve.request(protocol.Call{Request: protocol.Query, ID: id}); !revealsNothing(answer) {
				t.Errorf("stamp %d: a query of %v is answered with %+v", stamp, id, answer)
			}
		}
		// A send that claims that bob's device was confirmed is a new invitation, which rings as usual.
		answer := eve.request(protocol.Call{
			Request: protocol.Send, Key: fmt.Sprint("claimed", stamp), Callee: "carol",
			Resumed: &protocol.Resumed{Local: invitation.LocalReceivedByRemote, Remaining: time.Minute, Confirmed: "d"},
		})
		if answer.Notice != nil && answer.Notice.Local == invitation.LocalAcceptedByRemote {
			t.Errorf("a claimed Send is answered with %+v", answer.Notice)
		}
		eve.conn.Close()
	}
	// The next view that alice and bob receive is about their own call.
	bob.startRequest(protocol.Call{Request: protocol.Refuse, ID: rings, Response: "no"})
	n := alice.notice(func(*protocol.Notice) bool { return true })
	if n.ID != rings || n.Local != invitation.LocalRefusedByRemote || n.Response != "no" {
		t.Errorf("alice gets %+v", n)
	}
	told := bob.until("a view", func(f wire.ServerFrame) bool {
		return f.Down.Notice != nil || f.Down.Answer != nil && f.Down.Answer.Notice != nil
	}).Down
	if n := told.Notice; n != nil && n.ID != rings || told.Answer != nil && told.Answer.Notice.ID != rings {
		t.Errorf("bob gets %+v", told)
	}
	w.stillWorks()
}

// TestFloods exceeds each limit of a client.
func TestFloods(t *testing.T) {
	w := secured(t, func(c *ringfleet.Config) {
		testnode.Tune(c, func(g *gateway.Config) { g.FrameRate, g.FrameBurst = 50, 50 })
		c.MaxConnectionsPerAddress, c.LoginRatePerAddress = 20, 3
		c.UserLimits.SendRate, c.UserLimits.SendBurst, c.UserLimits.MaxOutgoing, c.MaxDevices = 1, 10, 5, 3
	})
	// The limit of live invitations: five ring, and the next gets LIMIT_EXCEEDED.
	eve := w.online("eve", "d")
	limited := 0
	for range 20 {
		if eve.request(eve.invite("bob")).Error == invitation.LimitExceeded {
			limited++
		}
	}
	if limited < 10 {
		t.Errorf("of 20 sends %d are answered with LIMIT_EXCEEDED", limited)
	}
	// Frames: RATE_EXCEEDED.
	for range 500 {
		eve.frame(ws.NewPingFrame(nil))
	}
	eve.ends(invitation.EndRateExceeded)
	// The limit of a user's devices causes TOO_MANY_DEVICES.
	var ends []invitation.End
	for i := range 5 {
		d := w.tryLogin("mallory", invitation.Device(fmt.Sprint("d", i)), w.token("mallory"))
		f := d.next()
		if f.Down.Welcome != nil { // it may take a moment to find out
			d.startRequest(protocol.Call{Request: protocol.Query})
			f = d.next()
		}
		if f.Down.Ending != nil {
			ends = append(ends, f.Down.Ending.End)
		}
	}
	if len(ends) != 2 || ends[0] != invitation.EndTooMany {
		t.Errorf("five devices of a user: %v", ends)
	}
	w.floodAddress()
}

// TestSendFlood exceeds the send rate, and no other limit.
func TestSendFlood(t *testing.T) {
	w := secured(t, func(c *ringfleet.Config) { c.UserLimits.SendRate, c.UserLimits.SendBurst = 0.001, 3 })
	eve := w.online("eve", "d")
	for i := range 6 {
		answer := eve.request(eve.invite(invitation.User(fmt.Sprint("u", i))))
		if limited := answer.Refusal != nil && answer.Refusal.Cause == invitation.SendRate; limited != (i >= 3) {
			t.Errorf("send %d is answered with %v %v", i+1, answer.Error, answer.Refusal)
		}
	}
}

// floodAddress exceeds the limits for logins and connections of one address.
func (w *securedWorld) floodAddress() {
	w.t.Helper()
	ends := map[invitation.End]int{}
	for range 40 {
		d := w.tryLogin("trent", "d", w.token("trent"))
		if f := d.next(); f.Down.Ending != nil {
			ends[f.Down.Ending.End]++
		}
		d.conn.Close()
	}
	if ends[invitation.EndOverloaded] == 0 || len(ends) != 1 {
		w.t.Errorf("40 logins at once of an address end with %v", ends)
	}
	refused := map[ws.StatusError]int{} // 0 counts the upgrades that succeed
	for range 40 {
		var status ws.StatusError
		if _, _, err := w.tryUpgrade(wire.Binary, nil); !errors.As(err, &status) {
			w.must(err)
		}
		refused[status]++
	}
	if refused[http.StatusTooManyRequests] == 0 || refused[0] == 0 {
		w.t.Errorf("40 connections of an address are answered with %v", refused)
	}
}

// TestStranger: eve calls bob as often as the default limits allow, and alice still reaches him.
func TestStranger(t *testing.T) {
	w := secured(t, func(c *ringfleet.Config) { c.UserLimits.SendRate, c.UserLimits.SendBurst = 1_000, 1_000 })
	alice, bob, eve := w.online("alice", "d"), w.online("bob", "d"), w.online("eve", "d")
	refused := 0
	for range 64 {
		if eve.request(eve.invite("bob")).Error == invitation.LimitExceeded {
			refused++
		}
	}
	if refused != 64-8 {
		t.Errorf("of 64 sends to one user %d are answered with LIMIT_EXCEEDED", refused)
	}
	ringBob(alice, bob)
	w.stillWorks()
}

// TestSlowLoris keeps connections open that never complete a handshake or login.
func TestSlowLoris(t *testing.T) {
	w := secured(t, func(c *ringfleet.Config) {
		c.LoginTimeout, c.PingInterval, c.IdleTimeout = time.Second, time.Second, 2*time.Second
	})
	halfHeader := w.sendText("GET /v1/connect HTTP/1.1\r\nHost: node\r\nX-A: ")
	silent := w.connect(wire.Binary)
	halfFrame := w.online("alice", "d")
	halfFrame.noPong.Store(true)                                   // a pong would continue the frame
	halfFrame.bytes([]byte{0x82, 0xfe, 0x10, 0x00, 1, 2, 3, 4, 5}) // the first bytes of a frame with 4,096
	began := time.Now()
	silent.ends(invitation.EndLoginTimeout)
	halfFrame.ends(invitation.EndIdle)
	if answer, err := io.ReadAll(halfHeader); err != nil || time.Since(began) > 4*gateway.HeaderTimeout {
		t.Errorf("half a header: %q, %v, after %v", answer, err, time.Since(began))
	}
	w.stillWorks()
}

// TestBombs sends small inputs that would expand to large ones, and large inputs.
func TestBombs(t *testing.T) {
	w := secured(t, nil)
	request := w.sendText(fmt.Sprintf(
		"GET %s HTTP/1.1\r\nHost: node\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"+
			"Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Protocol: %s\r\n"+
			"Sec-WebSocket-Extensions: permessage-deflate; client_max_window_bits\r\n\r\n",
		gateway.Path, wire.SubprotocolBinary))
	answer := make([]byte, 4096)
	n, err := request.Read(answer)
	if err != nil || !bytes.HasPrefix(answer, []byte("HTTP/1.1 101")) ||
		bytes.Contains(bytes.ToLower(answer[:n]), []byte("extensions")) {
		t.Errorf("an offer to compress is answered with %q, %v", answer[:n], err)
	}
	// This is field 1 of a ClientFrame with 10,000 bytes: 5,000 empty words (field 8).
	manyWords := append([]byte{0x0a, 0x90, 0x4e}, bytes.Repeat([]byte{0x42, 0x00}, 5_000)...)
	part := func(op ws.OpCode) []byte { return compile(ws.NewFrame(op, false, make([]byte, 60<<10))) }
	for name, tt := range map[string]struct {
		bytes []byte
		want  invitation.End
	}{
		"a compressed frame nobody agreed on": {[]byte{0xc2, 0x80, 0, 0, 0, 0}, invitation.EndBadFrame},
		"a frame of 4 GB": {
			[]byte{0x82, 0xff, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0}, invitation.EndFrameTooLarge,
		},
		"a frame of 8 EB": {
			[]byte{0x82, 0xff, 0x7f, 255, 255, 255, 255, 255, 255, 255, 0, 0, 0, 0}, invitation.EndFrameTooLarge,
		},
		"many words in a login": {compile(ws.NewBinaryFrame(manyWords)), invitation.EndBadFrame},
		"parts that add up": {
			slices.Concat(part(ws.OpBinary), part(ws.OpContinuation), part(ws.OpContinuation)), invitation.EndFrameTooLarge,
		},
	} {
		w.run(name, func(*testing.T) {
			d := w.connect(wire.Binary)
			d.bytes(tt.bytes)
			d.ends(tt.want)
		})
	}
	large := w.sendText("GET " + gateway.Path + " HTTP/1.1\r\nHost: node\r\nX-A: " +
		strings.Repeat("a", 100_000) + "\r\n\r\n")
	n, err = large.Read(answer)
	if err != nil || !bytes.HasPrefix(answer, []byte("HTTP/1.1 431")) {
		t.Errorf("a header of 100 KB is answered with %q, %v", answer[:n], err)
	}
	w.stillWorks()
}
