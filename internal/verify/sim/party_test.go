package sim

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	legs "github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/call/side"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/invitation"
)

// TestGroupCalls runs worlds with one group call.
func TestGroupCalls(t *testing.T) { testWorlds(t, groupCalls, *groupWorlds) }

var groupCalls = inParty((*party).run)

// In these rare worlds the homes disagree about the clock of a member.
func TestGroupsWithAWrongClock(t *testing.T) {
	for name, seed := range map[string]uint64{
		"two homes do not raise each other's tally for ever": 7462,
		"a killed liar loses its seat after a restart":       1113,
		"a silent liar loses its seat after a restart":       8617,
		"a corrected clock does not prevent a reload":        1192,
	} {
		if r := groupCalls(seed, Mutant{}, nil); len(r.Findings) != 0 {
			t.Errorf("%s: %v", name, r.Failure)
		}
	}
}

// In this world bob is removed while the nodes are separated, and joins through a home that does not know that.
func TestAJoinInAGroupDoesNotEvadeARemoval(t *testing.T) {
	if r := groupCalls(170, Mutant{}, nil); len(r.Findings) != 0 {
		t.Error(r.Failure)
	}
}

func TestAClosedPageEndsAGroupOnce(t *testing.T) { testWorlds(t, closedPage, 1) }

var closedPage = inParty(func(p *party) {
	p.begin()
	all := p.talkers()
	for _, m := range all[2:] {
		m.leave()
	}
	p.wait(time.Minute)
	all[0].stop(true)
	p.wait(longest)
	p.require(len(p.callEnds) == 1, "the call has %d ends", len(p.callEnds))
})

var everybody = []invitation.User{"alice", "bob", "carol", "dave", "erin", "frank"}

// party is the plot of a long call that is a group. It goes through rounds of scenes, and is judged after each.
type party struct {
	*longCall

	open      bool
	liar      invitation.User // "": nobody lies
	liarHears bool
	copied    map[uint32]bool // the leg ids that the liar has used

	calm     bool // the round has one scene, so that it must have its usual effect
	troubled bool // the nodes have had a fault in this round
	lossless bool // they have had none in any round, and each round was calm

	// in has the users who must be in the call after this round, and out those who must not.
	in, out  map[invitation.User]bool
	removed  map[invitation.User]bool
	accepted map[invitation.User]bool // who has ever asked to be in the call
	replies  map[invitation.User]protocol.Request

	talked map[invitation.User]time.Duration
	stays  map[stay]*legs.MemberEvent // the event that a back end keeps
}

type stay struct {
	user invitation.User
	stay uint64
}

// inParty returns the worlds in which a script runs, after the apps of everybody have started.
func inParty(script func(*party)) worldFunc {
	return func(seed uint64, m Mutant, trace io.Writer) Result {
		p := newParty(seed, m, trace)
		for _, user := range everybody {
			p.start(user, "phone")
		}
		return p.follow(func() { script(p) })
	}
}

func newParty(seed uint64, m Mutant, trace io.Writer) *party {
	w := newLongCall(seed, m, trace)
	users := func() map[invitation.User]bool { return map[invitation.User]bool{} }
	p := &party{
		longCall: w, open: w.chance(3), liarHears: w.chance(2), copied: map[uint32]bool{}, lossless: true, in: users(),
		out: users(), removed: users(), accepted: users(), replies: map[invitation.User]protocol.Request{},
		talked: map[invitation.User]time.Duration{}, stays: map[stay]*legs.MemberEvent{},
	}
	w.plot = p
	w.kinds["alice"], w.kinds["bob"] = modernApp, modernApp
	w.session.Policy = session.Multi
	w.mayReject = true
	w.envelopes.rough = true // a group has many more envelopes than a call of two
	if w.chance(3) {
		p.liar = everybody[w.IntN(3)]
	}
	return p
}

