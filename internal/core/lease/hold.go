package lease

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
)

// lapseAfter is the age of the last renewal at which a lease lapses. It has room for two lost renewals.
const lapseAfter = 20 * time.Second

// maxLateness replaces lapseAfter while a member is behind.
const maxLateness = 5 * time.Minute

// held is what this node knows of the lease that a member grants.
type held struct {
	// earlier is the term before current. Its users stay busy while their homes register again.
	current, earlier renewal
	valid            bool   // the current term was renewed, and has not lapsed since
	received         uint64 // revocations of the current term
	answeredAt       Time   // AskedAt of the latest grant
}

// renewal says until when the statements of a term are known to have been true. That is the time of the request, so a
// grant that has waited during a pause does not look new.
type renewal struct {
	term uint32
	at   Time
}

// RenewedAt returns when a node has last vouched for its statements of a term; 0: never, or too long ago.
func (t *Table) RenewedAt(grantor facts.Member, term uint32) Time {
	p := t.find(grantor)
	if p == nil {
		return 0
	}
	switch h := p.held.Load(); {
	case t.isOwn(p, term):
		return t.config.Now()
	case term == h.current.term:
		return h.current.at
	case term == h.earlier.term:
		return h.earlier.at
	}
	return 0
}

// Holds reports whether this node can rely on a node's statements of a term. When that ends for a member, the table
// calls [Config.Lapsed].
func (t *Table) Holds(grantor facts.Member, term uint32) bool {
	p := t.find(grantor)
	if p == nil {
		return false
	}
	if t.isOwn(p, term) {
		return true
	}
	h := p.held.Load()
	return h.valid && term == h.current.term
}

// isOwn reports whether a term belongs to this node's lease to itself, which needs no renewal.
func (t *Table) isOwn(p *pair, term uint32) bool {
	return p.member == t.config.Self && term == p.granted.term.Load()
}

func (t *Table) askForRenewal(p *pair) {
	h := p.held.Load()
	t.config.Send(p.member, &Message{
		From: t.config.Self, AskedAt: t.config.Now(), Term: h.current.term, Received: h.received,
	})
}

// receiveGrant handles a grant, and returns its new revocations.
func (t *Table) receiveGrant(p *pair, m *Message) []Revocation {
	t.mu.Lock()
	defer t.mu.Unlock()
	h, now := *p.held.Load(), t.config.Now()
	overtaken := m.AskedAt < h.answeredAt
	forEarlierProcess := m.AskedAt > now
	if overtaken || forEarlierProcess || p.lostAt != 0 {
		return nil
	}
	if m.Term != h.current.term {
		h = held{current: renewal{term: m.Term}, earlier: h.current}
	}
	h.answeredAt = m.AskedAt
	h.received = max(h.received, m.Received)
	known := min(h.received-m.Received, uint64(len(m.Revocations)))
	news := m.Revocations[known:]
	h.received += uint64(len(news))
	if !m.More {
		h.current.at = m.AskedAt
		h.valid = h.valid || now < m.AskedAt.Add(lapseAfter)
	}
	t.store(p, h)
	if m.More && len(news) > 0 {
		t.askForRenewal(p)
	}
	return news
}

// expire ends a lease whose last renewal is too old.
func (t *Table) expire(p *pair) {
	h := *p.held.Load()
	age := t.config.Now().Sub(h.current.at)
	if !h.valid || age < 2*renewEvery {
		return
	}
	excused := t.mayOnlyBeLate(p) // from the first missed renewal on, because the question starts a measurement
	if age >= lapseAfter && !excused {
		h.valid = false
		t.store(p, h)
	}
}

// mayOnlyBeLate reports whether a member's grants may wait in a queue. A lapse would then add a question for each call
// to that same queue. After the member has caught up, it has time for one renewal.
func (t *Table) mayOnlyBeLate(p *pair) bool {
	if p.lostAt != 0 || t.config.Now() >= p.held.Load().current.at.Add(maxLateness) {
		return false
	}
	_, until := t.config.Behind(p.member)
	return until != 0 && t.config.Now() < until.Add(2*renewEvery)
}

// store replaces the state of a lease, and wakes the homes if they can no longer rely on it. The loss of a member has
// woken them already.
func (t *Table) store(p *pair, h held) {
	before := p.held.Swap(&h)
	goesOn := h.valid && h.current.term == before.current.term
	if before.valid && !goesOn && p.lostAt == 0 {
		t.lapses++
		t.config.Lapsed(p.member)
	}
}
