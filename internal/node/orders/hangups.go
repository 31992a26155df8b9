package orders

import (
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/node/replication"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// margin is added to the age of a hang-up. It protects a call that was answered just after the order from the errors of
// clocks and of the talk time.
const margin = time.Second

func hangUpKind(arrived func(invitation.User)) kind[sqlstore.Order] {
	return kind[sqlstore.Order]{
		spec:     replication.Spec[*sqlstore.Order]{Name: "orders", Encode: encodeHangUp, Decode: decodeHangUp},
		lifetime: call.OrderTime,
		perUser:  maxPerUser,
		header: func(o *sqlstore.Order) header {
			return header{o.User, string(o.Device) + "\n" + o.ID.String(), o.At}
		},
		compare:    func(a, b *sqlstore.Order) int { return a.At.Compare(b.At) },
		size:       func(o *sqlstore.Order) int { return len(o.Text) },
		arrived:    arrived,
		matchesRow: func(o, row *sqlstore.Order) bool { return o.At.Sub(row.At) <= margin },
	}
}

// Put remembers a new hang-up. awaitCopy waits briefly until a second node has it. A missing copy is no error, because
// the table keeps trying, and an order must not depend on a further node.
func (s *Orders) Put(user invitation.User, o call.Order) (awaitCopy func(context.Context)) {
	return s.hangUps.put(&sqlstore.Order{
		User: user, Device: o.Device, ID: o.ID, LoggedOut: o.Reason == invitation.CallLoggedOut, Text: o.Text,
		At: time.Now(),
	})
}

// Of implements homes.CallOptions.Orders.
func (s *Orders) Of(user invitation.User) (all []call.Order) {
	for _, o := range s.hangUps.of(user) {
		age := time.Since(o.At) + margin
		order := call.Order{ID: o.ID, Device: o.Device, Age: age, Reason: invitation.CallHungUp, Text: o.Text}
		if o.LoggedOut {
			order.Reason = invitation.CallLoggedOut
		}
		if o.Device != "" {
			logout := s.LogoutOf(facts.Device{User: user, Name: o.Device})
			if logout.Age <= age { // otherwise an earlier request has made that logout
				order.LastLogin = logout.Through
			}
		}
		all = append(all, order)
	}
	return all
}

func encodeHangUp(o *sqlstore.Order) ([]byte, error) {
	return proto.Marshal(&peerpb.StandingOrder{
		User: string(o.User), Device: string(o.Device), InvitationId: o.ID[:], LoggedOut: o.LoggedOut, Text: o.Text,
		AgeUs: time.Since(o.At).Microseconds(),
	})
}

func decodeHangUp(data []byte, inTransit time.Duration) (*sqlstore.Order, error) {
	var m peerpb.StandingOrder
	if proto.Unmarshal(data, &m) != nil || len(m.GetInvitationId()) != len(invitation.ID{}) || m.GetAgeUs() < 0 {
		return nil, errMalformed
	}
	return &sqlstore.Order{
		User: invitation.User(m.GetUser()), Device: invitation.Device(m.GetDevice()), ID: invitation.ID(m.GetInvitationId()),
		LoggedOut: m.GetLoggedOut(), Text: m.GetText(),
		At: orderedAt(m.GetAgeUs(), inTransit),
	}, nil
}
