package ticket_test

import (
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/call/ticket"
	"github.com/ringfleet/ringfleet/invitation"
)

func TestTheLargestGroupFitsIntoATicket(t *testing.T) {
	user := invitation.User(strings.Repeat("u", invitation.MaxUser))
	g := &ticket.Group{Charter: ticket.Charter{
		Caller: user, Callee: user, Started: 1 << 42, ChannelID: strings.Repeat("c", invitation.MaxChannel),
	}}
	for range invitation.MaxRoster {
		g.Members = append(g.Members, ticket.Member{
			User: user, Name: strings.Repeat("n", 128), Device: invitation.Device(user[:invitation.MaxDevice]), Stay: 1 << 42,
			Rank: 1 << 63, LegID: 1 << 31, Comebacks: 1 << 31, Held: 1000 * time.Hour, Status: ticket.Seated, Away: true,
		})
	}
	keys := ticket.Keys{[]byte("key")}
	text := keys.Seal(ticket.Holder{}, &ticket.Ticket{Group: g, Arrived: true})
	if len(text) > invitation.MaxTicket {
		t.Fatalf("the ticket has %d bytes", len(text))
	}
	got := keys.Open(ticket.Holder{}, text)
	if !got.Arrived || got.Group.Charter != g.Charter || got.Group.Members[0] != g.Members[0] {
		t.Errorf("got %+v", got)
	}
}
