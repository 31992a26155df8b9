package pushes

import (
	"errors"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/outbound/push/provider"
	"github.com/ringfleet/ringfleet/invitation"
)

func TestSinglePolicyRingsTheDeviceThatRegisteredLast(t *testing.T) {
	inBubble(t, false, func(w *world) {
		w.add("bob", "old", "fcm", "old")
		w.add("bob", "new", "fcm", "new")
		w.invitation("bob").seenBy("desk").acceptedBy("desk").expectRecords("")
		i := w.invitation("bob").offline()
		w.expect("ring new at 0s")
		if p := w.last; p.Content != "" || !p.ContentOmitted || time.Until(p.ExpiresAt) != 30*time.Second {
			t.Errorf("the ring is %+v", p)
		}
		time.Sleep(80 * time.Second) // after ringing_url, an invitation lasts longer than its ring push
		i.canceled(invitation.CallerCanceled).expectRecords("ring OtherDevice, ring, close")
		w.expect("missed new at 1m20s")
	})
}

func TestMultiPolicyRingsTheDevicesThatDoNotShowTheCall(t *testing.T) {
	inBubble(t, true, func(w *world) {
		for _, device := range []invitation.Device{"desk", "phone", "tablet"} {
			w.add("bob", device, "fcm", string(device))
		}
		i := w.invitation("bob").seenBy("desk")
		w.expect("ring phone at 0s", "ring tablet at 0s")
		w.add("bob", "phone-again", "fcm", "phone") // the woken app has a new device name
		i.acceptedBy("phone-again")
		w.expect("close tablet at 0s")
		if w.last.Reason != "ANSWERED_ELSEWHERE" {
			t.Errorf("the close is %+v", w.last)
		}

		w.invitation("bob").offline().seenBy("desk").canceled(invitation.AnsweredElsewhere)
		w.expect("ring desk at 0s", "ring phone at 0s", "ring tablet at 0s",
			"close desk at 0s", "close phone at 0s", "close tablet at 0s")
	})
}

func TestIPhoneRingsByVoIPAndGetsTheMissedCallAsAnAlert(t *testing.T) {
	inBubble(t, false, func(w *world) {
		w.add("bob", "iphone", "voip", "voip")
		w.add("bob", "iphone", "alert", "alert")
		w.invitation("bob").offline().canceled(invitation.CallerCanceled)
		w.expect("ring voip at 0s", "missed alert at 0s")
		w.invitation("bob").offline().acceptedBy("desk")
		w.expect("ring voip at 0s")

		w.scripts["voip"] = []provider.Verdict{{Action: provider.Skip, Status: 400, Reason: "DeviceTokenNotForTopic"}}
		w.invitation("bob").offline().acceptedBy("desk")
		w.expect("ring voip at 0s", "ring alert at 0s", "close alert at 0s")
		w.invitation("bob").offline().expectRecords("ring Skipped, ring")
		w.expect("ring alert at 0s")
	})
}

func TestPhoneThatChangesHandsGetsNothingMoreOfTheEarlierUser(t *testing.T) {
	inBubble(t, true, func(w *world) {
		w.add("bob", "one", "fcm", "rung")
		w.add("bob", "two", "fcm", "waits")
		w.scripts["waits"] = []provider.Verdict{{Action: provider.Retry, Status: 503, After: 10 * time.Second}}
		i := w.invitation("bob").offline()
		w.expect("ring rung at 0s", "ring waits at 0s")
		w.add("carol", "one", "fcm", "rung")
		w.add("carol", "two", "fcm", "waits")
		time.Sleep(20 * time.Second)
		i.canceled(invitation.CallerCanceled)
		w.expect()
	})
}

