package peers

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/core/facts"
)

// A slow member must not be taken for dead. So a member stays while its link answers, even if the gossip finds it dead.
// A node that is late itself cannot tell which side has delayed an answer, so it waits longer before it gives up a
// member or its own quorum. Its pongs tell the others how late it is, so that they wait longer for it, too.
//
// A member that was late at its last pong may have died since, and accepts that need its part of the directory wait for
// its removal. So the lateness of a member never keeps it until the accept window closes. A node's own patience needs
// no such limit, because it ends lateSamples checks after the node was last late.
//
// A node that seems to be isolated removes a silent member even if that member was late. Otherwise it would keep its
// quorum, and go on serving after the rest of the cluster has removed it.

const (
	// answerTime is how long a pong on the link shows that a member is alive. The gossip needs at least that long to find
	// a member dead, so this rule does not delay the removal of a silent member unless one of the two nodes is late.
	answerTime = 2500 * time.Millisecond

	// A node is late if two of its last lateSamples checks of the links came more than usualDelay after their time. One
	// late check shows only that the process was paused.
	lateSamples = 10
	usualDelay  = 50 * time.Millisecond
	// patienceFactor converts the delay of a timer to the delay of an answer, which waits in several queues of both nodes.
	patienceFactor = 40
	maxPatience    = 20 * time.Second

	// maxSilence is how long a node that is on time keeps a late member without a pong. It leaves 5 s of the default
	// accept window, in which homes register with their new owners and invitations repeat their messages.
	maxSilence = 10 * time.Second
)

// lateness measures how much longer than usual this node waits for other nodes.
type lateness struct {
	extra atomic.Int64 // a time.Duration

	// Only the goroutine that calls add uses these fields.
	delays [lateSamples]time.Duration
	next   int
}

// add notes how late a timer has fired.
func (l *lateness) add(delay time.Duration) {
	l.delays[l.next] = delay
	l.next = (l.next + 1) % lateSamples
	sorted := l.delays
	slices.Sort(sorted[:])
	secondLongest := sorted[lateSamples-2]
	l.extra.Store(int64(min(patienceFactor*max(secondLongest-usualDelay, 0), maxPatience)))
}

// patience returns the further time to wait. It is 0 on a healthy machine.
func (l *lateness) patience() time.Duration { return time.Duration(l.extra.Load()) }

// contacts is a link that knows when it has last heard a member, such as [link.Stream].
type contacts interface {
	Contact(cluster.Member) (link.Contact, bool)
	Connected(member string) bool
}

// Silence returns the time since a member's last pong. ok is false if the link has no pongs, or lacks one of the
// two connections. A member that does not list this node does not connect to it.
func (p *Peers) Silence(m facts.Member) (silence time.Duration, ok bool) {
	l, ok := p.link.(contacts)
	if !ok {
		return 0, false
	}
	contact, ok := l.Contact(cluster.Member{Name: m.Name(), Boot: m.Start()})
	return contact.Silence, ok && l.Connected(m.Name())
}

// spare implements membership.Config.Spare.
func (p *Peers) spare(m cluster.Member) bool {
	l, ok := p.link.(contacts)
	if !ok {
		return false
	}
	contact, ok := l.Contact(m)
	patience := p.lateness.patience()
	// Only a silent node that was removed after this member's last pong is a sign of isolation.
	isolated := p.hearsMinority.Load() && p.within(&p.silentLossAt, contact.Silence)
	if !isolated {
		patience = max(patience, patienceFor(contact))
	}
	return ok && mayBeAlive(contact, patience)
}

// patienceFor returns the further time that a member gets because it was late at its last pong. A member that is
// short of CPU time may still send while its pong is overdue, and then maxSilence counts from its last frame.
func patienceFor(c link.Contact) time.Duration {
	limit := maxSilence - answerTime
	if c.SentFor >= answerTime {
		limit += c.SentFor
	}
	return min(c.Patience, limit)
}

// late implements membership.Config.Late.
func (p *Peers) late(m cluster.Member) bool {
	l, ok := p.link.(contacts)
	if !ok {
		return false
	}
	contact, _ := l.Contact(m)
	return contact.Patience > 0 || p.lateness.patience() > 0
}

// wasSilent reports whether a removed member had used up its time for an answer. Any other member has left or was
// killed. Such a loss is no sign of isolation, because the news of it has reached this node.
func (p *Peers) wasSilent(m cluster.Member) bool {
	l, ok := p.link.(contacts)
	if !ok {
		return false
	}
	contact, _ := l.Contact(m)
	return contact.Silence >= answerTime+max(p.lateness.patience(), patienceFor(contact))
}

// countAnswers updates hearsMinority. The caller holds p.mu.
func (p *Peers) countAnswers(l contacts) {
	answering := 0
	for _, m := range p.last.Members {
		if p.quorum.names[m.Name] && p.hears(l, m) {
			answering++
		}
	}
	p.hearsMinority.Store(2*answering < len(p.quorum.names))
}

// hears reports whether a member has answered within this node's own patience. A node always hears itself.
func (p *Peers) hears(l contacts, m cluster.Member) bool {
	if m.Name == p.config.Self.Name() {
		return true
	}
	contact, ok := l.Contact(m)
	return ok && mayBeAlive(contact, p.lateness.patience())
}

func mayBeAlive(c link.Contact, patience time.Duration) bool {
	if c.Connected {
		return c.Silence < answerTime+patience
	}
	return c.Silence < patience
}
