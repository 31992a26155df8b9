package gateway_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gobwas/ws"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestFrameRate: the limit is 10 frames at once and 5 a second. Above it, requests are rejected with the time to wait.
// After 10 more frames the connection is closed.
func TestFrameRate(t *testing.T) {
	configure := func(c *gateway.Config) { c.FrameRate, c.FrameBurst = 5, 10 }
	bubble(t, configure, func(w *world) {
		c := w.online("alice")
		time.Sleep(20 * time.Second) // a silent client saves up at most one burst
		for range 10 {
			c.call(send(1, "bob"))
			if a := c.answer(1); a.Error != invitation.OK {
				t.Fatalf("in the burst: got %s", a.Error)
			}
		}
		c.call(send(1, "bob"))
		a := c.answer(1)
		if a.Error != invitation.LimitExceeded || a.RetryAfter != 200*time.Millisecond {
			t.Fatalf("over the burst: got %s, retry after %v", a.Error, a.RetryAfter)
		}
		time.Sleep(2 * a.RetryAfter) // the rejected frame counted too
		c.call(send(1, "bob"))
		if a := c.answer(1); a.Error != invitation.OK {
			t.Fatalf("after waiting: got %s", a.Error)
		}
		for range 10 {
			c.call(send(1, "bob"))
			if a := c.answer(1); a.Error != invitation.LimitExceeded {
				t.Fatalf("over the burst: got %s", a.Error)
			}
		}
		c.call(send(1, "bob"))
		c.checkEnd(invitation.EndRateExceeded)
	})
}

// TestReportsAreNotRefused: the backend receives a device's report even over the rate limit, because a lost report
// costs more.
func TestReportsAreNotRefused(t *testing.T) {
	bubble(t, func(c *gateway.Config) { c.FrameRate, c.FrameBurst = 5, 1 }, func(w *world) {
		c := w.online("alice")
		time.Sleep(time.Second)
		for range 2 {
			c.send(wire.ClientFrame{
				Up: protocol.Up{Word: &invitation.Word{Side: invitation.Callee, Kind: invitation.WordSeen}},
			})
		}
		synctest.Wait()
		w.wantLog("attach 1 alice/phone", "say 1 word SEEN", "say 1 word SEEN")
	})
}

// TestFloodOfControlFrames: control frames and empty fragments count toward the rate limit like any other frame.
func TestFloodOfControlFrames(t *testing.T) {
	for _, f := range []ws.Frame{ws.NewPingFrame(nil), ws.NewPongFrame(nil), ws.NewFrame(ws.OpContinuation, false, nil)} {
		bubble(t, func(c *gateway.Config) { c.FrameBurst = 200 }, func(w *world) {
			c := w.online("alice")
			done := c.drain()
			if f.Header.OpCode == ws.OpContinuation {
				c.write(ws.NewFrame(ws.OpBinary, false, nil))
			}
			start := time.Now()
			for range 400 {
				c.write(f)
			}
			<-done
			checkElapsed(t, start, 5*time.Second) // the client does not answer the close frame
			w.wantLog("attach 1 alice/phone", "detach 1")
		})
	}
}

func TestLoginRate(t *testing.T) {
	bubble(t, func(c *gateway.Config) { c.LoginRate = 10 }, func(w *world) {
		for range 10 {
			w.online("alice")
		}
		c := w.connect(wire.Binary)
		c.send(loginFrame("alice", ""))
		if e := c.checkEnd(invitation.EndOverloaded); e.RetryAfter != 100*time.Millisecond {
			t.Errorf("retry after %v", e.RetryAfter)
		}
		time.Sleep(100 * time.Millisecond)
		w.online("alice")
	})
}

