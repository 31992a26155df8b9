package node_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// ticketTap is a carrier that keeps the frames of calls from its client, so that the test can play the leg.
type ticketTap struct {
	client.Carrier
	link   wire.Link
	ticket atomic.Value
}

type tappedReceiver struct {
	wire.Receiver
	tap *ticketTap
}

func (r tappedReceiver) Receive(d protocol.Down) {
	if d.Talk == nil {
		r.Receiver.Receive(d)
	} else if v := d.Talk.View; v != nil && v.Ticket != "" {
		r.tap.ticket.Store(v.Ticket)
	}
}

func (p *ticketTap) Dial(ctx context.Context, l invitation.Login, to client.Receiver) (client.Link, error) {
	link, err := p.Carrier.Dial(ctx, l, tappedReceiver{wire.ReceiverOf(to), p})
	p.link = wire.LinkOf(link)
	return link, err
}

// The caller uses a key again, and reports the second call with the ticket of the first.
func TestAnEarlierTicketDoesNotReplaceTheTag(t *testing.T) {
	t.Parallel()
	runEnding(t, "the ticket has expired", func(e *ending) {
		tap := &ticketTap{Carrier: e.Nodes()[0]}
		rider := testnode.Dial(e.t, tap, client.Options{User: "rider", Device: "phone"})
		id := invitation.NewID("rider", "phone", "k")
		say := func(l protocol.Leg) {
			l.ID, l.LegID, l.Side, l.Peer, l.PeerDevice, l.PeerSeen = id, 7, invitation.Caller, "bob", "phone", true
			l.Answered, l.KeepsTicket = true, true
			e.must(tap.link.Say(protocol.Up{Talk: &protocol.Talk{Leg: &l}}))
		}
		talk := func(tag, ticket string) *client.Call {
			e.tagCalls(tag)
			inv := rider.NewLocalInvitation("bob")
			e.must(inv.SetKey("k"))
			e.must(inv.Send(e.t.Context()))
			e.wait(time.Second)
			if len(e.bob.rings) == 0 {
				e.t.Fatal("no ring", tag, inv.State())
			}
			in := <-e.bob.rings
			e.must(in.Accept(e.t.Context(), ""))
			e.wait(100 * time.Millisecond)
			say(protocol.Leg{Ticket: ticket})
			e.wait(10 * time.Second)
			return in
		}
		hangUp := func(in *client.Call) {
			in.HangUp("")
			e.wait(time.Second)
			say(
				protocol.Leg{Talk: 10 * time.Second, End: &protocol.CallEnd{Reason: invitation.CallHungUp, By: invitation.Callee}},
			)
		}
		in := talk("trip-1", "")
		ticket, _ := tap.ticket.Load().(string)
		hangUp(in)
		e.must(rider.Close())
		e.must(e.bob.Close())
		e.wait(45 * time.Minute)
		e.bob = e.login("bob", "b")
		rider = testnode.Dial(e.t, tap, client.Options{User: "rider", Device: "phone"})
		in = talk("trip-2", ticket)
		e.endTag("rider", "trip-2")
		e.expectEnd(in, time.Second, invitation.CallHungUp)
	})
}
