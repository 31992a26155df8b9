package peerwire

import (
	"errors"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

func callOrderOf(p *peerpb.CallOrder) (*call.Ordered, error) {
	id, idErr := parseID(p.GetInvitationId())
	end, endErr := legEndOf(p.GetEnd())
	if end == nil {
		return nil, malformed("an order without an end")
	}
	o := &call.Ordered{ID: id, End: *end, Stay: p.GetStay(), Removed: p.GetRemoved(), Everybody: p.GetEverybody()}
	return o, errors.Join(idErr, endErr)
}

// CallLimitMessage converts a limit for an envelope or for a replicated table.
func CallLimitMessage(o *call.OrderedLimit) *peerpb.CallLimit {
	return &peerpb.CallLimit{CallId: idBytes(o.ID), LimitUs: microseconds(o.Limit.MaxTalk), Version: o.Limit.Version}
}

// CallLimitOf is the inverse of [CallLimitMessage].
func CallLimitOf(p *peerpb.CallLimit) (*call.OrderedLimit, error) {
	id, err := parseID(p.GetCallId())
	limit := call.Limit{MaxTalk: duration(p.GetLimitUs()), Version: p.GetVersion()}
	return &call.OrderedLimit{ID: id, Limit: limit}, err
}

func standingOrdersMessage(user invitation.User, all *call.StandingOrders) *peerpb.CallOrders {
	p := &peerpb.CallOrders{CallId: idBytes(all.ID)}
	for _, o := range all.Orders {
		p.Orders = append(p.Orders, &peerpb.StandingOrder{
			User: string(user), Device: string(o.Device), InvitationId: o.ID[:],
			LoggedOut: o.Reason == invitation.CallLoggedOut, Text: o.Text, AgeUs: microseconds(o.Age), LastLogin: o.LastLogin,
		})
	}
	for _, l := range all.Limits {
		p.Limits = append(p.Limits, &peerpb.StandingLimit{
			User: string(user), Limit: CallLimitMessage(&l.OrderedLimit), AgeUs: microseconds(l.Age),
		})
	}
	return p
}

// standingOrdersOf is the inverse of standingOrdersMessage.
func standingOrdersOf(p *peerpb.CallOrders) (*call.StandingOrders, error) {
	all := new(call.StandingOrders)
	if len(p.GetCallId()) > 0 {
		var err error
		if all.ID, err = parseID(p.GetCallId()); err != nil {
			return nil, err
		}
	}
	for _, o := range p.GetOrders() {
		if len(o.GetInvitationId()) != len(invitation.ID{}) {
			return nil, malformed("an order with an id of %d bytes", len(o.GetInvitationId()))
		}
		order := call.Order{
			ID: invitation.ID(o.GetInvitationId()), Device: invitation.Device(o.GetDevice()), Age: duration(o.GetAgeUs()),
			Reason: invitation.CallHungUp, Text: o.GetText(), LastLogin: o.GetLastLogin(),
		}
		if o.GetLoggedOut() {
			order.Reason = invitation.CallLoggedOut
		}
		all.Orders = append(all.Orders, order)
	}
	for _, l := range p.GetLimits() {
		limit, err := CallLimitOf(l.GetLimit())
		if err != nil {
			return nil, err
		}
		all.Limits = append(all.Limits, call.StandingLimit{OrderedLimit: *limit, Age: duration(l.GetAgeUs())})
	}
	return all, nil
}