func (p *party) run() {
	p.story = []string{fmt.Sprintf("open=%v liar=%s,%v skew=%v", p.open, p.liar, p.liarHears, p.maxSkew)}
	p.begin()
	for rounds := p.IntN(8); rounds > 0 && len(p.talkers()) > 0; rounds-- {
		p.calm, p.envelopes.lossy = p.chance(2), p.chance(3)
		p.lossless = p.lossless && p.calm && !p.envelopes.lossy
		p.story = append(p.story, fmt.Sprint("| lossy=", p.envelopes.lossy))
		p.playScene()
		for more := 1 + p.IntN(5); !p.calm && more > 0; more-- {
			p.wait(p.between(0, [...]time.Duration{50 * time.Millisecond, time.Second, 20 * time.Second}[p.IntN(3)]))
			p.playScene()
		}
		p.judgeRound()
	}
	p.end()
}

func (p *party) begin() {
	p.wait(time.Minute)
	p.calm, p.accepted["alice"] = true, true
	p.countTalk()
	alice, first := p.apps[0], everybody[:3+p.IntN(4)]
	for i, user := range first {
		p.in[user], p.replies[user] = true, protocol.Accept
		switch {
		case i == 0:
		case p.open:
			alice.invite(user, &protocol.Addition{Open: true})
		case i == 1:
			alice.invite(user, nil)
			p.wait(5 * time.Second)
		default:
			p.apps[p.IntN(2)].add(user)
		}
	}
	p.judgeRound()
	p.id, _ = alice.current.Group()
}

// countTalk measures for how long each user is in the call.
func (p *party) countTalk() {
	for _, m := range p.talkers() {
		p.talked[m.phone.User] += time.Second
	}
	p.after(time.Second, p.countTalk)
}

func (p *party) inCall(user invitation.User) bool {
	return slices.ContainsFunc(p.talkers(), func(m *talker) bool { return m.phone.User == user })
}

// legID returns a random id. A liar takes the id of another member.
func (p *party) legID(m *talker, id invitation.ID) uint32 {
	if m.phone.User == p.liar {
		for _, o := range p.talkers() {
			if taken := o.current.legID; o.phone.User != p.liar && !p.copied[taken] {
				p.copied[taken] = true
				return taken
			}
		}
	}
	return p.longCall.legID(m, id)
}

// created answers an invitation as the scene has said.
func (p *party) created(leg *part) {
	h := leg.app.phone
	line, reply := h.Line(leg.id, invitation.Callee), p.replies[h.User]
	if !h.Rings(line) || reply == protocol.NoRequest {
		return
	}
	p.after(p.between(0, [...]time.Duration{10 * time.Millisecond, 3 * time.Second}[p.IntN(2)]), func() {
		if h.Over || !h.Rings(line) {
			return
		}
		accepts := reply == protocol.Accept && !p.inCall(h.User)
		p.accepted[h.User] = p.accepted[h.User] || accepts
		h.answer(&call{id: leg.id}, !accepts)
	})
}

// entered notes that an app believes to be in the call.
func (p *party) entered(leg *part) {
	invited := leg.side == invitation.Callee && leg.answeredAt != 0
	if invited || p.open || !p.calm { // a move may race with a hang-up
		delete(p.out, leg.app.phone.User)
	}
}

// distort makes a liar claim more time, name a stranger as a member, and hear either everybody or nobody.
func (p *party) distort(m *talker, r *protocol.Leg) {
	if m.phone.User != p.liar || r.Group == nil {
		return
	}
	r.Talk += 20 * time.Hour
	r.Group.Users, r.Group.Hears = append(r.Group.Users, p.stranger), nil
	if p.liarHears {
		r.Group.Hears = append(slices.Clone(everybody), p.stranger)
	}
}

func (p *party) observe(m *talker, e *side.Event) {
	p.longCall.observe(m, e)
	if m.current == nil || e.Leg != m.current.Leg {
		return
	}
	if e.Kind == side.Joined {
		p.entered(m.current)
	}
	if e.Kind == side.MembersChanged {
		for _, o := range m.current.Members() {
			p.require(p.accepted[o.User] || o.State == invitation.MemberRinging, "%v sees %+v, who is invented", m, o)
		}
	}
}

func (p *party) memberEvent(e *legs.MemberEvent) {
	p.log("event %v stay %d: %+v estimated=%v", e.Member, e.Stay, e.End, e.Estimated)
	p.require(p.accepted[e.Member.User], "an event names a stranger: %+v", *e)
	key := stay{e.Member.User, e.Stay}
	if replaces(e, p.stays[key]) {
		p.stays[key] = e
	}
}

