package gateway_test

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/outbound/permission"
	"github.com/ringfleet/ringfleet/invitation"
)

// forbiddingBackEnd forbids every call after a delay.
type forbiddingBackEnd struct{ delay atomic.Int64 }

func (b *forbiddingBackEnd) RoundTrip(r *http.Request) (*http.Response, error) {
	select {
	case <-time.After(time.Duration(b.delay.Load())):
		return &http.Response{StatusCode: http.StatusForbidden, Body: http.NoBody}, nil
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
}

// TestFloodGetsNoPermission: with AllowUndecided, more questions than the connections can carry ring nobody while the
// back end works. They all ring while it hangs.
func TestFloodGetsNoPermission(t *testing.T) {
	const callers, each = 80, 5
	backEnd := new(forbiddingBackEnd)
	asking, err := permission.New(permission.Config{
		URL: "http://127.0.0.1/may", Secrets: []events.Secret{make([]byte, 32)}, Client: &http.Client{Transport: backEnd},
	})
	if err != nil {
		t.Fatal(err)
	}
	configure := func(c *gateway.Config) {
		c.MayInvite, c.HookTimeout, c.AllowUndecided = asking.MayInvite, time.Second, true
	}
	for _, step := range []struct {
		delay time.Duration
		rings int
	}{{600 * time.Millisecond, 0}, {time.Hour, callers * each}, {600 * time.Millisecond, 0}} {
		backEnd.delay.Store(int64(step.delay))
		bubble(t, configure, func(w *world) {
			var answers []func() *protocol.Answer
			for i := range callers {
				c := w.online(invitation.User(fmt.Sprint("eve", i)))
				for id := range uint64(each) {
					c.call(send(id+1, "bob"))
					answers = append(answers, func() *protocol.Answer { return c.receive().Down.Answer })
				}
				synctest.Wait()
				time.Sleep(time.Millisecond) // so that the questions have different deadlines
			}
			rings := 0
			for _, answer := range answers {
				if answer().Error == invitation.OK {
					rings++
				}
			}
			if rings != step.rings {
				t.Errorf("with a back end that takes %v, %d calls rang, want %d", step.delay, rings, step.rings)
			}
		})
	}
}
