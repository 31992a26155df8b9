package peerwire

import (
	"errors"
	"slices"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// Known has a user's devices and invitations, collected from the nodes for the API.
type Known struct {
	Devices     []KnownDevice
	Invitations []KnownInvitation // ascending by id
}

// KnownDevice is a device that is connected, or was a short time ago.
type KnownDevice struct {
	Name      invitation.Device
	Node      string // the node of the connection
	Conn      uint64 // the connection's number there
	Connected bool
	LoggedOut bool    // the connection stays open for the last reports
	Session   *string // see invitation.Login; nil if Node is too old to know it

	SaysBusy  bool            // the device's own Busy applies
	BusyCalls []invitation.ID // the device's calls that make the user busy
}

// KnownInvitation is the state of an invitation.
type KnownInvitation struct {
	View          protocol.View
	Sent, Reached mono.Time // when it was sent and its stage was reached; 0: unknown
}

// Add adds the result of another node. If both have an invitation, the later stage wins.
func (k *Known) Add(other *Known) {
	k.Devices = append(k.Devices, other.Devices...)
	k.Invitations = slices.Grow(k.Invitations, len(other.Invitations))
	for _, o := range other.Invitations {
		i, there := slices.BinarySearchFunc(k.Invitations, o, func(a, b KnownInvitation) int {
			return a.View.Terms.ID.Compare(b.View.Terms.ID)
		})
		if !there {
			k.Invitations = slices.Insert(k.Invitations, i, o)
		} else if o.View.Stage > k.Invitations[i].View.Stage {
			k.Invitations[i] = o
		}
	}
}

// Empty reports whether there are no devices and no invitations.
func (k *Known) Empty() bool { return len(k.Devices)+len(k.Invitations) == 0 }

// KnownMessage encodes k at the time now.
func KnownMessage(k *Known, now mono.Time) *peerpb.HomeLookResponse {
	m := new(peerpb.HomeLookResponse)
	for _, d := range k.Devices {
		var calls [][]byte
		for _, id := range d.BusyCalls {
			calls = append(calls, idBytes(id))
		}
		m.Devices = append(m.Devices, &peerpb.KnownDevice{
			Name: string(d.Name), Node: d.Node, Conn: d.Conn, Connected: d.Connected, LoggedOut: d.LoggedOut,
			SaysBusy: d.SaysBusy, BusyCalls: calls, Session: d.Session,
		})
	}
	for i := range k.Invitations {
		o := &k.Invitations[i]
		v := &o.View
		m.Invitations = append(m.Invitations, &peerpb.KnownInvitation{
			Terms: termsMessage(v.Terms), Stage: peerpb.Stage(v.Stage), Answerer: string(v.Chosen), Response: v.Response,
			Outcome: peerpb.Outcome(v.Outcome), Reason: uint32(v.Reason), Settled: v.Settled, CalleeOffline: v.CalleeOffline,
			DeadlineUs: remaining(v.Deadline, now), SentUs: remaining(o.Sent, now), ReachedUs: remaining(o.Reached, now),
			Unattended: v.Unattended, CalleeName: v.CalleeProfile.Name, CalleePicture: v.CalleeProfile.Picture,
		})
	}
	return m
}

// KnownOf decodes the result of [KnownMessage]; now is the time of this node's clock. The error wraps [ErrMalformed],
// or [cluster.ErrUnknown] for messages that only a newer version can have written.
func KnownOf(m *peerpb.HomeLookResponse, now mono.Time) (*Known, error) {
	k := new(Known)
	for _, p := range m.GetDevices() {
		d := KnownDevice{
			Name: invitation.Device(p.GetName()), Node: p.GetNode(), Conn: p.GetConn(), Connected: p.GetConnected(),
			LoggedOut: p.GetLoggedOut(), SaysBusy: p.GetSaysBusy(), Session: p.Session,
		}
		for _, call := range p.GetBusyCalls() {
			if len(call) != len(invitation.ID{}) {
				return nil, malformed("the id of a call has the wrong length")
			}
			d.BusyCalls = append(d.BusyCalls, invitation.ID(call))
		}
		if !d.Name.Valid() || d.Node == "" {
			return nil, malformed("a device without a name or a node")
		}
		k.Devices = append(k.Devices, d)
	}
	for _, p := range m.GetInvitations() {
		o, err := knownInvitation(p, now)
		if err != nil {
			return nil, err
		}
		if n := len(k.Invitations); n > 0 && k.Invitations[n-1].View.Terms.ID.Compare(o.View.Terms.ID) >= 0 {
			return nil, malformed("invitations out of order")
		}
		k.Invitations = append(k.Invitations, o)
	}
	return k, nil
}

func knownInvitation(p *peerpb.KnownInvitation, now mono.Time) (KnownInvitation, error) {
	o := KnownInvitation{
		View: protocol.View{
			Chosen: invitation.Device(p.GetAnswerer()), Response: p.GetResponse(), Settled: p.GetSettled(),
			CalleeOffline: p.GetCalleeOffline(), Deadline: deadline(p.DeadlineUs, now), Unattended: p.GetUnattended(),
			CalleeProfile: invitation.Profile{Name: p.GetCalleeName(), Picture: p.GetCalleePicture()},
		},
		Sent: deadline(p.SentUs, now), Reached: deadline(p.ReachedUs, now),
	}
	v := &o.View
	var errs [4]error
	v.Terms, errs[0] = terms(p.GetTerms())
	v.Stage, errs[1] = enum[protocol.Stage](p.GetStage(), protocol.Stages, "stage")
	v.Outcome, errs[2] = enum[invitation.Outcome](p.GetOutcome(), invitation.Outcomes, "outcome")
	v.Reason, errs[3] = code[invitation.Reason](p.GetReason(), "reason")
	if v.Terms == nil {
		errs[0] = errors.Join(errs[0], malformed("an invitation without terms"))
	}
	return o, errors.Join(errs[:]...)
}
