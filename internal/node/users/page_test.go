package users

import (
	"slices"
	"testing"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/invitation"
)

func TestAPageAsksOnlyItsOwnInvitations(t *testing.T) {
	const gone = 12
	var ids []invitation.ID
	for n := byte(200); n > 0; n-- {
		ids = append(ids, invitation.ID{n})
	}
	asked := 0
	found, err := page{after: invitation.ID{10}, size: 3}.collect(ids, func(ids []invitation.ID) (*peerwire.Known, error) {
		asked += len(ids)
		known := new(peerwire.Known)
		for _, id := range ids {
			if id[0] != gone {
				view := protocol.View{Terms: &protocol.Terms{ID: id}}
				known.Invitations = append(known.Invitations, peerwire.KnownInvitation{View: view})
			}
		}
		return known, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	var got []byte
	for _, i := range found.Invitations {
		got = append(got, i.View.Terms.ID[0])
	}
	if want := []byte{11, 13, 14}; !slices.Equal(got, want) || asked != 4 {
		t.Errorf("got the invitations %v after %d lookups, want %v after 4", got, asked, want)
	}
}
