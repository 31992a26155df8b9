package gateway_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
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

type presences = map[invitation.User]invitation.Presence

// known answers presence queries from a map.
func known(p presences) func(*gateway.Config) {
	return func(c *gateway.Config) {
		c.Presence = func(_ context.Context, users []invitation.User) map[invitation.User]invitation.Presence {
			found := presences{}
			for _, u := range users {
				if presence, ok := p[u]; ok {
					found[u] = presence
				}
			}
			return found
		}
	}
}

func presenceQuery(id uint64, users ...invitation.User) wire.ClientFrame {
	return wire.ClientFrame{Request: &wire.Request{
		ID: id, Body: wire.PresenceQuery{Users: users},
	}}
}

// presence sends a query, and returns the answer.
func (c *client) presence(id uint64, users ...invitation.User) presenceReply {
	c.t.Helper()
	c.send(presenceQuery(id, users...))
	p := c.receive().Reply
	if p == nil || p.ID != id {
		c.t.Fatalf("got %+v, want the presence of query %d", p, id)
	}
	return presenceReply{p, p.Body.(wire.Presence)}
}

// TestPresence queries in both encodings users that are online, offline, unknown, and named twice.
func TestPresence(t *testing.T) {
	all := presences{"bob": invitation.PresenceOnline, "carol": invitation.PresenceOffline}
	bubble(t, known(all), func(w *world) {
		for _, codec := range []wire.Codec{wire.Binary, wire.JSON} {
			c := w.connect(codec)
			if info := c.login("alice").Info; info.MaxPresence != invitation.MaxPresenceUsers || info.Heartbeat {
				t.Errorf("welcomed with %+v", info)
			}
			want := presences{
				"bob": invitation.PresenceOnline, "carol": invitation.PresenceOffline, "dave": invitation.PresenceUnknown,
			}
			if p := c.presence(7, "bob", "dave", "carol", "bob"); p.Error != invitation.OK || !maps.Equal(p.Users, want) {
				t.Errorf("%s: got %+v", codec, p)
			}
		}
	})
}

// TestPresenceDisabled: the Welcome says so, and a query still gets an answer.
func TestPresenceDisabled(t *testing.T) {
	off := func(c *gateway.Config) {
		known(nil)(c)
		c.PresenceRate = -1
	}
	for name, configure := range map[string]func(*gateway.Config){"no backend": nil, "switched off": off} {
		t.Run(name, func(t *testing.T) {
			bubble(t, configure, func(w *world) {
				c := w.connect(wire.Binary)
				if info := c.login("alice").Info; info.MaxPresence != 0 {
					t.Errorf("welcomed with %+v", info)
				}
				if p := c.presence(1, "bob"); p.Error != invitation.Unavailable || len(p.Users) > 0 {
					t.Errorf("got %+v", p)
				}
				l, _ := w.open("carol")
				if _, err := l.Presence(w.t.Context(), []invitation.User{"bob"}); !errors.Is(err, invitation.Unavailable) {
					t.Errorf("in process: %v", err)
				}
			})
		})
	}
}

