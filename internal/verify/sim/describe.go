package sim

import (
	"fmt"
	"strings"

	legs "github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/invitation"
)

// describe returns a message as a line of the trace.
func describe(m *facts.Message) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s -> %s:", address(m.From), address(m.To))
	flag := func(set bool, name string) {
		if set {
			b.WriteString(" " + name)
		}
	}
	flag(m.Route == facts.Lookup, "look up")
	flag(m.Route == facts.Forwarded, "forwarded")
	switch {
	case m.Register != nil:
		fmt.Fprintf(&b, " register %s", place(m.Register.Place))
		flag(m.Register.FindCallers, "find callers")
	case m.Registered != nil:
		fmt.Fprintf(&b, " registered %s", place(m.Registered.Place))
		flag(m.Registered.Raise, "raise")
		flag(m.Registered.End != 0, m.Registered.End.String())
	case m.Sync != nil:
		s, f := m.Sync, &m.Sync.Facts
		fmt.Fprintf(&b, " %s", shortID(s.ID))
		if f.Invite != nil {
			state := f.State()
			fmt.Fprintf(&b, " %v %v %v", state.Stage, state.Outcome, state.Reason)
		}
		for _, r := range f.Recipients {
			fmt.Fprintf(&b, " [%s", r.Name)
			b.WriteString(" " + place(r.Place))
			flag(r.Seen, "seen")
			flag(r.Reply != 0, r.Reply.String())
			flag(r.End != 0, r.End.String())
			flag(r.Skipped, "skipped")
			flag(r.Full, "full")
			flag(r.HomeReason != 0, r.HomeReason.String())
			b.WriteString("]")
		}
		flag(f.Confirmed != "", "confirmed="+string(f.Confirmed))
		flag(f.CallerEnd != 0, "caller's end="+f.CallerEnd.String())
		flag(f.Cancel != invitation.NoReason, f.Cancel.String())
		flag(s.Ring, "ring")
		flag(s.WantReply, "want")
		flag(s.CalleeOffline, "nobody")
		flag(s.CalleeFull, "full")
		flag(s.Settled, "settled")
	}
	return b.String()
}

// describeEnvelope returns a message about a call as a line of the trace.
func describeEnvelope(e *legs.Envelope) string {
	route := map[facts.Route]string{facts.Lookup: " look up", facts.Forwarded: " forwarded"}[e.Route]
	line := fmt.Sprintf("%s -> %s:%s", address(e.From), address(e.To), route)
	s := e.Sync
	switch {
	case e.Text != nil:
		return fmt.Sprintf("%s text of %s, seq %d, ack %d", line, shortID(e.Text.ID), e.Text.Seq, e.Text.Ack)
	case e.Claim != nil:
		return fmt.Sprintf("%s claim of %s, rejects %t", line, shortID(e.Claim.Group.ID), e.Claim.Rejects)
	case s == nil:
		return fmt.Sprintf("%s %+v %+v %+v", line, e.Peer, e.Receipt, e.Order)
	}
	line += fmt.Sprintf(" leg %d of %s %s, seen %s", s.Own.LegID, shortID(s.ID), version(s.Version), version(s.Seen))
	flag := func(set bool, name string) {
		if set {
			line += " " + name
		}
	}
	flag(s.Gone, "gone")
	flag(s.Own.Source != legs.Unanswered, fmt.Sprintf("%+v, yours %d", s.Own, s.Yours.LegID))
	flag(s.Replaces != 0, "joins")
	flag(s.Away, "away")
	flag(s.End != nil, fmt.Sprint("end ", s.End))
	flag(s.Done, "done")
	flag(s.Event.Grade != legs.NotEmitted, "emitted")
	flag(s.WantReply, "want")
	flag(!s.Permitted, "unchecked")
	return line
}

func version(v legs.Version) string {
	login := facts.Place{Number: v.Number}.Login()
	return fmt.Sprintf("#%d+%d.%d", login%1e6, v.Number-facts.LoginNumber(login), v.Round)
}

// shortID returns the end of an id, which is enough to tell the calls of a world apart.
func shortID(id invitation.ID) string { return id.String()[20:] }

func address(a facts.Address) string {
	if a.Device.Name == "" {
		return a.Node.Name() + " directory of " + string(a.Device.User)
	}
	return a.Node.Name() + " " + string(a.Device.User) + "/" + string(a.Device.Name)
}

func place(p facts.Place) string {
	text := fmt.Sprintf("%s.%d#%d+%d", p.Node.Name(), p.Node.Start(), p.Login()%1e6, p.Number-facts.LoginNumber(p.Login()))
	if p.Lost {
		text += " lost"
	}
	if p.Empty {
		text += " empty"
	}
	return text
}
