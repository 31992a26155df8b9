package pushes

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/outbound/push/provider"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
)

// important returns an invitation that no rate limits.
func (w *world) important(callee invitation.User) *fakeInvitation {
	i := w.invitation(callee)
	i.stage.View.Terms.Important = true
	return i
}

func TestMuchCalledUserFillsOnlyAPartOfTheLane(t *testing.T) {
	inBubble(t, true, func(w *world) {
		w.delays["fcm"] = 20 * time.Second
		for d := range push.MaxRegistrations {
			w.add("hotline", invitation.Device(fmt.Sprint(d)), "fcm", fmt.Sprint(d))
		}
		for range (maxQueue+maxRequests)/push.MaxRegistrations + 1 {
			w.important("hotline").offline()
		}
		w.sent = nil
		w.add("bob", "phone", "fcm", "phone")
		w.invitation("bob").offline()
		w.expect("ring phone at 0s")
	})
}

func TestQueuedRingIsDroppedWhenTheCallEnds(t *testing.T) {
	inBubble(t, false, func(w *world) {
		w.delays["fcm"] = time.Second
		w.add("bob", "phone", "fcm", "phone")
		for range maxRequests {
			w.important("bob").offline()
		}
		i := w.important("bob").offline().canceled(invitation.CallerCanceled)
		time.Sleep(time.Minute)
		i.expectRecords("ring Overtaken")
	})
}

func TestHostIsPausedWhenItThrottlesEverybody(t *testing.T) {
	inBubble(t, false, func(w *world) {
		w.add("bob", "phone", "fcm", "phone")
		throttle := func(tokens, users int) {
			for n := range tokens {
				user, token := invitation.User(fmt.Sprint("user", n%users)), fmt.Sprint(w.keys)
				w.add(user, "phone", "fcm", token)
				w.scripts[token] = []provider.Verdict{{Action: provider.Retry, After: time.Hour, Scope: provider.ScopeToken}}
				w.important(user).offline()
			}
		}
		for range 2 { // bob's accepted push starts a new count
			throttle(40, 19)
			w.invitation("bob").offline().expectRecords("ring")
		}
		throttle(20, 20)
		i := w.invitation("bob").offline()
		time.Sleep(11 * time.Second)
		i.expectRecords("ring Paused, ring")
	})
}

// stuckStore does not answer lookups of bob.
type stuckStore struct{ push.Store }

func (s stuckStore) Registrations(ctx context.Context, user invitation.User) ([]push.Registration, error) {
	if user == "bob" {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return s.Store.Registrations(ctx, user)
}

func TestOneUsersRequestsLeaveRoomAtTheStore(t *testing.T) {
	inBubble(t, false, func(w *world) {
		w.store = stuckStore{w.store}
		for range maxChanges {
			go func() { _ = w.unregisterDevice(w.t.Context(), push.Registration{User: "bob", App: "fcm"}) }()
			w.important("bob").offline()
		}
		synctest.Wait()
		w.add("carol", "phone", "fcm", "phone")
		w.invitation("carol").offline().expectRecords("ring")
	})
}

func TestClosesDoNotQueueForAStoreThatHangs(t *testing.T) {
	inBubble(t, false, func(w *world) {
		w.add("bob", "phone", "fcm", "phone")
		var calls []*fakeInvitation
		for range 3 * maxLookups {
			calls = append(calls, w.important("bob").offline())
		}
		w.store = stuckStore{w.store}
		for _, i := range calls {
			i.canceled(invitation.CallerCanceled)
		}
		time.Sleep(lookupTimeout * 3 / 2)
		for _, i := range calls {
			i.expectRecords("ring, close")
		}
	})
}
