package gateway_test

import (
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gobwas/ws"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

func mustURL(text string) *url.URL {
	u, err := url.Parse(text)
	if err != nil {
		panic(err)
	}
	return u
}

var codecs = []wire.Codec{wire.Binary, wire.JSON}

func TestConversation(t *testing.T) {
	for _, codec := range codecs {
		t.Run(codec.String(), func(t *testing.T) {
			bubble(t, nil, func(w *world) { exchange(w, codec) })
		})
	}
}

func TestConversationOverLoopback(t *testing.T) {
	for _, codec := range codecs {
		t.Run(codec.String(), func(t *testing.T) {
			w := loopback(t, nil)
			exchange(w, codec)
		})
	}
}

// exchange sends each kind of frame once.
func exchange(w *world, codec wire.Codec) {
	c := w.connect(codec)
	info := c.login("alice").Info
	if info.User != "alice" || info.Node != "n1" || info.Version != 1 || info.PingInterval != 25*time.Second ||
		info.IdleTimeout != time.Minute || info.MaxFrame != 128<<10 || info.Timers != invitation.DefaultTimers {
		w.t.Errorf("welcome says %+v", info)
	}
	c.call(send(1, "bob"))
	if a := c.answer(1); a.Error != invitation.OK {
		w.t.Errorf("got %+v", a)
	}
	c.send(wire.ClientFrame{Up: protocol.Up{Word: &invitation.Word{Side: invitation.Callee, Kind: invitation.WordSeen}}})
	number := uint64(42)
	c.send(wire.ClientFrame{Ping: &number})
	if pong := c.receive().Pong; pong == nil || *pong != 42 {
		w.t.Errorf("pong is %v", pong)
	}
	c.write(ws.NewPingFrame([]byte("hello")))
	if f, err := c.frame(); err != nil || f.Header.OpCode != ws.OpPong || string(f.Payload) != "hello" {
		w.t.Errorf("got %+v, %v", f, err)
	}
	w.g.Deliver(1, protocol.Down{
		Notice: &protocol.Notice{Side: invitation.Callee, Peer: "bob", Content: "hi", Remaining: time.Second},
	})
	if n := c.receive().Down.Notice; n == nil || n.Peer != "bob" || n.Content != "hi" {
		w.t.Errorf("got %+v", n)
	}
	c.send(wire.ClientFrame{Up: protocol.Up{Logout: true}})
	number++
	c.send(wire.ClientFrame{Ping: &number})
	c.receive()
	w.g.Deliver(1, protocol.Down{Ending: &protocol.Ending{End: invitation.EndLoggedOut}})
	c.checkEnd(invitation.EndLoggedOut)
	w.wantLog("attach 1 alice/phone", "say 1 send", "say 1 word SEEN", "say 1 logout", "detach 1")
}

func TestClientCloses(t *testing.T) {
	bubble(t, nil, func(w *world) {
		for _, tt := range []struct{ payload, want string }{
			{"\x03\xe8bye", "\x03\xe8"},  // 1000
			{"\x03\xe9", "\x03\xe9"},     // 1001
			{"", "\x03\xe8"},             // no code
			{"\x03\xf4", "\x03\xf4"},     // 1012 service restart
			{"\x03\xf5", "\x03\xf5"},     // 1013 try again later
			{"\x03\xf6", "\x03\xf6"},     // 1014 bad gateway
			{"\x0b\xb8", "\x0b\xb8"},     // 3000, a library's
			{"\x0f\xa0", "\x0f\xa0"},     // 4000
			{"\x13\x87", "\x13\x87"},     // 4999, an application's
			{"\x03", "\x03\xea"},         // half a code: 1002
			{"\x03\xec", "\x03\xea"},     // 1004 has no meaning
			{"\x03\xed", "\x03\xea"},     // 1005 may not be sent
			{"\x03\xf7", "\x03\xea"},     // 1015 may not be sent
			{"\x03\xf8", "\x03\xea"},     // 1016 is not defined
			{"\x0b\xb7", "\x03\xea"},     // 2999 neither
			{"\x03\xe8\xff", "\x03\xea"}, // the reason is not UTF-8
		} {
			c := w.online("alice")
			c.write(ws.NewFrame(ws.OpClose, true, []byte(tt.payload)))
			f, err := c.frame()
			if err != nil || f.Header.OpCode != ws.OpClose || string(f.Payload) != tt.want {
				t.Errorf("close %q: got %x %q, %v", tt.payload, f.Header.OpCode, f.Payload, err)
			}
			c.checkClosed()
		}
		synctest.Wait()
		log := w.backend.calls()
		if len(log) != 32 || log[31] != "detach 16" {
			t.Errorf("the backend got %q", log)
		}
	})
}

func TestConnectionLost(t *testing.T) {
	bubble(t, nil, func(w *world) {
		c := w.online("alice")
		c.nc.Close()
		synctest.Wait()
		w.wantLog("attach 1 alice/phone", "detach 1")
	})
}

func TestDeliverToUnknownConnection(t *testing.T) {
	bubble(t, nil, func(w *world) {
		w.g.Deliver(99, protocol.Down{Welcome: &protocol.Welcome{}})
		w.g.Deliver(99, protocol.Down{Ending: &protocol.Ending{End: invitation.EndShutdown}})
	})
}

// TestFramesOfAllSizes sends and receives frames with each of the three forms of header.
func TestFramesOfAllSizes(t *testing.T) {
	for name, w := range map[string]func(f func(*world)){
		"pipe":     func(f func(*world)) { bubble(t, nil, f) },
		"loopback": func(f func(*world)) { overSockets(t, nil, f) },
	} {
		w(func(w *world) {
			c := w.connect(wire.JSON)
			c.login("alice")
			for _, n := range []int{0, 1, 100, 125, 126, 127, 1000, 8192} {
				content := strings.Repeat("\x01", n) // JSON makes six bytes of each
				call := send(uint64(n+1), "bob")
				call.Content = content
				c.call(call)
				if a := c.answer(uint64(n + 1)); a.Error != invitation.OK {
					t.Errorf("%s: content of %d bytes: got %+v", name, n, a)
				}
				w.backend.mu.Lock()
				got := w.backend.ups[len(w.backend.ups)-1].Call.Content
				w.backend.mu.Unlock()
				if got != content {
					t.Errorf("%s: content of %d bytes came as %d", name, n, len(got))
				}
				w.g.Deliver(1, protocol.Down{Notice: &protocol.Notice{
					Side: invitation.Callee, Content: content, Response: content, Remaining: time.Second,
				}})
				if got := c.receive().Down.Notice; got == nil || got.Content != content || got.Response != content {
					t.Errorf("%s: notice of %d bytes came wrong", name, n)
				}
			}
		})
	}
}

func TestConfigIsChecked(t *testing.T) {
	good := gateway.Config{Authenticator: trustAll{}}
	if _, err := gateway.New(good, &backend{}); err != nil {
		t.Fatal(err)
	}
	for name, spoil := range map[string]func(*gateway.Config){
		"authenticator": func(c *gateway.Config) { c.Authenticator = nil },
		"negative":      func(c *gateway.Config) { c.LoginTimeout = -1 },
		"ping idle":     func(c *gateway.Config) { c.PingInterval = time.Minute },
		"small frames":  func(c *gateway.Config) { c.MaxFrame = 100 },
		"small queue":   func(c *gateway.Config) { c.QueueBytes = 1000 },
		"rate":          func(c *gateway.Config) { c.FrameRate = -1 },
		"timers":        func(c *gateway.Config) { c.Timers.Expire = time.Millisecond },
	} {
		c := good
		spoil(&c)
		if _, err := gateway.New(c, &backend{}); err == nil {
			t.Errorf("%s: taken", name)
		}
	}
	if _, err := gateway.New(good, nil); err == nil {
		t.Error("no backend: taken")
	}
}
