package gateway_test

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/invitation"
)

// recorded collects the messages that an in-process device receives.
type recorded struct {
	mu    sync.Mutex
	downs []protocol.Down
}

func (e *recorded) Receive(d protocol.Down) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.downs = append(e.downs, d)
}

func (e *recorded) Lost(error) {}

// hear adapts a function to a receiver.
type hear func(protocol.Down)

func (h hear) Receive(d protocol.Down) { h(d) }

func (hear) Lost(error) {}

// last waits in a bubble, and returns the last message and the number of messages.
func (e *recorded) last() (protocol.Down, int) {
	synctest.Wait()
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.downs) == 0 {
		return protocol.Down{}, 0
	}
	return e.downs[len(e.downs)-1], len(e.downs)
}

func (w *world) open(user invitation.User) (*gateway.Local, *recorded) {
	w.t.Helper()
	e := new(recorded)
	l, err := w.g.Open(invitation.Login{User: user, Device: "desk"}, e)
	if err != nil {
		w.t.Fatal(err)
	}
	if down, n := e.last(); down.Welcome == nil || n != 1 {
		w.t.Fatalf("got %d, the last is %+v", n, down)
	}
	return l, e
}

func say(t *testing.T, l *gateway.Local, call protocol.Call) {
	t.Helper()
	if err := l.Say(protocol.Up{Call: &call}); err != nil {
		t.Fatal(err)
	}
}

func TestLocalConversation(t *testing.T) {
	bubble(t, nil, func(w *world) {
		l, e := w.open("alice")
		say(t, l, send(1, "bob"))
		if down, n := e.last(); n != 2 || down.Answer == nil || down.Answer.RequestID != 1 ||
			down.Answer.Error != invitation.OK {
			t.Errorf("got %d, the last is %+v", n, down.Answer)
		}
		n := &protocol.Notice{Side: invitation.Callee, Peer: "bob"}
		w.g.Deliver(1, protocol.Down{Notice: n})
		if down, _ := e.last(); down.Notice != n {
			t.Error("a notice was copied")
		}
		if err := l.Say(protocol.Up{Logout: true}); err != nil {
			t.Error(err)
		}
		w.g.Deliver(1, protocol.Down{Ending: &protocol.Ending{End: invitation.EndLoggedOut}})
		w.g.Deliver(1, protocol.Down{Notice: n})
		if down, n := e.last(); n != 4 || down.Ending == nil || down.Ending.End != invitation.EndLoggedOut {
			t.Errorf("got %d, the last is %+v", n, down)
		}
		if err := l.Say(protocol.Up{Logout: true}); !errors.Is(err, invitation.EndLoggedOut) {
			t.Errorf("say after the end: %v", err)
		}
		_ = l.Close()
		w.wantLog("attach 1 alice/desk", "say 1 send", "say 1 logout", "detach 1")
	})
}

func TestLocalClose(t *testing.T) {
	bubble(t, nil, func(w *world) {
		l, e := w.open("alice")
		_ = l.Close()
		_ = l.Close()
		if err := l.Say(protocol.Up{Logout: true}); !errors.Is(err, net.ErrClosed) {
			t.Errorf("say after close: %v", err)
		}
		w.g.Deliver(1, protocol.Down{Notice: &protocol.Notice{}})
		if _, n := e.last(); n != 1 {
			t.Errorf("heard %d", n)
		}
		w.wantLog("attach 1 alice/desk", "detach 1")
	})
}