func TestRingIsRetriedUntilItIsOfNoUse(t *testing.T) {
	for name, tt := range map[string]struct {
		end     func(*fakeInvitation)
		more    []string
		records string
	}{
		"expiry": {
			func(*fakeInvitation) {}, []string{"ring phone at 20s"}, "ring Down, ring Down, ring Down, ring RetryTooLate",
		},
		"close": {
			func(i *fakeInvitation) { i.canceled(invitation.CallerCanceled) }, nil, "ring Down, ring Down, ring Ended",
		},
		"seen": {func(i *fakeInvitation) { i.seenBy("phone") }, nil, "ring Down, ring Down, ring Acknowledged"},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, false, func(w *world) {
				w.add("bob", "phone", "fcm", "phone")
				w.scripts["phone"] = []provider.Verdict{
					{Action: provider.Retry, Status: 503, Reason: "Down", After: 10 * time.Second},
				}
				i := w.invitation("bob").offline()
				time.Sleep(15 * time.Second)
				w.expect("ring phone at 0s", "ring phone at 10s")
				tt.end(i)
				time.Sleep(time.Minute)
				w.expect(tt.more...)
				i.expectRecords(tt.records)
			})
		})
	}
}

func TestCloseWaitsOnlyForTheRingOfItsOwnDevice(t *testing.T) {
	inBubble(t, true, func(w *world) {
		w.add("bob", "one", "fcm", "slow/1")
		w.add("bob", "two", "fcm", "fast/1")
		w.delays["slow"] = 5 * time.Second
		w.scripts["slow/1"] = []provider.Verdict{{Action: provider.Retry, Reason: "Timeout"}, {Action: provider.Delivered}}
		w.invitation("bob").offline().canceled(invitation.CallerCanceled)
		time.Sleep(time.Minute)
		w.expect("ring slow/1 at 0s", "ring fast/1 at 0s", "missed fast/1 at 0s", "missed slow/1 at 5s")
	})
}

func TestRingsWaitForTheStore(t *testing.T) {
	inBubble(t, false, func(w *world) {
		w.add("bob", "phone", "fcm", "phone")
		w.database.Fail(errors.New("connection refused"))
		expires := w.invitation("bob").offline()
		time.Sleep(25 * time.Second)
		waits := w.invitation("bob").offline()
		missed := w.invitation("bob").offline().canceled(invitation.CallerCanceled)
		time.Sleep(7500 * time.Millisecond)
		w.database.Fail(nil)
		time.Sleep(time.Minute)
		w.expect("ring phone at 33s", "missed phone at 33s")
		missed.expectRecords("ring StoreUnavailable, close")
		expires.expectRecords("ring StoreUnavailable, ring Expired")
		waits.expectRecords("ring StoreUnavailable, ring")
	})
}

func TestInvitationFromAnotherNodeClosesItsRings(t *testing.T) {
	inBubble(t, true, func(w *world) {
		w.add("bob", "iphone", "voip", "voip")
		w.add("bob", "iphone", "alert", "alert")
		w.add("bob", "android", "fcm", "android")
		i := w.invitation("bob")
		i.stage.OfflineKnown = true
		i.canceled(invitation.CallerCanceled)
		w.expect("missed alert at 0s", "missed android at 0s")
		i.stage.Guessed = true // the other node has reported the end
		i.canceled(invitation.CallerCanceled)
		w.expect()
	})
}

func TestCallerWakesACalleeTenTimesAMinute(t *testing.T) {
	inBubble(t, false, func(w *world) {
		w.add("bob", "phone", "fcm", "phone")
		for range ringsPerMinute {
			w.invitation("bob").offline().expectRecords("ring")
			time.Sleep(time.Second)
		}
		w.invitation("bob").offline().canceled(invitation.CallerCanceled).expectRecords("ring RateLimited")
		w.invitation("carol").offline().expectRecords("ring NoRegistration")
		important := w.invitation("bob")
		important.stage.View.Terms.Important = true
		important.offline().expectRecords("ring")
		time.Sleep(50 * time.Second)
		w.invitation("bob").offline().expectRecords("ring")
		w.invitation("bob").offline().expectRecords("ring RateLimited")
	})
}
