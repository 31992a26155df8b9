package ticket

import (
	"math"
	"testing"

	"github.com/ringfleet/ringfleet/invitation"
)

// seatsWith returns a group of one ringing member, as a faulty node could write it.
func seatsWith(heldMs, status uint64) string {
	b := appendNumbers(appendTexts(nil, "id", "alice", "bob", ""), 0, 0, 1)
	return string(appendNumbers(appendTexts(b, "zoe", "Zoë", "car"), 0, 0, 0, 0, heldMs, status, 2))
}

func TestGroupIsReadAsItIsWritten(t *testing.T) {
	for _, heldMs := range []uint64{0, 9223372036855, 18446744073710, math.MaxUint64} {
		for status := range uint64(Removed) + 1 {
			first := ParseGroup(seatsWith(heldMs, status))
			if again := ParseGroup(first.Addition("bob").Seats); again.Members[0] != first.Members[0] {
				t.Errorf("%+v is passed on as %+v", first.Members[0], again.Members[0])
			}
		}
	}
}

func TestAGroupWithTooManyMembersIsMalformed(t *testing.T) {
	g := &Group{Members: make([]Member, invitation.MaxRoster+1)}
	if Unverified(Keys{{1}}.Seal(Holder{}, &Ticket{Group: g})) != nil {
		t.Error("the ticket is read")
	}
}

func TestUnknownStatusIsMalformed(t *testing.T) {
	for _, status := range []uint64{uint64(Removed) + 1, 256 + uint64(Seated)} {
		if g := ParseGroup(seatsWith(0, status)); g != nil {
			t.Errorf("the status %d is read as %+v", status, g.Members)
		}
	}
}
