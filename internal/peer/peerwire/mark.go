package peerwire

import (
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/pace"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

func markMessage(m *pace.Mark) *peerpb.Mark {
	out := &peerpb.Mark{
		From:   &peerpb.Member{Name: m.From.Name(), Start: m.From.Start()},
		Number: m.Number, Echo: m.Echo, Placement: m.Placement, Registering: m.Registering, LagUs: microseconds(m.Lag),
		QueuesLogins: m.QueuesLogins,
	}
	for _, user := range m.Wanted {
		out.Wanted = append(out.Wanted, string(user))
	}
	for _, user := range m.Called {
		out.Called = append(out.Called, string(user))
	}
	return out
}

func parseMark(data []byte) (any, error) {
	in := new(peerpb.Mark)
	if err := unmarshal.Unmarshal(data, in); err != nil || in.GetFrom().GetName() == "" {
		return nil, malformed("not a mark")
	}
	if n := max(len(in.GetWanted()), len(in.GetCalled())); n > pace.MaxWanted {
		return nil, malformed("a mark with %d users", n)
	}
	m := &pace.Mark{
		From:   facts.NewMember(in.GetFrom().GetName(), in.GetFrom().GetStart()),
		Number: in.GetNumber(), Echo: in.GetEcho(), Placement: in.GetPlacement(), Registering: in.GetRegistering(),
		Lag: duration(in.GetLagUs()), QueuesLogins: in.GetQueuesLogins(),
	}
	for _, user := range in.GetCalled() {
		m.Called = append(m.Called, invitation.User(user))
	}
	for _, user := range in.GetWanted() {
		m.Wanted = append(m.Wanted, invitation.User(user))
	}
	return m, nil
}
