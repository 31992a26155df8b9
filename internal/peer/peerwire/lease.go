package peerwire

import (
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/lease"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

func leaseMessage(m *lease.Message) *peerpb.Lease {
	out := &peerpb.Lease{
		From:   &peerpb.Member{Name: m.From.Name(), Start: m.From.Start()},
		Grants: m.Grants, AskedAt: int64(m.AskedAt), Term: m.Term, Received: m.Received, More: m.More,
	}
	for _, r := range m.Revocations {
		out.Revocations = append(out.Revocations, &peerpb.Revocation{
			User: string(r.Device.User), Device: string(r.Device.Name), CallId: idBytes(r.Call),
			Number: r.Number, Round: r.Round,
		})
	}
	return out
}

func parseLease(data []byte) (any, error) {
	in := new(peerpb.Lease)
	if err := unmarshal.Unmarshal(data, in); err != nil || in.GetFrom().GetName() == "" {
		return nil, malformed("not a message about a lease")
	}
	if n := len(in.GetRevocations()); n > lease.MaxRevocations {
		return nil, malformed("a lease with %d revocations", n)
	}
	m := &lease.Message{
		From:   facts.NewMember(in.GetFrom().GetName(), in.GetFrom().GetStart()),
		Grants: in.GetGrants(), AskedAt: lease.Time(in.GetAskedAt()), Term: in.GetTerm(), Received: in.GetReceived(),
		More: in.GetMore(),
	}
	for _, p := range in.GetRevocations() {
		r, err := revocationOf(p)
		if err != nil {
			return nil, err
		}
		m.Revocations = append(m.Revocations, r)
	}
	return m, nil
}

func revocationOf(p *peerpb.Revocation) (r lease.Revocation, err error) {
	r.Device = facts.Device{User: invitation.User(p.GetUser()), Name: invitation.Device(p.GetDevice())}
	r.Number, r.Round = p.GetNumber(), p.GetRound()
	if len(p.GetCallId()) > 0 {
		r.Call, err = parseID(p.GetCallId())
	}
	return r, err
}
