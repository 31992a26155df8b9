package peers

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/cluster/link"
)

// A slow member must not be taken for dead. So a member stays while its link answers, even if the gossip finds it dead.
// A node that is late itself cannot tell which side has delayed an answer, so it waits longer before it gives up a
// member or its own quorum. Its pongs tell the others how late it is, so that they wait as long for it. A node that
// seems to be isolated does not keep members for that reason, because the rest of the cluster does not wait for it.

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

// spare implements membership.Config.Spare.
func (p *Peers) spare(m cluster.Member) bool {
	l, ok := p.link.(contacts)
	if !ok {
		return false
	}
	contact, ok := l.Contact(m)
	patience := p.lateness.patience()
	// A loss before the member's last pong has another cause than its silence.
	isolated := p.fewAnswer.Load() && p.LostWithin(contact.Silence)
	if !isolated {
		patience = max(patience, contact.Patience)
	}
	return ok && mayBeAlive(contact, patience)
}

// countAnswers notes whether fewer than half of the cluster answers this node. The caller holds p.mu.
func (p *Peers) countAnswers(l contacts) {
	answering := 0
	for _, m := range p.last.Members {
		contact, ok := l.Contact(m)
		answers := m.Name == p.config.Self.Name() || ok && mayBeAlive(contact, p.lateness.patience())
		if answers && p.quorum.names[m.Name] {
			answering++
		}
	}
	p.fewAnswer.Store(2*answering < len(p.quorum.names))
}

func mayBeAlive(c link.Contact, patience time.Duration) bool {
	if c.Connected {
		return c.Silence < answerTime+patience
	}
	return c.Silence < patience
}
