package home

import (
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// Device is the state of a home, for the API.
type Device struct {
	Session string // see invitation.Login; the host sets it

	Conn      uint64
	Connected bool
	LoggedOut bool            // the connection stays open for the last reports
	Since     Time            // when the device connected or disconnected
	Incoming  []protocol.View // by id; without invitations that only the device has reported
	Outgoing  []invitation.ID // ascending
	BusyUntil Time            // the end of the Busy that the device itself has said; 0: it has said none
	BusyCalls []invitation.ID // the calls that make the user busy; the host sets it, because a home does not know them
	InCall    bool            // the device is in an answered call; the host sets it, too
}

// Inspect returns the state of the home.
func (h *Home) Inspect() Device {
	d := Device{Conn: h.conn, Connected: !h.place.Lost, LoggedOut: h.logout != 0, Since: h.since}
	d.BusyUntil = h.readLazy().busy.Until
	for _, c := range h.incoming {
		if c.facts.Invite == nil {
			continue
		}
		d.Incoming = append(d.Incoming, c.view())
	}
	for _, o := range h.outgoing {
		d.Outgoing = append(d.Outgoing, o.id)
	}
	return d
}

// view returns the state of the invitation as this home has it. c.facts.Invite must be set.
func (c *incoming) view() protocol.View {
	v := c.state.View()
	v.Version = 1
	v.Terms = c.facts.Invite
	v.Response = c.facts.Recipient(c.state.Answerer).Response
	v.CalleeProfile = c.facts.CalleeProfile(c.state.Answerer)
	v.Settled = c.settled
	return v
}