// TestPresenceIsGuardedLikeInviting: a user that the caller may not invite is missing in the answer, and is not looked
// up. If MayInvite answers too late for a user, that user is PresenceUnknown. The caller's own presence needs no
// permission.
func TestPresenceIsGuardedLikeInviting(t *testing.T) {
	var asked atomic.Int32
	configure := func(c *gateway.Config) {
		c.MayInvite = func(ctx context.Context, _, callee invitation.User) (bool, error) {
			switch callee {
			case "slow":
				<-ctx.Done()
				return true, nil
			case "broken":
				return false, errors.New("no directory")
			case "panics":
				panic("oh")
			}
			return callee != "secret" && callee != "alice", nil
		}
		c.Presence = func(_ context.Context, users []invitation.User) map[invitation.User]invitation.Presence {
			found := presences{"secret": invitation.PresenceOnline} // more than was asked for
			for _, u := range users {
				asked.Add(1)
				found[u] = invitation.PresenceOnline
			}
			return found
		}
	}
	users := []invitation.User{"bob", "secret", "slow", "broken", "panics", "alice"}
	want := presences{
		"bob": invitation.PresenceOnline, "alice": invitation.PresenceOnline, "slow": invitation.PresenceUnknown,
		"broken": invitation.PresenceUnknown, "panics": invitation.PresenceUnknown,
	}
	bubble(t, configure, func(w *world) {
		start := time.Now()
		c := w.online("alice")
		if p := c.presence(1, users...); !maps.Equal(p.Users, want) {
			t.Errorf("got %+v", p)
		}
		if took := time.Since(start); took > time.Second {
			t.Errorf("took %v", took)
		}
		l, _ := w.open("alice")
		if found, err := l.Presence(w.t.Context(), users); err != nil || !maps.Equal(found, want) {
			t.Errorf("in process: %v, %v", found, err)
		}
		if n := asked.Load(); n != 4 {
			t.Errorf("%d users were looked up, want bob and alice, twice", n)
		}
		c.checkAlive()
	})
}

// slowBackEnd is a deployment in which everybody is online, and MayInvite takes a while. Like the client of package
// permission it makes 256 calls at once at most. Nobody may invite "secret".
func slowBackEnd(delay time.Duration) func(*gateway.Config) {
	return func(c *gateway.Config) {
		connections := make(chan struct{}, 256)
		c.HookTimeout, c.AllowUndecided = time.Second, true
		c.MayInvite = func(ctx context.Context, _, callee invitation.User) (bool, error) {
			select {
			case connections <- struct{}{}:
				defer func() { <-connections }()
			case <-ctx.Done():
				return false, ctx.Err()
			}
			select {
			case <-time.After(delay):
				return callee != "secret", nil
			case <-ctx.Done():
				return false, ctx.Err()
			}
		}
		c.Presence = func(ctx context.Context, users []invitation.User) map[invitation.User]invitation.Presence {
			found := presences{}
			for _, u := range users {
				if ctx.Err() == nil {
					found[u] = invitation.PresenceOnline
				}
			}
			return found
		}
	}
}

// contacts returns as many users as one query may name.
func contacts() []invitation.User {
	users := make([]invitation.User, invitation.MaxPresenceUsers)
	for i := range users {
		users[i] = invitation.User(fmt.Sprint("user", i))
	}
	return users
}

// TestPresenceWithASlowBackEnd: once the node has seen that a slow back end has enough workers, a full query is
// answered completely. A back end that hangs does not delay a query for long.
func TestPresenceWithASlowBackEnd(t *testing.T) {
	for delay, want := range map[time.Duration]struct {
		online int
		took   time.Duration
	}{
		100 * time.Millisecond: {256, 800 * time.Millisecond},
		600 * time.Millisecond: {256, 4_800 * time.Millisecond},
		900 * time.Millisecond: {160, 5 * time.Second},
		time.Hour:              {0, time.Second},
	} {
		bubble(t, slowBackEnd(delay), func(w *world) {
			c := w.online("alice")
			for id := range uint64(10) {
				c.presence(id+2, contacts()...)
				time.Sleep(time.Second)
			}
			start, online := time.Now(), 0
			p := c.presence(1, contacts()...)
			for _, presence := range p.Users {
				if presence == invitation.PresenceOnline {
					online++
				}
			}
			if took := time.Since(start); len(p.Users) != 256 || online != want.online || took != want.took {
				t.Errorf("%v: %d of %d users are online after %v, want %+v", delay, online, len(p.Users), took, want)
			}
		})
	}
}

