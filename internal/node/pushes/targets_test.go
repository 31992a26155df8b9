package pushes

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/outbound/push/provider"
	"github.com/ringfleet/ringfleet/invitation"
)

var deadToken = []provider.Verdict{{Action: provider.Dead, Status: 410}}

func TestNextDeviceRingsIfTheNewestCannotBePushed(t *testing.T) {
	for name, verdict := range map[string]provider.Verdict{
		"dead":          deadToken[0],
		"rejected":      {Action: provider.Skip, Status: 400},
		"misconfigured": {Action: provider.Misconfigured, Status: 403},
		"dropped":       {Action: provider.Dropped, Status: 400},
		"throttled":     {Action: provider.Retry, Status: 429, After: time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, false, func(w *world) {
				w.add("bob", "oldest", "fcm", "oldest")
				w.add("bob", "iphone", "voip", "voip")
				w.add("bob", "iphone", "alert", "alert")
				w.add("bob", "sold", "voip", "sold-voip")
				w.add("bob", "sold", "alert", "sold-alert")
				w.add("bob", "newest", "fcm", "newest")
				w.scripts["newest"] = []provider.Verdict{verdict}
				w.scripts["sold-voip"], w.scripts["sold-alert"] = deadToken, deadToken
				w.invitation("bob").offline().canceled(invitation.CallerCanceled)
				w.expect("ring newest at 0s", "ring sold-voip at 0s", "ring sold-alert at 0s", "ring voip at 0s",
					"missed alert at 0s")
			})
		})
	}
}

func TestNextDeviceRingsIfTheNewestSignsOutBeforeItsRetry(t *testing.T) {
	inBubble(t, false, func(w *world) {
		w.add("bob", "old", "fcm", "old")
		w.add("bob", "new", "fcm", "new")
		w.scripts["new"] = failsOnce
		w.invitation("bob").offline()
		w.add("carol", "new", "fcm", "new")
		time.Sleep(time.Minute)
		w.expect("ring new at 0s", "ring old at 10s")
	})
}

func TestNextDeviceRingsAfterAMove(t *testing.T) {
	twoNodes(t, func(a, b *world) {
		for _, name := range []string{"good", "second", "first"} {
			a.add("bob", invitation.Device(name), "fcm", name)
		}
		a.scripts["first"], a.scripts["second"] = deadToken, []provider.Verdict{failsOnce[0], deadToken[0]}
		a.invitation("bob").offline().arriveAt(b).offline().canceled(invitation.CallerCanceled)
		a.expect("ring first at 0s", "ring second at 0s", "ring second at 0s", "ring good at 0s", "missed good at 0s")
	})
}

// The login of a second woken device would log the ringing device out.
func TestNextDeviceSleepsWhileAnotherMayRing(t *testing.T) {
	for name, test := range map[string]func(*world){
		"a connected device rings": func(w *world) {
			w.invitation("bob").offline().seenBy("desk")
			w.expect("ring slow/new at 0s")
		},
		"another token of the device works": func(w *world) {
			w.add("bob", "new", "alert", "alert")
			w.invitation("bob").offline()
			w.expect("ring slow/new at 0s", "ring alert at 0s")
		},
		"the push may have arrived": func(w *world) {
			w.scripts["slow/new"] = []provider.Verdict{{Action: provider.Retry, After: time.Minute}}
			w.invitation("bob").offline()
			w.expect("ring slow/new at 0s")
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, false, func(w *world) {
				w.add("bob", "old", "fcm", "old")
				w.add("bob", "new", "fcm", "slow/new")
				w.scripts["slow/new"], w.delays["slow"] = deadToken, time.Second
				test(w)
				time.Sleep(time.Minute)
				w.expect()
			})
		})
	}
}

func TestIPhoneThatRegistersOneTokenUnderANewNameRingsOnce(t *testing.T) {
	for _, allDevices := range []bool{false, true} {
		for _, again := range []string{"voip", "alert"} {
			inBubble(t, allDevices, func(w *world) {
				w.add("bob", "first-start", "voip", "voip")
				w.add("bob", "first-start", "alert", "alert")
				w.add("bob", "second-start", again, again)
				w.invitation("bob").offline().canceled(invitation.CallerCanceled)
				w.expect("ring voip at 0s", "missed alert at 0s")
			})
		}
	}
}
