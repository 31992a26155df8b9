package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// mutants are worlds without one of the rules of docs/contributors/adr/0015-homes.md. Each mutant must fail for one of
// a limited number of seeds, and the same world must pass when the rule is intact.
var mutants = []struct {
	without string
	scene   func(*World) // what happens; nil: anything, as in TestWorlds
	mutant  Mutant
}{
	{
		"of two homes of the caller's device the later one counts", callerMovesWhileItRings,
		Mutant{Message: func(n *node, m *facts.Message) bool {
			if m.Sync != nil && m.Sync.Side == invitation.Callee && m.Sync.Facts.Invite != nil {
				m.Sync.Facts.Caller = n.world.registered[m.From.Device].Place // as if the message did not say where it comes from
			}
			return m.Registered == nil || m.Registered.Place.Node == m.To.Node // the earlier home is not told
		}},
	},
	{
		"an invitation that is made again asks first", callerLostAtRefuse,
		Mutant{ToInvitation: func(_ *node, m *home.ToInvitation) {
			if up := m.FromDevice; up != nil && up.Call != nil && up.Call.Resumed != nil {
				call := *up.Call
				call.Resumed = nil
				m.FromDevice = &protocol.Up{Call: &call}
				if name := up.Call.Resumed.Confirmed; name != "" {
					m.Facts = &facts.Facts{Confirmed: name}
				}
			}
		}},
	},
	{"only a fresh offer makes a phone ring", nil, Mutant{Message: func(_ *node, m *facts.Message) bool {
		if m.Sync != nil && m.Sync.Ring {
			m.SentAt = m.SentAt.Add(1 << 50)
		}
		return true
	}}},
	{"a late offer is confirmed before a phone rings", offerDelayed, Mutant{Message: func(n *node, m *facts.Message) bool {
		if m.Sync != nil && m.Route == facts.Forwarded {
			m.SentAt = n.Now()
		}
		return true
	}}},
	{
		"a node that is cut off makes no phone ring", callerMovesFromCutOff,
		Mutant{View: func(v *home.View) { v.Quiet = false }},
	},
	{
		"nor does one whose process was suspended", callerMovesFromSuspended,
		Mutant{View: func(v *home.View) { v.Quiet = false }},
	},
	{"connections that waited to log in are closed", loginWaits, Mutant{KeepWaiting: true}},
	{
		"the directory is asked for a confirmed device", callerLostAtConfirm,
		Mutant{Message: func(n *node, m *facts.Message) bool {
			if m.Sync == nil || m.To.Device.Name != "" {
				return true
			}
			l := n.world.phones[0].outgoing(m.Sync.ID)
			return l == nil || l.Local.Confirmed() == ""
		}},
	},
	{"a device that has accepted stays connected after its logout", acceptAndLogout, Mutant{HangUp: true}},
	{"homes register again", longConnected, Mutant{Message: func(n *node, m *facts.Message) bool {
		return m.Register == nil || n.Now().Sub(m.Register.ConnectedAt) < 9*time.Minute
	}}},
	{
		"a login is not confirmed until those are over that it ends", secondLogin,
		Mutant{Message: func(n *node, m *facts.Message) bool {
			if r := m.Registered; r != nil && r.Round == 0 && r.End == 0 && !r.Raise {
				r.Round = n.world.registered[m.To.Device].Round
			}
			return true
		}},
	},
	{
		"a home asks for invitations that do not come", loginWhileCalled,
		Mutant{Message: func(_ *node, m *facts.Message) bool {
			if m.Registered != nil {
				m.Registered.Callers = nil
			}
			return true
		}},
	},
	{"logins are ordered by how long ago they were", secondLogin, Mutant{Message: func(_ *node, m *facts.Message) bool {
		if m.Register != nil {
			m.Register.ConnectedAt, m.Register.LoginAt = 0, 0
		}
		return true
	}}},
	{"what is not answered is sent again", nil, Mutant{Message: func(_ *node, m *facts.Message) bool {
		return m.Sync == nil || !m.Sync.WantReply
	}}},
	{"a phone confirms one accept of a group", twoAnswerAtOnce, Mutant{OneByOne: true}},
	{"a phone cancels the others of a group", twoAnswerAtOnce, loserNotTold},
	{
		"only the invitation decides who has answered first", bothAccept,
		synced(func(_ *node, m *facts.Message, f *facts.Facts) {
			if r, callee := sender(m, f); callee && r.Reply == protocol.Accept {
				f.Decision = facts.Decision{Number: f.Caller.Number + 1, Answerer: r.Name}
			}
		}),
	},
	{"a refuse does not count after an accept", acceptAndRefuse, synced(func(_ *node, m *facts.Message, f *facts.Facts) {
		if r, callee := sender(m, f); callee && r.Reply == protocol.Refuse {
			f.Decision = facts.Decision{Number: f.Caller.Number, Answerer: r.Name, Outcome: invitation.Refused}
		}
	})},
	{"a phone that has confirmed takes only a final end", confirmAtTheLast, told(func(_ *handset, n *protocol.Notice) {
		n.Verdict = n.Verdict || n.Local.Terminal()
	})},
	{"a phone rings no longer because its caller comes back", callerBackAtTheLast, forgetsTime},
	{
		"an invitation learns that the caller's phone is away", callerStaysAway,
		Mutant{ToInvitation: func(_ *node, m *home.ToInvitation) {
			m.Caller.Place.Lost = false
		}},
	},
	{
		"an invitation that is made again learns of the confirm", callerLostAtConfirm,
		Mutant{ToInvitation: func(n *node, m *home.ToInvitation) {
			resumed(func(_ *home.ToInvitation, r *protocol.Resumed) { r.Confirmed = "" }).ToInvitation(n, m)
			if up := m.FromDevice; n.world.faults > 0 && up != nil && up.Word != nil &&
				up.Word.Kind == invitation.WordConfirmed {
				m.FromDevice = nil
			}
		}},
	},
	{
		"an invitation that has ended is not offered", loginAfterRefuse,
		Mutant{Message: func(_ *node, m *facts.Message) bool {
			if m.Sync != nil && m.To.Device.Name == "late" && m.Sync.Facts.State().Stage == protocol.Ended &&
				!m.Sync.Facts.Recipient("late").Seen {
				s := *m.Sync
				s.Facts.Decision, s.Ring = facts.Decision{}, true
				m.Sync = &s
			}
			return true
		}},
	},
	{
		"an invitation waits after a suspension before it ends by itself", callerMovesDuringLongPause,
		Mutant{View: func(v *home.View) {
			v.Quiet, v.ResumedAt = false, 0
		}},
	},
	{
		"a confirm counts only for a device that has accepted", nil,
		Mutant{ToInvitation: func(_ *node, m *home.ToInvitation) {
			if up := m.FromDevice; up != nil && up.Word != nil && up.Word.Kind == invitation.WordConfirmed {
				m.Facts = &facts.Facts{Confirmed: up.Word.Named}
			}
		}},
	},
	{
		"a home asks for the reports that a Login had no room for", callerLostAtConfirmOfLargeUser,
		Mutant{Login: func(l *invitation.Login) {
			l.MoreWords = false
		}},
	},
	{
		"a device that has missed its raised number is the same program", raisedWelcomeIsMissed,
		Mutant{Message: func(_ *node, m *facts.Message) bool {
			if m.Registered != nil {
				m.Registered.RaisedFrom = 0
			}
			return true
		}},
	},
	{"a phone reports what it knows when it comes back", nil, Mutant{Login: func(l *invitation.Login) { l.Words = nil }}},
	{"the directory waits before it says that a user is offline", directoryLost, Mutant{TrustsAtOnce: true}},
	{"it also waits when a node is drained", canceledAsDrainBegins, Mutant{TrustsAtOnce: true}},
	{"a home remembers how its device's invitations ended", nil, Mutant{Message: func(_ *node, m *facts.Message) bool {
		if m.Sync != nil && m.Sync.Settled {
			m.Sync = &facts.Sync{ID: m.Sync.ID, Side: m.Sync.Side, Settled: true}
		}
		return true
	}}},
}

