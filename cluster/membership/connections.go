package membership

import (
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// countValid is how long a member's number of connections is valid. It is long enough that two of three messages may be
// lost.
const countValid = 35 * time.Second

// SendConnections sends the other members the number of devices that are connected to this node. Call it every 10 s.
// Messages may be lost.
func (m *Membership) SendConnections(count int) {
	m.mu.Lock()
	var others []memberlist.Address
	for name, e := range m.roster.others {
		if !e.dead {
			others = append(others, memberlist.Address{Addr: e.member.Gossip, Name: name})
		}
	}
	m.mu.Unlock()
	message := &peerpb.GossipMessage{Message: &peerpb.GossipMessage_Connections{
		Connections: &peerpb.Connections{FromName: m.gossip, Count: uint32(max(count, 0))},
	}}
	for _, to := range others {
		_ = m.send(to, message)
	}
}

// Connections returns the number of devices that are connected to each other member that serves, in no order. ok is
// false if the count of any member is older than [countValid].
func (m *Membership) Connections() (counts []int, ok bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, e := range m.roster.others {
		if e.dead || e.member.Lifecycle != cluster.Serving {
			continue
		}
		if time.Since(e.countedAt) > countValid {
			return nil, false
		}
		counts = append(counts, e.connections)
	}
	return counts, true
}
