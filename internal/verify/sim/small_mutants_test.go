package sim

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/load/judge"
	"github.com/ringfleet/ringfleet/internal/verify/sim/phone"
	"github.com/ringfleet/ringfleet/invitation"
)

// told returns a mutant whose phones receive altered notices.
func told(change func(p *handset, n *protocol.Notice)) Mutant {
	return Mutant{Phone: func(p *handset, d *protocol.Down) phone.Output {
		c := *d
		if d.Notice != nil {
			n := *d.Notice
			change(p, &n)
			c.Notice = &n
		}
		if a := d.Answer; a != nil && a.Notice != nil {
			answer, n := *a, *a.Notice
			change(p, &n)
			answer.Notice, c.Answer = &n, &answer
		}
		return p.Take(&c)
	}}
}

// phones returns a mutant in which phones behave differently. n is the notice that they received about an invitation,
// and l is what they knew before.
func phones(change func(p *handset, n *protocol.Notice, l phone.Line, out *phone.Output)) Mutant {
	return Mutant{Phone: func(p *handset, d *protocol.Down) phone.Output {
		n, before := d.Notice, phone.Line{}
		if d.Answer != nil {
			n = d.Answer.Notice
		}
		for _, l := range p.Lines() {
			if n != nil && (l.Local != nil) == (n.Side == invitation.Caller) {
				before = *copied(l)
			}
		}
		out := p.Take(d)
		if n != nil {
			change(p, n, before, &out)
		}
		return out
	}}
}

// synced returns a mutant in which machines send each other altered facts about invitations.
func synced(change func(n *node, m *facts.Message, f *facts.Facts)) Mutant {
	return Mutant{Message: func(n *node, m *facts.Message) bool {
		if m.Sync != nil {
			s := *m.Sync
			change(n, m, &s.Facts)
			m.Sync = &s
		}
		return true
	}}
}

// resumed returns a mutant in which the caller's phone sends something else when it sends an invitation again.
func resumed(change func(m *home.ToInvitation, r *protocol.Resumed)) Mutant {
	return Mutant{ToInvitation: func(_ *node, m *home.ToInvitation) {
		if up := m.FromDevice; up != nil && up.Call != nil && up.Call.Resumed != nil {
			call, r := *up.Call, *up.Call.Resumed
			call.Resumed = &r
			change(m, &r)
			m.FromDevice = &protocol.Up{Call: &call}
		}
	}}
}

// sender returns what a message says about the device whose home has sent the message.
func sender(m *facts.Message, f *facts.Facts) (r facts.Recipient, fromCallee bool) {
	return f.Recipient(m.From.Device.Name), m.Sync.Side == invitation.Caller && m.From.Device.Name != ""
}