// refused requests an upgrade, and checks that it is rejected.
func (w *world) refused(status int, header ...string) string {
	w.t.Helper()
	client := http.Client{Transport: &http.Transport{
		DialContext: w.dialContext, DisableKeepAlives: true,
	}}
	r, err := http.NewRequest(http.MethodGet, "http://node"+gateway.Path, http.NoBody)
	if err != nil {
		w.t.Fatal(err)
	}
	for name, value := range map[string]string{
		"Upgrade": "websocket", "Connection": "Upgrade", "Sec-WebSocket-Version": "13",
		"Sec-WebSocket-Key": "dGhlIHNhbXBsZSBub25jZQ==", "Sec-WebSocket-Protocol": wire.SubprotocolJSON,
	} {
		r.Header.Set(name, value)
	}
	for i := 0; i < len(header); i += 2 {
		if r.Header.Set(header[i], header[i+1]); header[i+1] == "" {
			r.Header.Del(header[i])
		}
		if header[i] == "method" {
			r.Method = header[i+1]
		}
	}
	response, err := client.Do(r)
	if err != nil {
		w.t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		w.t.Fatal(err)
	}
	if response.StatusCode != status {
		w.t.Fatalf("got %s: %s; want %d", response.Status, text, status)
	}
	retry := status == http.StatusServiceUnavailable || status == http.StatusTooManyRequests
	if (response.Header.Get("Retry-After") != "") != retry {
		w.t.Errorf("%d: Retry-After is %q", status, response.Header.Get("Retry-After"))
	}
	return string(text)
}

func TestRequestsThatAreNotUpgraded(t *testing.T) {
	bubble(t, nil, func(w *world) {
		if text := w.refused(http.StatusUpgradeRequired, "Upgrade", ""); !strings.Contains(text, "wscat") {
			t.Errorf("the text helps nobody: %q", text)
		}
		w.refused(http.StatusMethodNotAllowed, "method", http.MethodPost)
		if text := w.refused(http.StatusBadRequest, "Sec-WebSocket-Protocol", "chat"); !strings.Contains(text,
			"ringfleet.v1.json") {
			t.Errorf("the text helps nobody: %q", text)
		}
		w.refused(http.StatusForbidden, "Origin", "https://evil.example", "Sec-WebSocket-Protocol", wire.SubprotocolBinary)
		w.refused(http.StatusForbidden, "Origin", "null", "Sec-WebSocket-Protocol", wire.SubprotocolBinary)
		w.refused(http.StatusUpgradeRequired, "Sec-WebSocket-Version", "8")
		w.refused(http.StatusBadRequest, "Sec-WebSocket-Key", "short")
		w.connect(wire.Binary, "Origin", "http://node").login("alice")
	})
	bubble(t, func(c *gateway.Config) { c.Origins = []string{"https://app.example"} }, func(w *world) {
		w.refused(http.StatusForbidden, "Origin", "https://evil.example", "Sec-WebSocket-Protocol", wire.SubprotocolBinary)
		w.connect(wire.Binary, "Origin", "https://app.example").login("alice")
	})
	bubble(t, func(c *gateway.Config) { c.Origins = []string{"*"} }, func(w *world) {
		w.connect(wire.Binary, "Origin", "https://any.example").login("alice")
	})
}

// TestConnectionsAreBounded: the number of connections is limited, and a connection that ends makes room for another.
func TestConnectionsAreBounded(t *testing.T) {
	bubble(t, func(c *gateway.Config) { c.MaxConnections = 3 }, func(w *world) {
		first := w.online("alice")
		w.online("bob")
		w.online("carol")
		w.refused(http.StatusServiceUnavailable)
		first.nc.Close()
		synctest.Wait()
		w.online("alice")
		w.refused(http.StatusServiceUnavailable)
	})
}

// TestPendingConnectionsAreBounded: connections that do not log in cannot use up MaxConnections.
func TestPendingConnectionsAreBounded(t *testing.T) {
	bubble(t, func(c *gateway.Config) { c.MaxPending = 2 }, func(w *world) {
		abandoned := w.connect(wire.Binary)
		other := w.connect(wire.Binary)
		w.refused(http.StatusServiceUnavailable)
		other.login("alice")
		synctest.Wait() // the client may see the end before the slot is free
		third := w.connect(wire.Binary)
		w.refused(http.StatusServiceUnavailable)
		third.nc.Close()
		abandoned.checkEnd(invitation.EndLoginTimeout)
		synctest.Wait()
		w.online("bob")
		w.online("carol")
	})
}

