package sim

import (
	"flag"
	"slices"
	"testing"
	"time"

	legs "github.com/ringfleet/ringfleet/internal/call"
	"github.com/ringfleet/ringfleet/internal/call/side"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
)

var callWorlds = flag.Uint64("homes.calls", 200, "how many worlds in which apps go on after the accept")

// TestCalls is TestWorlds for worlds in which apps go on after the accept.
func TestCalls(t *testing.T) { testWorlds(t, RunWithCalls, *callWorlds) }

// changedSync returns a mutant whose homes change each Sync.
func changedSync(change func(*legs.Envelope, *legs.Sync)) Mutant {
	return Mutant{Talk: TalkMutant{Envelope: func(_ *node, e *legs.Envelope) bool {
		if e.Sync != nil {
			e.Sync = new(*e.Sync)
			change(e, e.Sync)
		}
		return true
	}}}
}

// changedLeg returns a mutant whose apps change each leg that they report.
func changedLeg(change func(*invitation.Leg)) Mutant {
	return Mutant{Talk: TalkMutant{Up: func(_ *talker, t *invitation.Talk) bool {
		if t.Leg != nil {
			change(t.Leg)
		}
		return true
	}}}
}

// changedBusy returns a mutant whose homes change how long their users are busy.
func changedBusy(by time.Duration) Mutant {
	return Mutant{Message: func(_ *node, m *facts.Message) bool {
		if r := m.Register; r != nil && r.Busy.Until != 0 && r.Busy.Response == "" {
			r.Busy.Until = r.Busy.Until.Add(by)
		}
		return true
	}}
}

// talkMutants are worlds without one of the rules of docs/contributors/adr/0018-calls.md and
// docs/clients/protocol-calls.md, with the failure that must follow. The search begins at a seed that is known to
// produce that failure.
var talkMutants = []struct {
	without string
	want    Kind
	seed    uint64
	mutant  Mutant
}{
	// The rules of nodes.
	{"the call grace is 60 s", FalselyLost, 35, Mutant{Talk: TalkMutant{Config: func(c *legs.Config) {
		c.Grace = 45 * time.Second
	}}}},
	{"a call ends after the grace", LateEnd, 119, Mutant{Talk: TalkMutant{Config: func(c *legs.Config) {
		c.Grace = 5 * time.Minute
	}}}},
	{"a home forgets an end after the linger", LegLeft, 4, Mutant{Talk: TalkMutant{Config: func(c *legs.Config) {
		c.Linger = time.Hour
	}}}},
	{"only the two sides can send into a call", Intruded, 2, Mutant{Talk: TalkMutant{Envelope: posesAsOtherSide}}},
	{"a device cannot forge who has hung up", FalseEnd, 16, changedSync(func(e *legs.Envelope, s *legs.Sync) {
		if s.End != nil && s.End.Reason == invitation.CallLost && e.From.Device.User == talkLiar {
			s.End = &invitation.CallEnd{Reason: invitation.CallHungUp, By: opposite(s.Side)}
		}
	})},
	{"the latest connection counts", FalselyLost, 13, changedSync(func(e *legs.Envelope, s *legs.Sync) {
		if s.Away && e.Route == facts.Direct {
			s.Version.Number += 10
		}
	})},
	{"homes answer each other", FalselyLost, 5, changedSync(func(_ *legs.Envelope, s *legs.Sync) {
		s.WantReply = s.WantReply && s.Seen == legs.Version{}
	})},
	{"a home tells the other one of an end", LateEnd, 1, changedSync(func(_ *legs.Envelope, s *legs.Sync) {
		s.End = nil
	})},
	{"a home finds the other one through the directory", FalselyLost, 42, Mutant{Talk: TalkMutant{
		Envelope: func(_ *node, e *legs.Envelope) bool { return e.Route != facts.Lookup },
	}}},
	{"one home emits the event", NoEvent, 1, changedSync(func(_ *legs.Envelope, s *legs.Sync) {
		s.Event.Grade = legs.Final
	})},
	{"only one home emits it", TwoEvents, 128, changedSync(func(_ *legs.Envelope, s *legs.Sync) {
		s.Event = legs.Event{}
	})},
	{"a home renews busy in time", NotBusy, 21, changedBusy(-45 * time.Second)},
	{"busy expires without its home", StaysBusy, 205, changedBusy(time.Hour)},

	// The rules of devices.
	{"a device reports its legs after each Welcome", FalselyLost, 13, Mutant{Talk: TalkMutant{
		Up: func(a *talker, t *invitation.Talk) bool { return t.Leg == nil || !a.welcomes },
	}}},
	{"a device reports that it has seen the other side", LateEnd, 4796, changedLeg(func(l *invitation.Leg) {
		l.PeerSeen = false
	})},
	{"a caller names the device that it has confirmed", FalselyLost, 16, changedLeg(func(l *invitation.Leg) {
		l.PeerDevice = ""
	})},
	{"a device in a call is busy", NotBusy, 16, changedLeg(func(l *invitation.Leg) { l.Busy = false })},
	{"an app with call waiting is not busy", StaysBusy, 9, changedLeg(func(l *invitation.Leg) { l.Busy = l.Answered })},
	{"each leg has its own id", FalselyLost, 81, Mutant{Talk: TalkMutant{SameLeg: true}}},
	{"a device repeats its messages", Stalled, 28, Mutant{Talk: TalkMutant{
		Up: func(a *talker, t *invitation.Talk) bool { return t.Message == nil || !a.ticks },
	}}},
	{"a device takes only the next number", Garbled, 0, Mutant{Talk: TalkMutant{Down: takesAnyNumber}}},
	{"a device acknowledges only what has arrived", Garbled, 0, Mutant{Talk: TalkMutant{
		Up: func(_ *talker, t *invitation.Talk) bool {
			if t.Message != nil && t.Message.Seq == 0 {
				t.Message.Ack++
			}
			return true
		},
	}}},
	{"a device drops a repeated message without a call", Garbled, 0, Mutant{Talk: TalkMutant{
		Down: func(a *talker, t *invitation.Talk) bool {
			if t.Peer != nil {
				a.step(func(s *side.Step) {
					again := *t.Peer
					again.Stream++
					a.Receive(s, &invitation.Talk{Peer: &again})
				})
			}
			return true
		},
	}}},
}

