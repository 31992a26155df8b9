package ticket_test

import (
	"encoding/base64"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/invitation"
)

func TestOnlyNodesReadTheRingsThatFit(t *testing.T) {
	ring := ticket.Ring{
		ID: invitation.ID{2}, Guest: "doctor", After: 3, Inviter: "desk", Transfer: true, For: time.Minute,
		Record: "a difficult patient",
	}
	tooLarge := ticket.Ring{Record: strings.Repeat("x", invitation.MaxTicket)}
	rotated := ticket.Keys{[]byte("new key"), keys[0]}
	for _, observations := range []string{"", "log"} {
		group := &ticket.Group{Members: []ticket.Member{{User: "alice"}}, Detailed: true, Observations: observations}
		text := keys.Seal(holder, &ticket.Ticket{Group: group, Rings: []ticket.Ring{tooLarge, ring}})
		got := rotated.Open(holder, text)
		if got == nil || !slices.Equal(got.Rings, []ticket.Ring{ring}) || got.Group.Observations != observations {
			t.Errorf("got %+v", got)
		}
		raw, _ := base64.RawURLEncoding.DecodeString(text)
		if strings.Contains(string(raw), ring.Record) || ticket.Unverified(text).Rings != nil {
			t.Error("the ring can be read without a key")
		}
	}
}

func TestRingsLoseTheirContentFirst(t *testing.T) {
	ended, short := ticket.Ring{ID: invitation.ID{1}, For: time.Minute}, ticket.Ring{Record: "short"}
	large := ticket.Ring{Record: strings.Repeat("x", 8000), Short: short.Record}
	medium := ticket.Ring{Record: strings.Repeat("x", 4000), Short: short.Record}
	group := &ticket.Group{Members: []ticket.Member{{User: "alice"}}, Detailed: true}
	rings := []ticket.Ring{ended, large, large, large, medium, medium}
	text := keys.Seal(holder, &ticket.Ticket{Group: group, Rings: rings})
	want := []ticket.Ring{ended, short, short, short, {Record: medium.Record}, short}
	if got := keys.Open(holder, text).Rings; !slices.Equal(got, want) {
		t.Errorf("a ticket of %d bytes has the rings %.20v", len(text), got)
	}
}