func TestConnectionsPerAddress(t *testing.T) {
	address := func(r *http.Request) netip.Addr { a, _ := netip.ParseAddr(r.Header.Get("From")); return a }
	bubble(t, func(c *gateway.Config) { c.MaxPerAddress, c.ClientAddress = 2, address }, func(w *world) {
		first := w.connect(wire.Binary, "From", "192.0.2.1")
		w.connect(wire.Binary, "From", "::ffff:192.0.2.1")
		w.refused(http.StatusTooManyRequests, "From", "192.0.2.1")
		w.connect(wire.Binary, "From", "192.0.2.2")
		w.connect(wire.Binary, "From", "2001:db8::1")
		w.connect(wire.Binary, "From", "2001:db8::ffff:1")
		w.refused(http.StatusTooManyRequests, "From", "2001:db8:0:0:1::")
		w.connect(wire.Binary, "From", "2001:db8:0:1::")
		first.nc.Close()
		synctest.Wait()
		w.connect(wire.Binary, "From", "192.0.2.1")
		w.refused(http.StatusTooManyRequests, "From", "192.0.2.1")
	})
}

func TestMayInvite(t *testing.T) {
	configure := func(c *gateway.Config) {
		c.MayInvite = func(ctx context.Context, caller, callee invitation.User) (bool, error) {
			switch callee {
			case "never":
				return false, nil
			case "error":
				return true, errors.New("the directory is away")
			case "slow":
				<-ctx.Done()
				return false, ctx.Err()
			}
			return caller == "alice", nil
		}
	}
	bubble(t, configure, func(w *world) {
		c := w.online("alice")
		start := time.Now()
		for i, callee := range []invitation.User{"bob", "never", "error", "slow", "a\tb"} {
			c.call(send(uint64(i+1), callee))
		}
		synctest.Wait()
		c.call(protocol.Call{Request: protocol.Query, RequestID: 9})
		answers := map[uint64]*protocol.Answer{} // in the order in which they are decided
		for range 6 {
			a := c.receive().Down.Answer
			if a == nil {
				t.Fatal("heard something else than an answer")
			}
			answers[a.RequestID] = a
			if a.RequestID == 9 {
				checkElapsed(t, start, 0) // while the slow one is being decided
			}
		}
		for i, want := range []invitation.CallError{
			invitation.OK, invitation.Forbidden, invitation.Unavailable, invitation.Unavailable, invitation.InvalidArgument,
		} {
			a := answers[uint64(i+1)]
			if a.Error != want || (a.RetryAfter > 0) != (want == invitation.Unavailable) {
				t.Errorf("request %d: got %s, retry after %v", i+1, a.Error, a.RetryAfter)
			}
		}
		if answers[9] == nil {
			t.Error("no answer to the query")
		}
		checkElapsed(t, start, 5*time.Second)
		w.wantLog("attach 1 alice/phone", "say 1 send", "say 1 query")
	})
}

// TestAllowUndecided: with this setting a Send proceeds when MayInvite fails, but not when MayInvite denies it. Later
// messages are delayed only if more than maxPendingHooks Sends wait for MayInvite.
func TestAllowUndecided(t *testing.T) {
	var judging, most atomic.Int32
	configure := func(c *gateway.Config) {
		c.AllowUndecided = true
		c.MayInvite = func(ctx context.Context, _, callee invitation.User) (bool, error) {
			most.Store(max(most.Load(), judging.Add(1)))
			defer judging.Add(-1)
			if callee == "never" {
				return false, nil
			}
			<-ctx.Done()
			return false, ctx.Err()
		}
	}
	bubble(t, configure, func(w *world) {
		c := w.online("alice")
		c.call(send(1, "bob"))
		c.call(send(2, "never"))
		if a := c.answer(2); a.Error != invitation.Forbidden {
			t.Errorf("a no is answered with %s", a.Error)
		}
		if a := c.answer(1); a.Error != invitation.OK {
			t.Errorf("without a decision the answer is %s", a.Error)
		}
		for i := range uint64(50) {
			c.call(send(10+i, "bob"))
		}
		for range 50 {
			if a := c.receive().Down.Answer; a == nil || a.Error != invitation.OK {
				t.Errorf("got %+v", a)
			}
		}
		if got := most.Load(); got != 33 {
			t.Errorf("%d were checked at once, want 33", got)
		}
	})
}

