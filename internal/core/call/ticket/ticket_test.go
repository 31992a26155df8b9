package ticket_test

import (
	"reflect"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/invitation"
)

var (
	keys    = ticket.Keys{[]byte("key")}
	holder  = ticket.Holder{ID: invitation.ID{1}, User: "alice", Device: "phone", Side: invitation.Caller, LegID: 7}
	content = &ticket.Ticket{
		IssuedAt: 1_800_000_000_000, Rank: 1 << 32, Talk: time.Minute, MaxTalk: time.Hour, LimitVersion: 1,
		Others: []ticket.Seat{
			{User: "bob", Device: "car", LegID: 8, Rank: 1, Talk: time.Minute, Held: time.Second, Joinable: true},
			{User: "zoë", Video: true, ChannelID: "room"},
		},
	}
)

// sample must open in every later release, because calls go on during an upgrade.
const sample = "gKDxwrE0gICAgBDg1AOA3dsBAQIDYm9iA2NhcgAIAeDUA-gHAQAEem_DqwAEcm9vbQAAAA" +
	"AAAZ2Ge72pM1kqal2UyYoK8vQ"

func TestSampleOpens(t *testing.T) {
	for _, text := range []string{sample, keys.Seal(holder, content)} {
		if got := keys.Open(holder, text); !reflect.DeepEqual(got, content) {
			t.Errorf("got %+v; the content is now sealed as %s", got, keys.Seal(holder, content))
		}
	}
}

func TestTicketIsForOneLeg(t *testing.T) {
	for _, change := range []func(*ticket.Holder){
		func(h *ticket.Holder) { h.ID[5]++ },
		func(h *ticket.Holder) { h.User, h.Device = "alicep", "hone" },
		func(h *ticket.Holder) { h.Device = "tablet" },
		func(h *ticket.Holder) { h.Side = invitation.Callee },
		func(h *ticket.Holder) { h.LegID++ },
	} {
		other := holder
		if change(&other); keys.Open(other, sample) != nil {
			t.Errorf("it opens for %+v", other)
		}
	}
}

func TestChangedTicketDoesNotOpen(t *testing.T) {
	for i := range len(sample) - 1 { // the last character has unused bits
		changed := []byte(sample)
		if changed[i] ^= 1; keys.Open(holder, string(changed)) != nil || keys.Open(holder, sample[:i]) != nil {
			t.Errorf("it opens after a change at byte %d", i)
		}
	}
}

func TestIdentityOutlastsATicket(t *testing.T) {
	identity := ticket.Identity{Serial: 1_800_000_000_000, ChannelID: "room"}
	pair := *content
	pair.Identity = identity
	group := &ticket.Group{Charter: ticket.Charter{Serial: identity.Serial}, Detailed: true, Rebuilt: true}
	for _, want := range []*ticket.Ticket{&pair, {Identity: identity, Unpaired: "bob"}, {Unpaired: "bob"}, {Group: group}} {
		if got := keys.Open(holder, keys.Seal(holder, want)); !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

func TestAnAbsenceOutlastsATicket(t *testing.T) {
	for _, identity := range []ticket.Identity{{}, {Serial: 1}, {Tag: "trip"}} {
		for _, away := range []bool{false, true} {
			want := *content
			want.Identity, want.OtherAway = identity, away
			text := keys.Seal(holder, &want)
			if got := keys.Open(holder, text); !reflect.DeepEqual(got, &want) {
				t.Errorf("got %+v, want %+v", got, want)
			}
			if got := ticket.Unverified(text); got.OtherAway != away {
				t.Errorf("without the key got %+v, want %+v", got, want)
			}
		}
	}
}
