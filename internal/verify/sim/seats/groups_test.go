package seats_test

import (
	"cmp"
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/call"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/session"
)

var (
	groupWorlds = flag.Uint64("seats.groups", 150, "how many worlds with a group call")
	everybody   = []invitation.User{"alice", "bob", "carol", "dave", "erin", "frank"}
)

// party is a world with one group call. It goes through rounds of scenes, and is judged after each.
type party struct {
	*world

	open      bool
	id        invitation.ID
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
	replies  map[invitation.User]invitation.Request

	talked map[invitation.User]time.Duration
	stays  map[stay]*call.MemberEvent // the event that a back end keeps
}

type stay struct {
	user invitation.User
	stay uint64
}

// TestGroupsWithSkewedClocks: a user who has left can be added again, although the new node's clock is behind.
func TestGroupsWithSkewedClocks(t *testing.T) {
	for seed := range uint64(10) {
		p := newParty(t, seed)
		p.skew, p.liar = 5*time.Hour, ""
		p.begin()
		for i, n := range p.nodes {
			n.skew = time.Duration(i) * time.Hour
		}
		for range 4 {
			all := p.talkers()
			last := all[len(all)-1]
			p.leaves(last.User)
			last.leave()
			p.judgeRound()
			last.disconnect(0) // the app connects to a random node
			p.wait(5 * time.Second)
			p.in[last.User] = true
			all[0].add(last.User)
			p.judgeRound()
		}
	}
}

func TestGroups(t *testing.T) {
	for seed := *from; seed < *from+*groupWorlds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { newParty(t, seed).run() })
	}
}

func TestAClosedPageEndsAGroupOnce(t *testing.T) {
	p := newParty(t, 0)
	p.begin()
	all := p.talkers()
	for _, m := range all[2:] {
		m.leave()
	}
	p.wait(time.Minute)
	all[0].stop(true)
	p.wait(longest)
	p.require(len(p.events) == 1, "the call has %d ends", len(p.events))
}

func newParty(t testing.TB, seed uint64) *party {
	w := newWorld(t, seed)
	users := func() map[invitation.User]bool { return map[invitation.User]bool{} }
	p := &party{
		world: w, open: w.chance(3), liarHears: w.chance(2), copied: map[uint32]bool{}, lossless: true, in: users(),
		out: users(), removed: users(), accepted: users(), replies: map[invitation.User]invitation.Request{},
		talked: map[invitation.User]time.Duration{}, stays: map[stay]*call.MemberEvent{},
	}
	if w.party, w.aliceLies, w.session.Policy, w.kinds["mallory"] = p, false, session.Multi, modern; w.chance(3) {
		p.liar = everybody[w.IntN(3)]
	}
	for _, user := range everybody {
		w.kinds[user] = modern
		w.start(user, "phone")
	}
	return p
}