// TestPresenceDoesNotDelaySends: if queries took all connections to the back end, the request for a Send would time
// out, and AllowUndecided would let a forbidden call ring.
func TestPresenceDoesNotDelaySends(t *testing.T) {
	bubble(t, slowBackEnd(500*time.Millisecond), func(w *world) {
		l, _ := w.open("bob")
		var queries sync.WaitGroup
		defer queries.Wait()
		for range 100 {
			queries.Go(func() { _, _ = l.Presence(context.Background(), contacts()) })
		}
		synctest.Wait()
		c := w.online("alice")
		start := time.Now()
		c.send(wire.ClientFrame{Up: protocol.Up{Call: &protocol.Call{
			Request: protocol.Send, RequestID: 1, Key: "k", Callee: "secret",
		}}})
		if a := c.receive().Down.Answer; a == nil || a.Error != invitation.Forbidden {
			t.Errorf("got %+v, want FORBIDDEN", a)
		}
		checkElapsed(t, start, 500*time.Millisecond)
	})
}

// TestPresenceIsBounded checks the limits on the users in a query, on the rate of queries, and on concurrent queries.
func TestPresenceIsBounded(t *testing.T) {
	bubble(t, func(c *gateway.Config) {
		c.Presence = func(ctx context.Context, users []invitation.User) map[invitation.User]invitation.Presence {
			if users[0] == "waits" {
				<-ctx.Done()
			}
			return nil
		}
	}, func(w *world) {
		c := w.online("alice")
		tooMany := make([]invitation.User, invitation.MaxPresenceUsers+1)
		for i := range tooMany {
			tooMany[i] = invitation.User(fmt.Sprint("user", i))
		}
		for i, users := range [][]invitation.User{nil, tooMany, {"bob", "no\nsuch user"}} {
			if p := c.presence(uint64(i+1), users...); p.Error != invitation.InvalidArgument {
				t.Errorf("%d users: got %+v", len(users), p)
			}
		}
		for i := range 17 {
			if p := c.presence(uint64(i+10), tooMany[1:]...); p.Error != invitation.OK ||
				len(p.Users) != invitation.MaxPresenceUsers {
				t.Fatalf("query %d: %d users, %v", i, len(p.Users), p.Error)
			}
		}
		p := c.presence(99, "bob")
		if p.Error != invitation.LimitExceeded || p.RetryAfter <= 0 || p.RetryAfter > time.Second {
			t.Errorf("the 21st query: %+v", p)
		}
		time.Sleep(p.RetryAfter)
		if p := c.presence(100, "bob"); p.Error != invitation.OK {
			t.Errorf("after the time given: %+v", p)
		}

		l, _ := w.open("bob")
		for range 256 {
			go func() { _, _ = l.Presence(context.Background(), []invitation.User{"waits"}) }()
		}
		synctest.Wait()
		if p := w.online("carol").presence(1, "bob"); p.Error != invitation.Unavailable || p.RetryAfter != time.Second {
			t.Errorf("the 257th at once: %+v", p)
		}
		time.Sleep(time.Second)
		synctest.Wait()
		if _, err := l.Presence(w.t.Context(), []invitation.User{"bob"}); err != nil {
			t.Errorf("afterwards: %v", err)
		}
	})
}

func TestPresenceBeforeTheLogin(t *testing.T) {
	bubble(t, known(nil), func(w *world) {
		c := w.connect(wire.Binary)
		c.send(presenceQuery(1, "bob"))
		c.checkEnd(invitation.EndBadFrame)
	})
}

// TestHeartbeat: a client that has asked for it receives a heartbeat frame in each ping interval, whether or not the
// client sends anything. The answers of its WebSocket library to the pings keep the connection open.
func TestHeartbeat(t *testing.T) {
	bubble(t, nil, func(w *world) {
		c := w.connect(wire.JSON)
		login := loginFrame("alice", "")
		login.Login.Heartbeat = true
		c.send(login)
		if info := c.receive().Info; !info.Heartbeat || info.PingInterval != 25*time.Second {
			t.Errorf("welcomed with %+v", info)
		}
		start := time.Now()
		for i := range 10 {
			if f := c.receive(); !f.Heartbeat {
				t.Fatalf("got %+v", f)
			}
			checkElapsed(t, start, time.Duration(i+1)*25*time.Second)
		}
		word := protocol.Up{
			Word: &invitation.Word{ID: invitation.NewID("bob", "d", "k"), Side: invitation.Callee, Kind: invitation.WordSeen},
		}
		beats := make(chan bool, 4)
		go func() {
			defer close(beats)
			for range 4 {
				beats <- c.receive().Heartbeat
			}
		}()
		for range 10 { // what is not answered
			time.Sleep(10 * time.Second)
			c.send(wire.ClientFrame{Up: word})
		}
		for beat := range beats {
			if !beat {
				t.Error("got another frame")
			}
		}
		if c.pings != 14 {
			t.Errorf("%d pings, want one with each heartbeat", c.pings)
		}
	})
}