// TestLocalLimits: the same rules hold as for WebSockets: arguments, MayInvite, the backend's refusals and the rate.
func TestLocalLimits(t *testing.T) {
	configure := func(c *gateway.Config) {
		c.LocalRate = 5
		c.MayInvite = func(_ context.Context, _, callee invitation.User) (bool, error) { return callee != "never", nil }
	}
	bubble(t, configure, func(w *world) {
		l, e := w.open("alice")
		long := send(1, "bob")
		long.Content = strings.Repeat("x", 8193)
		word := protocol.Up{Word: &invitation.Word{}}
		for _, tt := range []struct {
			call protocol.Call
			want invitation.CallError
		}{
			{long, invitation.InvalidArgument},
			{send(1, "a\tb"), invitation.InvalidArgument},
			{send(1, "never"), invitation.Forbidden},
			{send(1, "bob"), invitation.OK},
		} {
			say(t, l, tt.call)
			if down, _ := e.last(); down.Answer == nil || down.Answer.Error != tt.want || down.Answer.RequestID != 1 ||
				down.Answer.Request != protocol.Send {
				t.Errorf("got %+v, want %s", down.Answer, tt.want)
			}
		}
		w.backend.fail(nil, errors.New("full"))
		say(t, l, protocol.Call{Request: protocol.Query, RequestID: 2})
		if down, _ := e.last(); down.Answer.Error != invitation.Unavailable || down.Answer.RetryAfter != time.Second {
			t.Errorf("got %+v", down.Answer)
		}
		if err := l.Say(word); err != nil {
			t.Errorf("a word: %v", err)
		}
		if err := l.Say(protocol.Up{Logout: true}); !errors.Is(err, invitation.EndOverloaded) {
			t.Errorf("a logout: %v", err)
		}
		w.backend.fail(nil, nil)
		for range 5 { // with the five before, two seconds' worth
			say(t, l, protocol.Call{Request: protocol.Query, RequestID: 3})
		}
		synctest.Wait()
		say(t, l, protocol.Call{Request: protocol.Query, RequestID: 4})
		if down, _ := e.last(); down.Answer.Error != invitation.LimitExceeded ||
			down.Answer.RetryAfter != 200*time.Millisecond {
			t.Errorf("got %+v", down.Answer)
		}
	})
}

func TestLocalLoginsThatAreRefused(t *testing.T) {
	bubble(t, func(c *gateway.Config) { c.MaxLocal = 2 }, func(w *world) {
		open := func(user invitation.User, device invitation.Device) error {
			_, err := w.g.Open(invitation.Login{User: user, Device: device}, hear(func(protocol.Down) {}))
			return err
		}
		for _, err := range []error{open("a\tb", "desk"), open("", "desk"), open("alice", "")} {
			if !errors.Is(err, invitation.EndBadLogin) {
				t.Errorf("got %v", err)
			}
		}
		w.backend.fail(invitation.EndTooMany, nil)
		for range 3 { // a rejected connection does not count toward the limit
			if err := open("alice", "desk"); !errors.Is(err, invitation.EndTooMany) {
				t.Errorf("got %v", err)
			}
		}
		w.backend.fail(nil, nil)
		l, _ := w.open("alice")
		w.open("bob")
		if err := open("carol", "desk"); !errors.Is(err, invitation.EndOverloaded) {
			t.Errorf("got %v", err)
		}
		_ = l.Close()
		w.open("carol")
	})
}

// TestLocalSaysFromReceive calls Say from inside of Receive.
func TestLocalSaysFromReceive(t *testing.T) {
	bubble(t, nil, func(w *world) {
		var l *gateway.Local
		var err error
		l, err = w.g.Open(invitation.Login{User: "alice", Device: "desk"}, hear(func(d protocol.Down) {
			if d.Notice != nil {
				_ = l.Say(protocol.Up{Word: &invitation.Word{Kind: invitation.WordSeen}})
			}
		}))
		if err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		w.g.Deliver(1, protocol.Down{Notice: &protocol.Notice{}})
		synctest.Wait()
		w.wantLog("attach 1 alice/desk", "say 1 word SEEN")
	})
}

// TestLocalEndsOnce: the backend ends a connection whose device has just closed it. The device hears nothing more, and
// the connection is detached once.
func TestLocalEndsOnce(t *testing.T) {
	bubble(t, nil, func(w *world) {
		l, e := w.open("alice")
		var once sync.Once
		w.backend.onDetach = func(conn uint64) {
			once.Do(func() { w.g.Deliver(conn, protocol.Down{Ending: &protocol.Ending{End: invitation.EndReplaced}}) })
		}
		_ = l.Close()
		if down, n := e.last(); n != 1 {
			w.t.Errorf("after Close the device got %+v", down.Ending)
		}
		w.wantLog("attach 1 alice/desk", "detach 1")
	})
}