// smallMutants are wrong machines, each with a world that exposes its bug.
var smallMutants = []struct {
	name   string
	breaks Kind
	world  Small
	mutant Mutant
}{
	{
		"the caller's phone takes its own confirm for the end", OneSided, one,
		phones(func(p *handset, n *protocol.Notice, _ phone.Line, out *phone.Output) {
			if n.Confirm != "" {
				end := *n
				end.Local, end.Verdict = invitation.LocalAcceptedByRemote, true
				more := p.Take(&protocol.Down{Notice: &end})
				out.Events, out.Ups = append(out.Events, more.Events...), append(out.Ups, more.Ups...)
			}
		}),
	},
	{
		"the caller's phone takes itself for canceled after its confirm", OneSided, one,
		phones(func(p *handset, n *protocol.Notice, _ phone.Line, out *phone.Output) {
			if n.Confirm != "" {
				end := *n
				end.Local, end.Reason, end.Verdict = invitation.LocalCanceled, invitation.CallerCanceled, true
				out.Events = append(out.Events, p.Take(&protocol.Down{Notice: &end}).Events...)
			}
		}),
	},
	{
		"the callee's phone denies that it was told accepted", OneSided, one,
		phones(func(_ *handset, _ *protocol.Notice, _ phone.Line, out *phone.Output) {
			for i := range out.Ups {
				if w := out.Ups[i].Word; w != nil && w.Remote == invitation.RemoteAccepted {
					w.Remote = invitation.RemoteFailure
				}
			}
		}),
	},
	{
		"nobody takes notice that the callee's phone was told accepted", OneSided, one,
		phones(func(_ *handset, _ *protocol.Notice, _ phone.Line, out *phone.Output) {
			for i := range out.Ups {
				if w := out.Ups[i].Word; w != nil && w.Remote == invitation.RemoteAccepted {
					w.Kind, w.Remote = invitation.WordSeen, invitation.RemoteIdle
				}
			}
		}),
	},
	{"the time to ring is not kept", Late, one, Mutant{ToInvitation: func(_ *node, m *home.ToInvitation) {
		if up := m.FromDevice; up != nil && up.Call != nil && up.Call.Request == protocol.Send {
			call := *up.Call
			call.Timers.Expire = time.Minute
			m.FromDevice = &protocol.Up{Call: &call}
		}
	}}},
	{
		"what is not answered is not sent again", NotRung, one.with(loss),
		Mutant{Message: func(_ *node, m *facts.Message) bool {
			return m.Sync == nil || !m.Sync.WantReply
		}},
	},
	{"an end is not passed on to the phones", Late, one, told(func(_ *handset, n *protocol.Notice) {
		if n.Reason == invitation.Expired {
			*n = protocol.Notice{ID: invitation.ID{1}}
		}
	})},
	{"no end is final", Late, one, told(func(_ *handset, n *protocol.Notice) { n.Verdict = false })},
	{
		"a repeated outcome reaches the app again", Order, one.with(double),
		phones(func(_ *handset, n *protocol.Notice, l phone.Line, out *phone.Output) {
			if l.Local != nil && l.Local.State().Terminal() {
				out.Events = append(out.Events, toldEvent(n, device.Failed))
			}
		}),
	},
	{
		"a phone takes a second end", Order, one.with(double),
		phones(func(_ *handset, n *protocol.Notice, l phone.Line, out *phone.Output) {
			if l.Remote != nil && l.Remote.State().Terminal() {
				out.Events = append(out.Events, toldEvent(n, device.Canceled))
			}
		}),
	},
	{
		"ReceivedByPeer comes after the end", Order, one,
		phones(func(_ *handset, n *protocol.Notice, l phone.Line, out *phone.Output) {
			if l.Local != nil && l.Local.State() < invitation.LocalReceivedByRemote && n.Local.Terminal() {
				out.Events = append(out.Events, toldEvent(n, device.ReceivedByPeer))
			}
		}),
	},
	{
		"a phone rings for each notice that an invitation lives", Order, one,
		phones(func(_ *handset, n *protocol.Notice, l phone.Line, out *phone.Output) {
			if l.Remote != nil && !n.Remote.Terminal() {
				out.Events = append(out.Events, toldEvent(n, device.Received))
			}
		}),
	},
	{
		"a phone shows the end of an invitation that it was not shown", Ghost, loginLate,
		Mutant{Message: func(n *node, m *facts.Message) bool {
			if m.Sync != nil {
				if r, callee := sender(m, &m.Sync.Facts); callee && r.Skipped {
					for _, p := range n.world.phones {
						if p.device().Name == r.Name && p.node == n {
							p.handle(phone.Output{
								Events: []phone.Event{
									toldEvent(&protocol.Notice{
										ID: m.Sync.ID, Side: invitation.Callee, Remote: invitation.RemoteFailure,
									}, device.Failed),
								},
							})
						}
					}
				}
			}
			return true
		}},
	},
	{"a cancel is answered and forgotten", Unfair, one, Mutant{ToInvitation: func(n *node, m *home.ToInvitation) {
		if up := m.FromDevice; up != nil && up.Call != nil && up.Call.Request == protocol.Cancel {
			n.world.toDevice(m.Caller.Conn, &protocol.Down{
				Answer: &protocol.Answer{Request: protocol.Cancel, RequestID: up.Call.RequestID, ID: m.ID},
			})
			m.FromDevice = nil
		}
	}}},
	{
		"a request that comes too late is answered with OK", Unfair, one,
		Mutant{Phone: func(p *handset, d *protocol.Down) phone.Output {
			if d.Answer != nil && d.Answer.Error == invitation.AlreadyEnd {
				a := *d.Answer
				a.Error = invitation.OK
				d = &protocol.Down{Answer: &a}
			}
			return p.Take(d)
		}},
	},
	{"a refuse does not count", Late, one, synced(func(_ *node, m *facts.Message, f *facts.Facts) {
		if r, callee := sender(m, f); callee && r.Reply == protocol.Refuse {
			r.Reply = protocol.NoRequest
			f.Set(r)
		}
	})},
	{
		"that the caller's phone has confirmed is taken for the end", OneSided, one.with(callerLost),
		resumed(func(m *home.ToInvitation, r *protocol.Resumed) {
			if r.Confirmed != "" {
				m.Facts = &facts.Facts{Recipients: []facts.Recipient{{Name: r.Confirmed, End: invitation.RemoteAccepted}}}
			}
		}),
	},
	{
		"an accept is taken for one that was confirmed", TwoEndings, one,
		synced(func(_ *node, m *facts.Message, f *facts.Facts) {
			if r, callee := sender(m, f); callee && r.Reply == protocol.Accept {
				f.Confirmed = r.Name
			}
		}),
	},
	{
		"a home says that its phone has failed, which has not reported anything", OneSided, one.with(calleeMoves),
		synced(func(_ *node, m *facts.Message, f *facts.Facts) {
			if r, callee := sender(m, f); callee && r.Place.Lost && r.End == invitation.RemoteIdle {
				r.End = invitation.RemoteFailure
				f.Set(r)
			}
		}),
	},
	{"an accept wins over an earlier cancel", OneSided, one, synced(func(_ *node, m *facts.Message, f *facts.Facts) {
		if r := f.Recipient(m.To.Device.Name); f.Decision.Outcome == invitation.Canceled && r.Reply == protocol.Accept {
			f.Confirmed = r.Name
		}
	})},
	{
		"an invitation that is made again ends without asking", OneSided, calls(one.Phones, acceptOnly).with(callerLost),
		resumed(func(m *home.ToInvitation, r *protocol.Resumed) {
			if r.Confirmed != "" {
				m.Facts = &facts.Facts{Decision: facts.Decision{Number: m.Caller.Place.Number, Answerer: r.Confirmed, GaveUp: true}}
			}
		}),
	},
	{"each invitation of a group has a register of its own", TwoAccept, answers(3, carol), Mutant{OneByOne: true}},
	{"who has lost in a group is not told", Late, answers(3, carol), loserNotTold},
}