func runScene(seed uint64, scene func(*World), m Mutant) []Finding {
	if scene == nil {
		return Run(seed, m, nil).Findings
	}
	w := newWorld(seed, 4, m, nil)
	w.history = &history{world: w}
	w.loss = float64(seed%4) * 0.1
	scene(w)
	w.run(12 * time.Minute)
	w.judgeAll()
	return w.history.findings
}

// firstSeeds are the seeds at which the search starts for failures that random worlds rarely find. If these seeds no
// longer produce the failure, the search continues as usual.
var firstSeeds = map[string]uint64{
	"only a fresh offer makes a phone ring":               1202,
	"a late offer is confirmed before a phone rings":      595,
	"a home remembers how its device's invitations ended": 940,
}

// TestMutants shows that the simulator detects the absence of each rule, and that no known cause hides the failure.
func TestMutants(t *testing.T) {
	const most = 1500 // seeds
	for _, m := range mutants {
		t.Run(m.without, func(t *testing.T) {
			for n := range uint64(most) {
				seed := firstSeeds[m.without] + n
				found := runScene(seed, m.scene, m.mutant)
				i := slices.IndexFunc(found, func(f Finding) bool { return f.Cause == "" })
				if i >= 0 && len(runScene(seed, m.scene, Mutant{})) == 0 {
					t.Logf("found with seed %d: %s: %s", seed, found[i].Kind, found[i].What)
					return
				}
			}
			t.Errorf("not found in %d worlds", most)
		})
	}
}
