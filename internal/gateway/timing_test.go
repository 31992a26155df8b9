package gateway_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestDurations: durations are measured from the receipt of a request to its answer, whether the backend or the gateway
// answers, over a socket and in process.
func TestDurations(t *testing.T) {
	configure := func(c *gateway.Config) {
		c.MayInvite = func(_ context.Context, _, callee invitation.User) (bool, error) {
			time.Sleep(2 * time.Second)
			return callee != "never", nil
		}
	}
	bubble(t, configure, func(w *world) {
		c := w.online("alice")
		l, _ := w.open("bob")
		w.backend.mu.Lock()
		w.backend.echo = false
		w.backend.mu.Unlock()
		c.call(protocol.Call{Request: protocol.Query, RequestID: 5})
		if err := l.Say(protocol.Up{Call: &protocol.Call{Request: protocol.Query, RequestID: 5}}); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		time.Sleep(300 * time.Millisecond)
		for id := range uint64(2) {
			w.g.Deliver(id+1, protocol.Down{Answer: &protocol.Answer{Request: protocol.Query, RequestID: 5}})
			// the answer to a repeated request
			w.g.Deliver(id+1, protocol.Down{Answer: &protocol.Answer{Request: protocol.Query, RequestID: 5}})
			// the answer to a request that was made elsewhere
			w.g.Deliver(id+1, protocol.Down{Answer: &protocol.Answer{Request: protocol.Query, RequestID: 6}})
		}
		c.call(send(7, "never"))
		time.Sleep(2 * time.Second)
		synctest.Wait()
		w.wantMetrics(
			`request_seconds_count{request="query",result="ok"} 2`, `request_seconds_sum{request="query",result="ok"} 0.6`,
			`request_seconds_bucket{request="query",result="ok",le="0.25"} 0`,
			`request_seconds_bucket{request="query",result="ok",le="0.5"} 2`,
			`request_seconds_count{request="send",result="refused"} 1`, `request_seconds_sum{request="send",result="refused"} 2`,
			`request_seconds_count{request="cancel",result="ok"} 0`, `request_seconds_count{request="login",result="ok"} 2`,
		)
	})
}

// TestDurationsOfLogins: a login's duration ends with the first Welcome, or with the rejection. Further Welcomes are
// not measured.
func TestDurationsOfLogins(t *testing.T) {
	bubble(t, nil, func(w *world) {
		w.backend.fail(invitation.EndOverloaded, nil)
		c := w.connect(wire.Binary)
		c.send(loginFrame("alice", ""))
		c.checkEnd(invitation.EndOverloaded)
		if _, err := w.g.Open(invitation.Login{User: "bob", Device: "desk"}, hear(func(protocol.Down) {})); err == nil {
			t.Error("it was let in")
		}
		w.backend.fail(nil, nil)
		w.online("carol")
		if !w.g.Deliver(3, protocol.Down{Welcome: &protocol.Welcome{Stamp: 99}}) {
			t.Error("carol has another connection")
		}
		synctest.Wait()
		w.wantMetrics(
			`request_seconds_count{request="login",result="retry"} 2`, `request_seconds_count{request="login",result="ok"} 1`,
		)
	})
}
