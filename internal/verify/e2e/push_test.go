package e2e

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/load/pushmock"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
)

// TestPushRegistrationInJSON: the node accepts the requests in the JSON form of client.proto. A bad value
// is rejected, changes nothing, and does not end the connection.
func TestPushRegistrationInJSON(t *testing.T) {
	mock, store := pushmock.Start(t), new(pushmock.Store)
	web, encode := mock.NewRegistration(pushmock.Web), base64.RawURLEncoding.EncodeToString
	subscription := fmt.Sprintf(`"app":"web","token":%q,"p256dh":%q,"auth":%q`,
		web.Token, encode(web.P256DH), encode(web.Auth))
	iPhone := `"app":"ios-voip","token":"` + strings.Repeat("AB", 32) + `"`
	bubble(t, ringfleet.Config{
		Events: events.Config{Links: &events.Links{Base: "https://ring.example", Key: make([]byte, 32)}},
		Push:   push.Config{Apps: mock.Apps(), Store: store},
	}, func(w *world) {
		bob := w.connect(wire.JSON)
		bob.login(invitation.Login{User: "bob", Device: "tab"})
		const invalid = invitation.InvalidArgument
		for i, step := range []struct {
			frame, fields string
			want          invitation.CallError
			rows          int
		}{
			{"registerPush", subscription, invitation.OK, 1},
			{"registerPush", iPhone, invitation.OK, 2},
			{"registerPush", iPhone, invitation.Unavailable, 2},
			{"registerPush", `"app":"watch","token":"ab"`, invalid, 2},
			{"registerPush", `"app":"android","token":"\ud83d"`, invalid, 2},
			{"registerPush", `"app":"android","token":"` + strings.Repeat("x", 200_000) + `"`, invalid, 2},
			{"registerPush", fmt.Sprintf(`"app":"web","token":%q`, web.Token), invalid, 2},
			{"unregisterPush", `"token":"ab"`, invalid, 2},
			{"unregisterPush", iPhone, invitation.OK, 1},
			{"registerPush", iPhone, invitation.OK, 2},
			{"unregisterPush", `"app":"ios-voip"`, invitation.OK, 1},
			{"unregisterPush", fmt.Sprintf(`"app":"web","token":%q`, web.Token), invitation.OK, 0},
			{"registerPush", iPhone, invitation.OK, 1},
			{"unregisterPush", `"app":""`, invitation.OK, 0},
		} {
			time.Sleep(time.Second) // the requests share the rate of queries
			synctest.Wait()
			if step.want == invitation.Unavailable {
				store.Fail(errors.New("connection refused"))
			}
			bob.payload(fmt.Appendf(nil, `{%q:{"requestId":"%d",%s}}`, step.frame, i+1, step.fields))
			got := bob.until("a PushAnswer", func(f wire.ServerFrame) bool { return f.Reply != nil }).Reply
			store.Fail(nil)
			rows, _ := store.Registrations(w.t.Context(), "bob")
			explained := (got.Message != "") == (got.Error == invalid) &&
				(got.RetryAfter > 0) == (got.Error == invitation.Unavailable)
			if got.ID != uint64(i+1) || got.Error != step.want || !explained || len(rows) != step.rows {
				w.t.Errorf("step %d: %+v and %d registrations, want %v and %d", i+1, got, len(rows), step.want, step.rows)
			}
		}
	})
}