func TestBackendErrors(t *testing.T) {
	bubble(t, nil, func(w *world) {
		c := w.online("alice")
		for _, tt := range []struct {
			err  error
			want invitation.CallError
		}{
			{errors.New("full"), invitation.Unavailable},
			{invitation.Unavailable, invitation.Unavailable},
			{invitation.LimitExceeded, invitation.LimitExceeded},
			{invitation.NotFound, invitation.NotFound},
		} {
			w.backend.fail(nil, tt.err)
			c.call(protocol.Call{Request: protocol.Query, RequestID: 1})
			a := c.answer(1)
			if a.Error != tt.want || (a.RetryAfter > 0) != (tt.want != invitation.NotFound) {
				t.Errorf("%v: got %s, retry after %v", tt.err, a.Error, a.RetryAfter)
			}
		}
		w.backend.fail(nil, errors.New("full"))
		c.send(wire.ClientFrame{
			Up: protocol.Up{Word: &invitation.Word{Side: invitation.Callee, Kind: invitation.WordSeen}},
		})
		c.checkAlive()
		c.send(wire.ClientFrame{Up: protocol.Up{Logout: true}})
		if e := c.checkEnd(invitation.EndOverloaded); e.RetryAfter != time.Second {
			t.Errorf("retry after %v", e.RetryAfter)
		}
	})
}

// The hook would refuse a second question about a call, for example because the first question has used up the credit.
func TestARepeatedSendWaitsForTheFirstDecision(t *testing.T) {
	var asked sync.Map
	configure := func(c *gateway.Config) {
		c.MayInvite = func(_ context.Context, _, callee invitation.User) (bool, error) {
			if _, again := asked.LoadOrStore(callee, true); again {
				return false, nil
			}
			time.Sleep(2 * time.Second)
			if callee == "error" {
				return false, errors.New("the directory is away")
			}
			return true, nil
		}
	}
	bubble(t, configure, func(w *world) {
		c := w.online("alice")
		sendTwice := func(call protocol.Call) {
			c.call(call)
			time.Sleep(time.Second)
			c.call(call)
		}
		sendTwice(send(1, "bob"))
		for transmission := range 2 {
			if a := c.answer(1); a.Error != invitation.OK {
				t.Errorf("transmission %d of the allowed Send is answered with %s", transmission, a.Error)
			}
		}
		sendTwice(send(2, "error"))
		for transmission := range 2 {
			if a := c.answer(2); a.Error != invitation.Unavailable {
				t.Errorf("transmission %d of the undecided Send is answered with %s", transmission, a.Error)
			}
		}
		w.wantLog("attach 1 alice/phone", "say 1 send", "say 1 send")
	})
}

// The repeat has crossed the answer on its way. The hook changes its mind with each question.
func TestALateRepeatOfASendGetsTheSameDecision(t *testing.T) {
	var questions atomic.Int32
	configure := func(c *gateway.Config) {
		c.MayInvite = func(context.Context, invitation.User, invitation.User) (bool, error) {
			return questions.Add(1)%2 == 1, nil
		}
	}
	bubble(t, configure, func(w *world) {
		c := w.online("alice")
		try := func(request uint64, want invitation.CallError) {
			c.call(send(request, "bob"))
			if a := c.answer(request); a.Error != want {
				t.Errorf("request %d is answered with %s after %d questions", request, a.Error, questions.Load())
			}
			time.Sleep(time.Second)
		}
		try(1, invitation.OK)
		try(1, invitation.OK)
		try(2, invitation.Forbidden)
		try(2, invitation.Forbidden)
		time.Sleep(3 * time.Second)
		try(2, invitation.OK) // the gateway has forgotten the decision
	})
}