// replaces reports whether a back end keeps the event e about a stay instead of the one that it has. kept may be nil.
func replaces(e, kept *legs.MemberEvent) bool {
	if kept == nil || kept.End == nil {
		return true
	}
	return e.End != nil && cmp.Or(prefer(!e.Estimated, !kept.Estimated), cmp.Compare(e.End.Talk, kept.End.Talk)) > 0
}

// judgeRound repairs all faults, and checks the promises.
func (p *party) judgeRound() {
	p.wait(4 * callGrace) // all faults end by themselves in this time
	p.envelopes.lossy, p.troubled = false, false
	p.wait(3 * callGrace)
	for _, user := range everybody {
		p.require(p.busy(user) == p.inCall(user), "%s is busy: %v", user, p.busy(user))
	}
	if p.liarHears && p.inCall(p.liar) && p.disagreement() != "" {
		p.lossless = false
		p.wait(longest)
	}
	all, word := p.talkers(), p.newName("word")
	p.require(p.disagreement() == "", "%s", p.disagreement())
	p.require(len(all) != 1, "a member is left alone")
	for _, user := range everybody {
		p.require(p.inCall(user) || !p.in[user] || len(p.in) == 1, "%s is not in the call", user)
		excluded := p.out[user] || p.removed[user]
		p.require(!p.inCall(user) || !excluded, "%s is in the call", user)
	}
	p.require(len(all) == 0 || len(p.callEnds) == 0 || !p.lossless, "the call was reported as ended")
	clear(p.in)
	for _, m := range all {
		m.tell("", word)
		p.in[m.phone.User] = true
	}
	p.wait(20 * time.Second)
	for _, m := range all {
		for _, o := range all {
			p.require(m == o || m.current.lastWord[o.phone.User] == word, "%v does not reach %v", o, m)
		}
	}
}

// disagreement describes a roster that differs from who is in the call, or returns "".
func (p *party) disagreement() string {
	all := p.talkers()
	for _, m := range all {
		present := 0
		for _, o := range m.current.Members() {
			if connected := o.State == invitation.MemberConnected; connected && p.inCall(o.User) {
				present++
			} else if o.State != invitation.MemberLeft {
				return fmt.Sprintf("%v sees a ghost: %+v", m, o)
			}
		}
		if present != len(all)-1 {
			return fmt.Sprintf("%v sees %+v, but %d apps talk", m, m.current.Members(), len(all))
		}
	}
	return ""
}

// end makes everybody leave, and judges what the back end has learned.
func (p *party) end() {
	all, how := p.talkers(), p.IntN(4)
	p.story = append(p.story, fmt.Sprint("| end ", how))
	p.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	for i, m := range all {
		switch {
		case how == 0 && i == len(all)-1:
			p.require(!m.inCall(), "the last member is still in the call")
		case how == 0:
			m.leave()
			p.wait(2 * time.Second)
		case how == 1:
			m.leave()
		default:
			m.stop(how == 2)
		}
	}
	p.requireOver()
	if len(all) > 0 || p.lossless { // otherwise all homes and devices may have been lost together
		p.judgeEvents(how < 2)
	}
}

func (p *party) judgeEvents(hungUp bool) {
	p.require(len(p.callEnds) > 0, "the call has no end")
	if p.lossless && hungUp {
		corrected := len(p.callEnds) == 2 && p.callEnds[0].Estimated && p.callEnds[1].Correction
		p.require(len(p.callEnds) == 1 || corrected, "the call has %d ends", len(p.callEnds))
	}
	total, bound := map[invitation.User]time.Duration{}, map[invitation.User]time.Duration{}
	for key, e := range p.stays {
		if p.require(e.End != nil || !p.lossless, "%v has never left", key); e.End != nil {
			total[key.user] += e.End.Talk
		}
		if bound[key.user] += 20 * time.Second; e.Estimated { // the gaps of reloads and restarts count, too
			bound[key.user] += 3 * callGrace
		}
	}
	for _, user := range everybody {
		off := (total[user] - p.talked[user]).Abs()
		judged := p.lossless && user != p.liar
		p.require(!judged || off <= bound[user], "%s has %v, not %v", user, total[user], p.talked[user])
	}
}