// posesAsOtherSide turns the liar's query about a call into a text from that call's other side, as if homes did not
// compare the sender with the paired leg.
func posesAsOtherSide(n *node, e *legs.Envelope) bool {
	t := n.world.talks
	if e.Sync == nil || e.From.Device.User != talkLiar {
		return true
	}
	if p := t.answered(e.Sync.ID, opposite(e.Sync.Side)); p != nil && t.otherSide(p) != nil {
		other := t.otherSide(p)
		e.From.Device, e.Sync = other.app.phone.device(), nil
		e.Text = &legs.Text{ID: p.id, From: other.legID, To: p.legID, Seq: uint32(p.received[other] + 1), Text: lie}
	}
	return true
}

func takesAnyNumber(a *talker, t *invitation.Talk) bool {
	if m := t.Message; m != nil && m.Seq != 0 && a.part(m.ID) != nil {
		t.Message = new(*m)
		t.Message.Seq = uint32(a.part(m.ID).received[a.talks.parts[(m.PeerLegID-1)%uint32(len(a.talks.parts))]] + 1)
	}
	return true
}

// TestCallMutants shows that worlds with calls detect the absence of each rule.
func TestCallMutants(t *testing.T) {
	t.Parallel()
	const most = 3000 // seeds
	for _, m := range talkMutants {
		t.Run(m.without, func(t *testing.T) {
			for seed := m.seed; seed < m.seed+most; seed++ {
				found := RunWithCalls(seed, m.mutant, nil).Findings
				i := slices.IndexFunc(found, func(f Finding) bool { return f.Kind == m.want })
				if i >= 0 && len(RunWithCalls(seed, Mutant{}, nil).Findings) == 0 {
					t.Logf("found with seed %d: %s", seed, found[i].What)
					return
				}
			}
			t.Errorf("%d worlds have no failure %q", most, m.want)
		})
	}
}
