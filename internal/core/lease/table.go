package lease

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// Time is a point on the node's clock.
type Time = mono.Time

const (
	// renewEvery is how often a node asks each member for a renewal.
	renewEvery = 5 * time.Second
	// lostKept is how long a node keeps the leases of a lost member. It outlasts the time in which the member's users
	// stay busy.
	lostKept = 2 * time.Minute
)

// Config connects a [Table] to its node. All fields are required. No function may block. Only Revoked may call the
// table before it returns.
type Config struct {
	Self facts.Member
	// FirstTerm is where the numbers of this node's terms begin. It should be random, because a restarted node without
	// gossip is the same member as before.
	FirstTerm uint32
	Now       func() Time
	// Send passes a message to [Table.Receive] of another member. It may lose the message.
	Send func(to facts.Member, m *Message)
	// Enqueue calls f after the actors that are waiting now have run.
	Enqueue func(f func())
	// After calls f after a time.
	After func(d time.Duration, f func())
	// Behind returns the latest period in which messages to a member were handled, but late; 0 if there was none.
	// It may start a measurement for a later call.
	Behind func(member facts.Member) (from, until Time)
	// Revoked passes a revocation to the home or the directory on this node. It must not lose it.
	Revoked func(by facts.Member, r Revocation)
	// Lapsed must wake the homes that rely on a member's lease.
	Lapsed func(grantor facts.Member)
	// Restate must wake all homes with calls, because this node has begun a new term with a member.
	Restate func()
}

// Message asks for the renewal of a lease, or grants it.
type Message struct {
	From    facts.Member
	Grants  bool
	AskedAt Time   // on the holder's clock; a grant repeats it
	Term    uint32 // in a request: the latest term that the holder knows, or 0
	// Received counts the term's revocations that the holder has. In a grant, Revocations begins after them.
	Received    uint64
	Revocations []Revocation // at most [MaxRevocations]
	More        bool         // further revocations wait, so the grant does not renew the lease
}

// Revocation ends a statement of a home.
type Revocation struct {
	// If Call is set, that invitation or a leg of its call has stopped informing the home of Device. Otherwise a call no
	// longer makes Device busy.
	Device facts.Device
	Call   invitation.ID
	// Number and Round name the last registration whose "busy" is revoked; see [facts.Register].
	Number, Round uint64
}

// Table has the leases between a node and its members. Create it with [New].
type Table struct {
	config   Config
	byMember atomic.Pointer[map[facts.Member]*pair] // replaced and never changed
	findings atomic.Uint64

	mu       sync.Mutex // guards the fields below, and the pairs
	others   []*pair    // in a fixed order, so that a simulation can be repeated
	lastTerm uint32
	ticking  bool
	lapses   uint64
}

// pair has the two leases between this node and a member.
type pair struct {
	member  facts.Member
	lostAt  Time // 0: it is a member
	granted granted
	held    atomic.Pointer[held] // replaced under Table.mu, and never changed
}

// New returns the table of a node that knows no other member yet.
func New(config Config) *Table {
	t := &Table{config: config, lastTerm: config.FirstTerm}
	t.byMember.Store(&map[facts.Member]*pair{config.Self: t.newPair(config.Self)})
	return t
}

func (t *Table) newPair(m facts.Member) *pair {
	p := &pair{member: m}
	p.held.Store(new(held))
	t.beginTerm(p)
	return p
}

// find returns the pair of a member or of a recently lost node, or nil.
func (t *Table) find(m facts.Member) *pair { return (*t.byMember.Load())[m] }

// SetMembers sets the members that understand leases.
func (t *Table) SetMembers(members facts.Members) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range t.others {
		if members.Has(p.member) {
			p.lostAt = 0
		} else {
			p.lostAt = mono.Earliest(p.lostAt, t.config.Now())
		}
	}
	for _, m := range members {
		if t.find(m) == nil {
			t.others = append(t.others, t.newPair(m))
		}
	}
	t.index()
	t.keepTicking()
}

// index makes byMember agree with others.
func (t *Table) index() {
	byMember := map[facts.Member]*pair{t.config.Self: t.find(t.config.Self)}
	for _, p := range t.others {
		byMember[p.member] = p
	}
	t.byMember.Store(&byMember)
}

func (t *Table) keepTicking() {
	if !t.ticking && len(t.others) > 0 {
		t.ticking = true
		t.config.After(renewEvery, t.tick)
	}
}

// tick asks for the renewals, and ends the leases that were not renewed.
func (t *Table) tick() {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.config.Now()
	forgotten := func(p *pair) bool { return p.lostAt != 0 && now >= p.lostAt.Add(lostKept) }
	if slices.ContainsFunc(t.others, forgotten) {
		t.others = slices.DeleteFunc(t.others, forgotten)
		t.index()
	}
	for _, p := range t.others {
		t.expire(p)
		if p.lostAt == 0 {
			t.askForRenewal(p)
		}
	}
	t.ticking = false
	t.keepTicking()
}

// Receive handles a message. It ignores a sender that is not a member.
func (t *Table) Receive(m *Message) {
	p := t.find(m.From)
	switch {
	case p == nil:
	case m.Grants:
		for _, r := range t.receiveGrant(p, m) {
			t.config.Revoked(m.From, r)
		}
	default: // a node whose actors are stuck must not vouch for them
		t.config.Enqueue(func() { t.grant(p, m) })
	}
}

// CountFinding counts a statement that the audit has found false, although it was not revoked.
func (t *Table) CountFinding() { t.findings.Add(1) }

// Stats are the counts of a [Table].
type Stats struct {
	Lapses   uint64 // of the leases of nodes that were still members
	Findings uint64 // see [Table.CountFinding]
}

// Stats returns the counts.
func (t *Table) Stats() Stats {
	t.mu.Lock()
	defer t.mu.Unlock()
	return Stats{Lapses: t.lapses, Findings: t.findings.Load()}
}
