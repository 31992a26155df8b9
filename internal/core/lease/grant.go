package lease

import (
	"slices"
	"sync/atomic"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/invitation"
)

const (
	// MaxRevocations is the largest number of revocations in a message.
	MaxRevocations = 512
	// maxWaiting bounds the revocations that a member has not acknowledged. Beyond that a new term revokes everything.
	maxWaiting = 1 << 18
)

// granted is the lease that this node grants to a member.
type granted struct {
	term         atomic.Uint32 // never 0, and different for each member; it may be read without Table.mu
	acknowledged uint64        // the number of this term's revocations before waiting
	waiting      []Revocation
}

// beginTerm ends all statements that this node has made to a member.
func (t *Table) beginTerm(p *pair) {
	t.lastTerm = max(t.lastTerm+1, 1)
	p.granted.term.Store(t.lastTerm)
	p.granted.acknowledged, p.granted.waiting = 0, nil
}

// Term returns the term for a statement to a node; 0: that node holds no lease of this node.
func (t *Table) Term(holder facts.Member) uint32 {
	if p := t.find(holder); p != nil {
		return p.granted.term.Load()
	}
	return 0
}

// RevokeCall tells a home that an invitation or a leg on this node no longer informs it.
func (t *Table) RevokeCall(home facts.Address, call invitation.ID) {
	t.revoke(home.Node, Revocation{Device: home.Device, Call: call})
}

// RevokeBusy tells a node's directory that a device is not busy because of its registrations up to a round.
func (t *Table) RevokeBusy(owner facts.Member, d facts.Device, number, round uint64) {
	t.revoke(owner, Revocation{Device: d, Number: number, Round: round})
}

func (t *Table) revoke(holder facts.Member, r Revocation) {
	if holder == t.config.Self {
		t.config.Enqueue(func() { t.config.Revoked(holder, r) })
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	switch p := t.find(holder); {
	case p == nil: // if that node returns, it gets a new term
	case len(p.granted.waiting) < maxWaiting:
		p.granted.waiting = append(p.granted.waiting, r)
	default:
		t.beginTerm(p)
		t.config.Restate()
	}
}

// grant answers a request for a renewal.
func (t *Table) grant(p *pair, request *Message) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if p.lostAt != 0 { // the homes here no longer send their changes to that node
		return
	}
	g := &p.granted
	if request.Term == g.term.Load() {
		g.acknowledge(request.Received)
	}
	count := min(len(g.waiting), MaxRevocations)
	t.config.Send(p.member, &Message{
		From: t.config.Self, Grants: true, AskedAt: request.AskedAt, Term: g.term.Load(), Received: g.acknowledged,
		Revocations: slices.Clone(g.waiting[:count]), More: count < len(g.waiting),
	})
}

// acknowledge forgets the first revocations of the term.
func (g *granted) acknowledge(received uint64) {
	if received <= g.acknowledged {
		return
	}
	count := min(received-g.acknowledged, uint64(len(g.waiting)))
	g.acknowledged += count
	g.waiting = g.waiting[count:]
	if len(g.waiting) == 0 {
		g.waiting = nil
	}
}
