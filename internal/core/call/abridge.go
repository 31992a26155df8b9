package call

import (
	"encoding/binary"
	"hash/fnv"
	"slices"

	"github.com/ringfleet/ringfleet/internal/core/call/record"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/invitation"
)

// A home learns the state of a connected member from that member's own home. So a Sync leaves the connected members out
// of its roster if the receiver hears the same ones. Each Sync of a group has a digest of the members whom its sender
// hears. A home that sends no digest gets the whole roster.

// present reports whether a member is connected, and its home has not said that the device is silent.
func (p *peer) present(now Time) bool {
	isSilent := p.heard() && p.aliveAt(now) < now
	return p.connected(now) && !isSilent
}

// digests returns the digest of the present members, and the digest of those among them whose homes this home has
// heard. Both include this leg's own seat, and the pairs of users that may-invite has allowed. They are sums, because
// each home has the members in another order.
func (l *leg) digests(now Time) (present, heard uint64) {
	heard = seatDigest(l.user(), &l.own.Occupant, &l.group.ledger)
	isMember := func(user invitation.User) bool { return user == l.user() || l.member(user) != nil }
	for pair := range l.group.covered {
		if isMember(pair[0]) && isMember(pair[1]) {
			heard += digestOf(pair[0], pair[1])
		}
	}
	present = heard
	for i := range l.peers {
		p := &l.peers[i]
		if !p.present(now) {
			continue
		}
		digest := seatDigest(p.user, &p.Occupant, &p.ledger)
		present += digest
		if p.heard() {
			heard += digest
		}
	}
	return present, heard
}

func seatDigest(user invitation.User, o *Occupant, d *ledger) uint64 {
	return digestOf(user, d.inviter, o.Stay, o.Rank, uint64(o.LegID), uint64(o.Comebacks), uint64(d.maxStay))
}

// digestOf is part of the peer protocol. Two nodes that compute it differently only exchange whole rosters.
func digestOf(a, b invitation.User, numbers ...uint64) uint64 {
	data := make([]byte, 0, 256)
	data = append(append(data, a...), 0)
	data = append(append(data, b...), 0)
	for _, n := range numbers {
		data = binary.BigEndian.AppendUint64(data, n)
	}
	hash := fnv.New64a()
	hash.Write(data)
	return hash.Sum64()
}

// rosterForm says how much of the roster the receiver of a Sync needs.
type rosterForm uint8

const (
	wholeRoster  rosterForm = iota
	byDigest                // the roster is abridged if the receiver hears the members who are present
	forDirectory            // the directory reads only the charter and the receiver's entry, and does not forward the Sync
)

// rosterFormFor allows an abridged roster if both seats are in the middle of their call, and the Sync goes straight to
// a known home. The end of a stay and a recovery get the whole roster, because records and decisions depend on it. So
// does a repeat, because a node drops an abridged Sync if it lacks the receiver's leg.
func (l *leg) rosterFormFor(s *Step, p *peer) rosterForm {
	inCall := l.stage == talking && !l.deviceAbsent()
	isRepeat := p.tries > 0 && s.reached(p.sentAt.Add(retryFirst))
	isRoutine := inCall && !isRepeat
	hasKnownHome := p.heard() && !p.needsLookup(s)
	if isRoutine && hasKnownHome && p.present(s.Now) {
		return byDigest
	}
	return wholeRoster
}

// groupSync returns the part of a Sync that is about the group.
func (l *leg) groupSync(now Time, p *peer, form rosterForm) *GroupSync {
	present, heard := l.digests(now)
	m := &GroupSync{Guests: l.ownGuests(now), YourEnd: p.end, Digest: heard}
	hearsThem := form == byDigest && p.digest == present
	if p.known().needsWhole {
		m.Digest, hearsThem = 0, false
	}
	if hearsThem || form == forDirectory {
		m.Group, m.Abridged = *l.abridgedRoster(now, p), true
	} else {
		m.Group = *l.shareRoster(now)
	}
	p.noteNamedGuests(now, m.Guests)
	return m
}

// abridgedRoster is shareRoster without the present members, except for the receiver.
func (l *leg) abridgedRoster(now Time, receiver *peer) *ticket.Group {
	omits := func(key record.Key) bool {
		p := l.member(key.User)
		return p != nil && p != receiver && p.Stay == key.Number && p.present(now)
	}
	out := l.describeGroup(now)
	out.Members = slices.DeleteFunc(out.Members, func(m ticket.Member) bool { return omits(stayOf(&m)) })
	l.observe(now)
	log := l.log
	log.Stays = slices.DeleteFunc(slices.Clone(log.Stays), func(s record.Stay) bool { return omits(s.Key) })
	return l.addDetails(now, out, log.Encode())
}

// abridged reports whether the roster of a Sync lacks members.
func (m *Sync) abridged() bool { return m != nil && m.Group != nil && m.Group.Abridged }

// takesAbridged reports whether an abridged Sync has reached the leg that it was written for. Any other leg would
// mistake it for the whole roster. Such a Sync counts as lost, and its repeat has the whole roster.
func (l *leg) takesAbridged(e *Envelope) bool {
	if l == nil || l.seeksSeat() {
		return false
	}
	p := l.member(e.From.Device.User)
	return p != nil && p.heard()
}

// noteDigest keeps the digest of a Sync that was just merged. If that Sync has omitted a member whom this home no
// longer hears, the home asks for the whole roster, because the sender may have media from that member. The question
// has no digest, because a sender whose roster is full may lack that member although the digests match.
func (l *leg) noteDigest(now Time, p *peer, in *GroupSync) {
	p.digest = in.Digest
	isOmittedButMissing := func(o *peer) bool { return o.inCall() && !o.present(now) && in.Find(o.user) == nil }
	p.needsWhole = in.Abridged && l.anyPeer(isOmittedButMissing)
	if p.needsWhole {
		p.acked, p.sendNow = false, true
	}
}
