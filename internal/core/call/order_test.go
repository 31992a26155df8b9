package call

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/invitation"
)

// inquiryAfter returns a question for the orders of a phone that has talked for some time.
func inquiryAfter(talk time.Duration) *Envelope {
	var seat Seat
	seat.Source, seat.Talk = Measured, talk
	seat.Device = "phone"
	return &Envelope{Route: facts.Lookup, Sync: &Sync{ID: invitation.ID{1}, Own: seat, Yours: seat}}
}

func TestALimitSparesALaterCallWithTheSameID(t *testing.T) {
	removal := OrderedLimit{ID: invitation.ID{1}, Limit: Limit{Version: 9}}
	limits := []StandingLimit{{OrderedLimit: removal, Age: 10 * time.Minute}}
	for talk, want := range map[time.Duration]bool{10 * time.Minute: true, time.Minute: false} {
		if got := EnforceLimit(limits, inquiryAfter(talk)) != nil; got != want {
			t.Errorf("a call of %v gets the limit: %t, want %t", talk, got, want)
		}
	}
}

func TestEndDeviceSparesALaterLoginInAnOlderCall(t *testing.T) {
	orders := []Order{{Device: "phone", Age: time.Minute, Reason: invitation.CallLoggedOut, LastLogin: 100}}
	for login, want := range map[uint64]bool{100: true, 101: false} {
		e := inquiryAfter(time.Hour)
		e.Sync.Seen.Number = facts.LoginNumber(login) + 3
		if got := Enforce(orders, e) != nil; got != want {
			t.Errorf("the call of login %d ends: %t, want %t", login, got, want)
		}
	}
}
