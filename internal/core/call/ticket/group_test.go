package ticket_test

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

func TestTheLargestGroupFitsIntoATicket(t *testing.T) {
	user := invitation.User(strings.Repeat("u", invitation.MaxUser))
	g := &ticket.Group{Charter: ticket.Charter{
		Caller: user, Callee: user, Started: 1 << 42, ChannelID: strings.Repeat("c", invitation.MaxChannel),
	}}
	const long = 1000 * time.Hour
	g.Detailed = true
	for range invitation.MaxRoster {
		g.Members = append(g.Members, ticket.Member{
			User: user, Name: strings.Repeat("n", 128), Device: invitation.Device(user[:invitation.MaxDevice]), Stay: 1 << 42,
			Rank: 1 << 63, LegID: 1 << 31, Comebacks: 1 << 31, Held: 1000 * time.Hour, Status: ticket.Seated, Away: true,
			Detail: ticket.Detail{
				Talk: long, Since: long, Earlier: ticket.Tally{Until: long, Talk: long, Rough: true}, Vouched: long,
				MaxStay: long, Inviter: user, Covered: 1<<invitation.MaxRoster - 1, Media: protocol.MediaStopped,
				Confirmed: true, Estimate: true, ReportedTalk: long, Invitation: 1<<32 - 1,
				End: &protocol.CallEnd{
					Reason: invitation.CallLoggedOut, By: invitation.Caller, TimeLimit: true, NoMedia: true,
				},
			},
		})
	}
	keys := ticket.Keys{[]byte("key")}
	full := &ticket.Group{Charter: g.Charter, Members: g.Members[:invitation.MaxMembers], Detailed: true}
	fullText := keys.Seal(ticket.Holder{}, &ticket.Ticket{Group: full})
	if got := keys.Open(ticket.Holder{}, fullText); !reflect.DeepEqual(got.Group, full) {
		t.Errorf("a full call is read as %+v", got.Group)
	}
	text := keys.Seal(ticket.Holder{}, &ticket.Ticket{Group: g, Arrived: true})
	if len(text) > invitation.MaxTicket {
		t.Fatalf("the ticket has %d bytes", len(text))
	}
	got := keys.Open(ticket.Holder{}, text)
	want := g.Members[0]
	want.Detail = ticket.Detail{}
	if !got.Arrived || got.Group.Charter != g.Charter || got.Group.Members[0] != want {
		t.Errorf("got %+v", got)
	}
}

// The directory prepares an invitation from a claim, and a claim has no details.
func TestAnInvitationHasTheSerialOfAGroupWithoutDetails(t *testing.T) {
	g := &ticket.Group{Charter: ticket.Charter{Caller: "ann", Serial: 42}, Members: []ticket.Member{{User: "ann"}}}
	if got := ticket.ParseGroup(g.Addition("ben").Seats); got.Serial != g.Serial || got.Detailed {
		t.Errorf("got %+v", got)
	}
}