// TestHeartbeatOfALostClient: heartbeats do not keep a connection open if its client answers no pings.
func TestHeartbeatOfALostClient(t *testing.T) {
	bubble(t, nil, func(w *world) {
		c := w.connect(wire.Binary)
		login := loginFrame("alice", "")
		login.Login.Heartbeat = true
		c.send(login)
		c.receive()
		start := time.Now()
		for {
			f, err := ws.ReadFrame(c.r) //nolint:staticcheck // the gateway is trusted with lengths
			if err != nil {
				t.Fatal(err)
			}
			if f.Header.OpCode == ws.OpPing {
				continue
			}
			down, err := wire.DecodeDown(c.codec, f.Payload)
			if err != nil {
				t.Fatal(err)
			}
			if e := down.Down.Ending; e != nil {
				if e.End != invitation.EndIdle {
					t.Errorf("ended with %v", e.End)
				}
				break
			}
		}
		checkElapsed(t, start, time.Minute)
	})
}

type presenceReply struct {
	*wire.Reply
	wire.Presence
}

// TestPresenceLeavesRoomForOtherRequests: queries that wait for the back end displace neither other kinds of requests,
// nor a query that needs no answer from the back end.
func TestPresenceLeavesRoomForOtherRequests(t *testing.T) {
	bubble(t, func(c *gateway.Config) {
		slowBackEnd(time.Hour)(c)
		c.OngoingCalls = func(context.Context, invitation.User) ([]invitation.OngoingCall, error) { return nil, nil }
	}, func(w *world) {
		l, _ := w.open("bob")
		var queries sync.WaitGroup
		defer queries.Wait()
		for range 300 {
			queries.Go(func() { _, _ = l.Presence(context.Background(), contacts()) })
			synctest.Wait()
		}
		if _, err := l.OngoingCalls(w.t.Context()); err != nil {
			t.Errorf("another request: %v", err)
		}
		if _, err := l.Presence(w.t.Context(), []invitation.User{"bob"}); err != nil {
			t.Errorf("the user's own presence: %v", err)
		}
	})
}

// TestMaySee: one call covers the whole query, and a later query asks only about new users.
func TestMaySee(t *testing.T) {
	var asked [][]invitation.User
	bubble(t, func(c *gateway.Config) {
		slowBackEnd(time.Hour)(c)
		c.MaySee = func(_ context.Context, _ invitation.User, others []invitation.User) (invitation.Visibility, error) {
			asked = append(asked, slices.Sorted(slices.Values(others)))
			if others[0] == "broken" {
				return invitation.Visibility{Allowed: others}, errors.New("no database")
			}
			allowed := slices.DeleteFunc(others, func(u invitation.User) bool { return u == "secret" })
			return invitation.Visibility{Allowed: append(allowed, "broken"), MaxAge: time.Minute}, nil
		}
	}, func(w *world) {
		c := w.online("alice")
		want := presences{"alice": invitation.PresenceOnline, "bob": invitation.PresenceOnline}
		if p := c.presence(1, "alice", "bob", "secret"); !maps.Equal(p.Users, want) {
			t.Errorf("got %v", p.Users)
		}
		want["broken"] = invitation.PresenceUnknown
		if p := c.presence(2, "alice", "bob", "secret", "broken"); !maps.Equal(p.Users, want) {
			t.Errorf("got %v", p.Users)
		}
		if got := fmt.Sprint(asked); got != "[[bob secret] [broken]]" {
			t.Errorf("asked about %s", got)
		}
	})
}
