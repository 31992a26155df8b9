package membership

import (
	"bytes"
	"time"

	"github.com/hashicorp/memberlist"
)

// Gossip repeats news for less than a second, so a short outage makes a node miss it. Until the next periodic
// comparison of member lists (Timing.Sync), that node would disagree with the others about who owns a shard, and calls
// would not find some of its users. So each answer to a probe has a checksum of the sender's member list, and a node
// whose own checksum differs compares lists with the sender at once.

// catchUpInterval is the shortest time between two of these comparisons.
const catchUpInterval = time.Second

// acks adds the checksum to the answers to probes, and checks it.
type acks Membership

var _ memberlist.PingDelegate = (*acks)(nil)

func (a *acks) AckPayload() []byte {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.roster.checksum()
}

func (a *acks) NotifyPingComplete(other *memberlist.Node, _ time.Duration, checksum []byte) {
	(*Membership)(a).compareChecksum(other.Name, other.Address(), checksum)
}

// compareChecksum starts a comparison of lists with the node at an address if its checksum differs from this node's.
func (m *Membership) compareChecksum(gossip, address string, checksum []byte) {
	m.mu.Lock()
	same := bytes.Equal(checksum, m.roster.checksum())
	if e := m.roster.others[gossip]; e != nil && same {
		e.missedChange = false
	}
	m.mu.Unlock()
	if same {
		return
	}
	select {
	case m.differs <- address:
	default: // catchUp is busy; a later probe finds what still differs
	}
}

// catchUp compares lists with nodes whose checksum differs.
func (m *Membership) catchUp() {
	for {
		select {
		case <-m.ctx.Done():
			return
		case address := <-m.differs:
			_, _ = m.list.Join([]string{address}) // after an error a later probe finds the difference again
		}
		select {
		case <-m.ctx.Done():
			return
		case <-time.After(catchUpInterval):
		}
	}
}
