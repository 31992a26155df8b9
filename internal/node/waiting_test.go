package node_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// ticketKeeper is a carrier that keeps the last view with a ticket.
type ticketKeeper struct {
	wire.Receiver

	node *ringfleet.Node
	view atomic.Pointer[protocol.LegView]
}

// Dial implements client.Carrier.
func (k *ticketKeeper) Dial(ctx context.Context, login invitation.Login, to client.Receiver) (client.Link, error) {
	k.Receiver = wire.ReceiverOf(to)
	return k.node.Dial(ctx, login, k)
}

// Receive implements wire.Receiver.
func (k *ticketKeeper) Receive(down protocol.Down) {
	if t := down.Talk; t != nil && t.View != nil && t.View.Ticket != "" {
		k.view.Store(t.View)
	}
	k.Receiver.Receive(down)
}

func TestAWaitingTicketAndAnAddReviveNoCall(t *testing.T) {
	runOffice(t, "a transfer", nil, func(o *office) {
		ctx, keeper := o.t.Context(), &ticketKeeper{node: o.Nodes()[1]}
		eve := &extension{Client: testnode.Dial(o.t, keeper, client.Options{User: "eve", Device: "d", Groups: true})}
		atEve, atDesk := o.connect(eve, o.desk)
		o.must(atDesk.Transfer(ctx, "doctor", client.CallOptions{}))
		o.ringing(o.doctor)
		o.wait(5 * time.Second)
		kept := keeper.view.Load()
		atEve.HangUp("")
		o.wait(15 * time.Second)

		raw := loginRaw(o.t, o.Nodes()[2], invitation.Login{User: "eve", Device: "d", Groups: true})
		o.wait(time.Second)
		raw.say(protocol.Up{Talk: &protocol.Talk{Leg: &protocol.Leg{
			ID: kept.ID, LegID: kept.LegID, Side: invitation.Caller, Peer: o.desk.User(), Answered: true,
			Joinable: true, KeepsTicket: true, Ticket: kept.Ticket, Group: &protocol.LegGroup{ID: kept.Roster.ID},
		}}})
		_, err := raw.link.Request(ctx, wire.Add{Add: protocol.Add{To: kept.ID, User: "doctor", Key: "again"}})
		o.same("the cause", causeOf(err), invitation.NoSuchCall)
		o.wait(time.Minute)
		o.same("further rings", len(o.doctor.rings)+len(o.desk.rings), 0)
	})
}

func TestAUserWithLowLimitsRestartsInACall(t *testing.T) {
	oneCallAMinute := func(c *ringfleet.Config) { c.UserLimits.SendRate, c.UserLimits.SendBurst = 1.0/60, 2 }
	runOffice(t, "three restarts", oneCallAMinute, func(o *office) {
		for range 3 {
			o.must(o.patient.Close())
			o.patient = o.plugIn(1, client.Options{User: "patient", Device: "phone"})
			o.wait(time.Second)
			joined, err := o.patient.Join(o.t.Context(), o.atPatient.ID())
			o.must(err)
			o.wait(time.Second)
			o.expectTalk(joined, o.atDesk, "patient", o.desk.User())
		}
	})
}
