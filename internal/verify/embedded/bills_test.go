package embedded_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// biller is one node with a history, and a back end that keeps the highest rank of each bill.
type biller struct {
	*testnode.Cluster
	t *testing.T

	mu    sync.Mutex
	ranks map[string]int64
	bills map[string]string
}

func runBiller(t *testing.T, test func(*biller)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		b := &biller{t: t, ranks: map[string]int64{}, bills: map[string]string{}}
		b.Cluster = restartable(t, ringfleet.Config{
			Store: testdb.SQLite(t), API: &ringfleet.APIConfig{},
			Events: events.Config{Sinks: []events.SinkConfig{{Name: "bills", Sink: b}}},
		})
		test(b)
	})
}

func (b *biller) Deliver(_ context.Context, batch []events.Encoded) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, e := range batch {
		var m events.Message
		if err := json.Unmarshal(e.Body, &m); err != nil {
			return err
		}
		for _, bill := range m.Data.AllBills() {
			if bill.Rank > b.ranks[bill.ID] {
				b.ranks[bill.ID] = bill.Rank
				b.bills[bill.ID] = fmt.Sprintf("%s %s %.0f s", m.Data.ChannelID, bill.User, float64(bill.TalkMs)/1000)
			}
		}
	}
	return nil
}

// want first waits until a draft could have become a further bill.
func (b *biller) want(want ...string) {
	b.t.Helper()
	pass(time.Hour)
	b.mu.Lock()
	defer b.mu.Unlock()
	if got := slices.Sorted(maps.Values(b.bills)); !slices.Equal(got, want) {
		b.t.Errorf("got the bills %q, want %q", got, want)
	}
}

func (b *biller) modified(edit func(*protocol.Up)) client.Carrier {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := b.NetDial(ctx, network, address)
		return testnode.Modify(conn, edit), err
	}
	return &client.WebSocket{URLs: []string{"ws://localhost"}, NetDial: dial}
}

func (b *biller) dial(alice *client.Client) *client.Call {
	b.t.Helper()
	call, err := alice.Call(b.t.Context(), "bob", client.CallOptions{ChannelID: "order"})
	must(b.t, err)
	return call
}

func (b *biller) login(carrier client.Carrier, user invitation.User) (*client.Client, <-chan *client.Call) {
	rings := make(chan *client.Call, 1)
	options := client.Options{User: user, Device: "phone", OnCall: func(c *client.Call) { rings <- c }}
	return testnode.Dial(b.t, carrier, options), rings
}

func (b *biller) acceptByAPI(call *client.Call) {
	b.t.Helper()
	must(b.t, errorOf(b.t.Context(), b.Process("node").Node.API().AcceptInvitation,
		&apipb.AcceptInvitationRequest{InvitationId: call.ID().String()}))
}

// billedRings ring bob in different ways. Each returns the call of an app, and a function that accepts it.
var billedRings = map[string]struct {
	ring func(*biller) (call *client.Call, accept func())
	want []string
}{
	"two apps": {func(b *biller) (*client.Call, func()) {
		alice, _ := b.login(b, "alice")
		_, rings := b.login(b, "bob")
		return b.dial(alice), func() { must(b.t, (<-rings).Accept(b.t.Context(), "")) }
	}, []string{"order alice 60 s", "order bob 60 s"}},
	"the API accepts": {func(b *biller) (*client.Call, func()) {
		alice, _ := b.login(b, "alice")
		call := b.dial(alice)
		return call, func() { b.acceptByAPI(call) }
	}, []string{"order alice 60 s"}},
	"the API calls": {func(b *biller) (*client.Call, func()) {
		_, rings := b.login(b, "bob")
		must(b.t, errorOf(b.t.Context(), b.Process("node").Node.API().SendInvitation,
			&apipb.SendInvitationRequest{Caller: "alice", Callee: "bob", Key: "k", ChannelId: "order"}))
		call := <-rings
		return call, func() { must(b.t, call.Accept(b.t.Context(), "")) }
	}, []string{"order alice 60 s", "order bob 60 s"}},
}

func TestBillsOutlastAKillAroundTheAccept(t *testing.T) {
	for name, c := range billedRings {
		for _, duringRing := range []bool{true, false} {
			if duringRing && name == "the API calls" { // the only node has had the only copy of that invitation
				continue
			}
			t.Run(fmt.Sprint(name, ", during the ring: ", duringRing), func(t *testing.T) {
				runBiller(t, func(b *biller) {
					restart := func() {
						pass(time.Second)
						b.Kill("node")
						b.Start("node")
						pass(10 * time.Second)
					}
					call, accept := c.ring(b)
					if duringRing {
						restart()
					}
					accept()
					time.AfterFunc(time.Minute, func() { call.HangUp("") })
					if !duringRing {
						restart()
					}
					b.want(c.want...)
				})
			})
		}
	}
}

func TestCallsWithOneKeyThatTheAPIAcceptsHaveTheirOwnBills(t *testing.T) {
	runBiller(t, func(b *biller) {
		carrier := b.modified(func(up *protocol.Up) {
			if up.Call != nil && up.Call.Request == protocol.Send {
				up.Call.Key = "again"
			}
		})
		for _, talk := range []time.Duration{time.Second, 300 * time.Second} {
			alice, _ := b.login(carrier, "alice")
			call := b.dial(alice)
			b.acceptByAPI(call)
			pass(talk)
			call.HangUp("")
			pass(10 * time.Second)
			must(b.t, alice.Close())
			pass(20 * time.Minute)
		}
		b.want("order alice 1 s", "order alice 300 s")
	})
}

func TestACallerWhoAvoidsTheCalleesLegAddsOnlyToItsOwnBill(t *testing.T) {
	runBiller(t, func(b *biller) {
		alice, _ := b.login(b.modified(func(up *protocol.Up) {
			if up.Talk != nil && up.Talk.Leg != nil {
				up.Talk.Leg.PeerDevice = "other"
			}
		}), "alice")
		_, rings := b.login(b, "bob")
		outgoing, incoming := b.dial(alice), <-rings
		must(b.t, incoming.Accept(b.t.Context(), ""))
		pass(20 * time.Second)
		incoming.HangUp("")
		pass(80 * time.Second)
		outgoing.HangUp("")
		b.want("order alice 100 s", "order alice 20 s", "order bob 20 s")
	})
}

func TestAForgedTicketDoesNotChooseTheChannel(t *testing.T) {
	forged := ticket.Keys{[]byte("not the key")}.Seal(ticket.Holder{}, &ticket.Ticket{
		Others: []ticket.Seat{{User: "alice"}}, Identity: ticket.Identity{Serial: 7, ChannelID: "somebody-else"},
	})
	runBiller(t, func(b *biller) {
		alice, _ := b.login(b, "alice")
		_, rings := b.login(b.modified(func(up *protocol.Up) {
			switch {
			case up.Talk == nil || up.Talk.Leg == nil:
			case up.Talk.Leg.Answered:
				up.Talk.Leg.Ticket, up.Talk.Leg.ChannelID = forged, "somebody-else"
			default: // so that the first report of the real leg has the ticket
				up.Talk.Leg.ID = invitation.NewID("x", "y", "z")
			}
		}), "bob")
		call := b.dial(alice)
		must(b.t, (<-rings).Accept(b.t.Context(), ""))
		pass(20 * time.Second)
		call.HangUp("")
		b.want("order alice 20 s", "order bob 20 s")
	})
}