func (p *party) run() {
	p.story = []string{fmt.Sprintf("open=%v liar=%s,%v skew=%v", p.open, p.liar, p.liarHears, p.skew)}
	p.begin()
	for rounds := p.IntN(8); rounds > 0 && len(p.talkers()) > 0; rounds-- {
		p.calm, p.lossy = p.chance(2), p.chance(3)
		p.lossless = p.lossless && p.calm && !p.lossy
		p.story = append(p.story, fmt.Sprint("| lossy=", p.lossy))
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
	p.answeredAt, p.calm, p.accepted["alice"] = p.now, true, true
	p.count()
	alice, first := p.apps[0].member, everybody[:3+p.IntN(4)]
	for i, user := range first {
		switch p.in[user], p.replies[user] = true, invitation.Accept; {
		case i == 0:
		case p.open:
			alice.invite(user, &invitation.Addition{Open: true})
		case i == 1:
			alice.invite(user, nil)
			p.wait(5 * time.Second)
		default:
			p.apps[p.IntN(2)].member.add(user)
		}
	}
	p.judgeRound()
	p.id, _ = alice.leg.Group()
}

// count measures for how long each user is in the call.
func (p *party) count() {
	for _, m := range p.talkers() {
		p.talked[m.User] += time.Second
	}
	p.after(time.Second, p.count)
}

func (p *party) talkers() (all []*member) {
	for _, a := range p.apps {
		if a.talks() {
			all = append(all, a.member)
		}
	}
	return all
}

func (p *party) inCall(user invitation.User) bool {
	return slices.ContainsFunc(p.talkers(), func(m *member) bool { return m.User == user })
}

// rings answers an invitation as the scene has said.
func (p *party) rings(m *member, l *line) {
	reply := p.replies[m.User]
	p.after(p.between(0, [...]time.Duration{10 * time.Millisecond, 3 * time.Second}[p.IntN(2)]), func() {
		switch {
		case l.leg == nil || reply == invitation.NoRequest:
		case reply == invitation.Accept && !p.inCall(m.User):
			p.accepted[m.User] = true
			m.step(l.leg.Accepting)
			m.apply(m.phone.Accept(l.Line, ""))
		default:
			m.apply(m.phone.Refuse(l.Line, ""))
		}
	})
}

// entered notes that an app believes to be in the call.
func (p *party) entered(m *member, invited bool) {
	if invited || p.open || !p.calm { // a move may race with a hang-up
		delete(p.out, m.User)
	}
}

func (p *party) checkRoster(m *member) {
	for _, o := range m.leg.Members() {
		p.require(p.accepted[o.User] || o.State == invitation.MemberRinging, "%v sees %+v, who is invented", m.Device, o)
	}
}

func (p *party) memberEvent(e *call.MemberEvent) {
	p.log("event %v stay %d: %+v estimated=%v", e.Member, e.Stay, e.End, e.Estimated)
	p.require(p.accepted[e.Member.User], "an event names a stranger: %+v", *e)
	key := stay{e.Member.User, e.Stay}
	if kept := p.stays[key]; kept == nil || kept.End == nil ||
		e.End != nil && cmp.Or(prefer(!e.Estimated, !kept.Estimated), cmp.Compare(e.End.Talk, kept.End.Talk)) > 0 {
		p.stays[key] = e
	}
}

// judgeRound repairs all faults, and checks the promises.
func (p *party) judgeRound() {
	p.wait(4 * grace) // all faults end by themselves in this time
	p.lossy, p.troubled = false, false
	p.wait(3 * grace)
	for _, user := range everybody {
		p.require(p.busy(user) == p.inCall(user), "%s is busy: %v", user, p.busy(user))
	}
	if p.liarHears && p.inCall(p.liar) && p.disagreement() != "" {
		p.lossless = false
		p.wait(longest)
	}
	all, word := p.talkers(), fmt.Sprint(" says ", p.next())
	p.require(p.disagreement() == "", "%s", p.disagreement())
	p.require(len(all) != 1, "a member is left alone")
	for _, user := range everybody {
		p.require(p.inCall(user) || !p.in[user] || len(p.in) == 1, "%s is not in the call", user)
		p.require(!p.inCall(user) || !p.out[user] && !p.removed[user], "%s is in the call", user)
	}
	p.require(len(all) == 0 || len(p.events) == 0 || !p.lossless, "the call was reported as ended")
	clear(p.in)
	for _, m := range all {
		m.tell("", word)
		p.in[m.User] = true
	}
	p.wait(20 * time.Second)
	for _, m := range all {
		for _, o := range all {
			p.require(m == o || m.got[o.User] == string(o.User)+word, "%v does not reach %v", o.Device, m.Device)
		}
	}
}

// disagreement describes a roster that differs from who is in the call, or returns "".
func (p *party) disagreement() string {
	all := p.talkers()
	for _, m := range all {
		present := 0
		for _, o := range m.leg.Members() {
			if connected := o.State == invitation.MemberConnected; connected && p.inCall(o.User) {
				present++
			} else if o.State != invitation.MemberLeft {
				return fmt.Sprintf("%v sees a ghost: %+v", m.Device, o)
			}
		}
		if present != len(all)-1 {
			return fmt.Sprintf("%v sees %+v, but %d apps talk", m.Device, m.leg.Members(), len(all))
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
			p.require(!m.talks(), "the last member is still in the call")
		case how == 0:
			m.leave()
			p.wait(2 * time.Second)
		case how == 1:
			m.leave()
		default:
			m.stop(how == 2)
		}
	}
	p.wait(longest + 10*time.Minute)
	p.require(len(p.talkers()) == 0, "an app is still in the call")
	for _, user := range append(slices.Clone(everybody), "mallory") {
		p.require(!p.busy(user) && p.listed(user) == nil, "%s is busy, or can still join", user)
		p.atHomes(user, func(*call.Home, *call.Step) { p.require(false, "a home of %s keeps the call", user) })
	}
	if len(all) > 0 || p.lossless { // otherwise all homes and devices may have been lost together
		p.judgeEvents(how < 2)
	}
}

func (p *party) judgeEvents(hungUp bool) {
	p.require(len(p.events) == 1 || len(p.events) > 1 && !(p.lossless && hungUp), "the call has %d ends", len(p.events))
	total, bound := map[invitation.User]time.Duration{}, map[invitation.User]time.Duration{}
	for key, e := range p.stays {
		if p.require(e.End != nil || !p.lossless, "%v has never left", key); e.End != nil {
			total[key.user] += e.End.Talk
		}
		if bound[key.user] += 20 * time.Second; e.Estimated { // the gaps of reloads and restarts count, too
			bound[key.user] += 3 * grace
		}
	}
	for _, user := range everybody {
		off := (total[user] - p.talked[user]).Abs()
		p.require(off <= bound[user] || user == p.liar || !p.lossless, "%s has %v, not %v", user, total[user], p.talked[user])
	}
}

// listed returns the call that a user can join, or nil.
func (p *party) listed(user invitation.User) (found *invitation.OngoingCall) {
	for _, n := range p.nodes {
		if calls := n.Listings.Of(p.now, user); len(calls) > 0 && !n.down && n.View.Owner(user) == n.View.Self {
			found = &calls[0]
		}
	}
	p.atHomes(user, func(h *call.Home, s *call.Step) {
		for _, c := range h.Calls(s) {
			found = cmp.Or(c.Ongoing, found)
		}
	})
	return found
}