// loserNotTold drops the cancels that a phone sends for the losing calls of a group.
var loserNotTold = Mutant{ToInvitation: func(_ *node, m *home.ToInvitation) {
	if up := m.FromDevice; up != nil && up.Call != nil && up.Call.Elsewhere {
		m.FromDevice = nil
	}
}}

// forgetsTime drops the remaining time of an invitation from all messages, so its timer restarts.
var forgetsTime = Mutant{
	Message: synced(func(n *node, _ *facts.Message, f *facts.Facts) {
		if at := &f.Deadlines[protocol.Ringing]; *at != 0 {
			*at = n.Now().Add(time.Minute)
		}
	}).Message,
	ToInvitation: resumed(func(_ *home.ToInvitation, r *protocol.Resumed) {
		r.Remaining = time.Minute
	}).ToInvitation,
}

// toldEvent returns an event that a correct phone would never give to its app.
func toldEvent(n *protocol.Notice, e device.Event) phone.Event {
	told := judge.Event{Side: n.Side, Event: e, State: uint8(n.Local) + uint8(n.Remote), Code: n.Code, Reason: n.Reason}
	return phone.Event{ID: n.ID, Event: told}
}

// TestSmallMutants shows that the explorer finds what is wrong with each wrong machine.
func TestSmallMutants(t *testing.T) {
	for _, m := range smallMutants {
		t.Run(m.name, func(t *testing.T) {
			w := m.world
			w.Mutant = m.mutant
			r := Explore(&w, 200_000)
			if r.Failure.Kind != m.breaks {
				t.Fatalf("found %v in %d states, not %q", r.Failure, r.States, m.breaks)
			}
			t.Logf("found in %d states: %v", r.States, r.Failure)
		})
	}
}
