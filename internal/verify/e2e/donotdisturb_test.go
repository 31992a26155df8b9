package e2e

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// doNotDisturb returns the next answer to a DoNotDisturb.
func (d *device) doNotDisturb() wire.Reply {
	d.w.t.Helper()
	return *d.until("a DoNotDisturbState", func(f wire.ServerFrame) bool { return f.Reply != nil }).Reply
}

// TestDoNotDisturbInJSON: the node accepts the requests in the JSON form of client.proto. A bad value is
// rejected, changes nothing, and does not end the connection.
func TestDoNotDisturbInJSON(t *testing.T) {
	bubble(t, ringfleet.Config{}, func(w *world) {
		bob := w.connect(wire.JSON)
		bob.login(invitation.Login{User: "bob", Device: "tab"})
		withResponse := func(text string) string { return `,"set":{"remainingMs":1000,"response":"` + text + `"}` }
		on := wire.Reply{Body: wire.DoNotDisturbState{State: invitation.Busy{For: time.Second, Response: "later"}}}
		off := wire.Reply{Body: wire.DoNotDisturbState{}}
		invalid := wire.Reply{Error: invitation.InvalidArgument, Body: off.Body}
		for i, step := range []struct {
			fields string
			want   wire.Reply
		}{
			{"", off},
			{withResponse("later"), on},
			{withResponse(`\ud83d`), invalid},
			{withResponse(strings.Repeat("x", invitation.MaxResponse+1)), invalid},
			{withResponse(strings.Repeat("x", 200_000)), invalid}, // more than a frame
			{"", on},
			{`,"set":{}`, off},
			{"", off},
		} {
			step.want.ID = uint64(i + 1)
			bob.payload(fmt.Appendf(nil, `{"doNotDisturb":{"requestId":"%d"%s}}`, i+1, step.fields))
			if got := bob.doNotDisturb(); got != step.want {
				w.t.Errorf("got %+v, want %+v", got, step.want)
			}
		}
		limited := 0
		for range 30 {
			bob.payload([]byte(`{"doNotDisturb":{"requestId":"9"}}`))
			if a := bob.doNotDisturb(); a.Error == invitation.LimitExceeded && a.RetryAfter > 0 {
				limited++
			}
		}
		if limited < 10 {
			w.t.Errorf("%d of 30 requests at once are over the rate, want at least 10", limited)
		}
	})
}

// TestDoNotDisturbInOrder: a slow request is not overtaken by the next one, and errors of the hook reach the device.
func TestDoNotDisturbInOrder(t *testing.T) {
	var config ringfleet.Config
	var applied []string
	hook := func(_ context.Context, _ invitation.User, set *invitation.Busy) (invitation.Busy, error) {
		time.Sleep(set.For)
		applied = append(applied, set.Response)
		return *set, map[string]error{"full": invitation.LimitExceeded, "lost": errors.New("no answer")}[set.Response]
	}
	testnode.Tune(&config, func(g *gateway.Config) { g.DoNotDisturb = hook })
	bubble(t, config, func(w *world) {
		bob, sent := w.online("bob", "tab"), []string{"slow", "full", "lost"}
		for i, response := range sent {
			set := &invitation.Busy{For: time.Duration(3-i) * 100 * time.Millisecond, Response: response}
			bob.say(wire.ClientFrame{Request: &wire.Request{
				ID: uint64(i + 1), Body: wire.DoNotDisturb{Set: set},
			}})
		}
		for _, want := range []invitation.CallError{invitation.OK, invitation.LimitExceeded, invitation.Unavailable} {
			if a := bob.doNotDisturb(); a.Error != want || (a.RetryAfter > 0) == (want == invitation.OK) {
				w.t.Errorf("got %+v, want %v", a, want)
			}
		}
		synctest.Wait() // for the goroutines that have written applied
		if !slices.Equal(applied, sent) {
			w.t.Errorf("the requests took effect in the order %q", applied)
		}
	})
}
