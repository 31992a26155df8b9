package link

import (
	"errors"
	"net"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
)

// Contact is what a link knows about the life of a member. The member sends a pong only when it reads from this node's
// connection, so a pong proves that messages get through in both directions.
type Contact struct {
	Connected bool          // the connection to the member is open
	Silence   time.Duration // the time since its last pong
}

// Contact returns the contact with a member. ok is false if the member has never answered, or if an attempt to connect
// has since found its process gone.
func (s *Stream) Contact(member cluster.Member) (c Contact, ok bool) {
	p := (*s.peers.Load())[member.Name]
	if p == nil || p.member.Boot != member.Boot {
		return Contact{}, false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return Contact{Connected: p.up, Silence: s.now().sub(p.heardAt)}, p.heardAt != 0
}

// noteFailedConnect forgets the last pong if the error shows that the process is gone. A timeout does not show that,
// because either node may be slow.
func (p *peer) noteFailedConnect(err error) {
	if failure, ok := errors.AsType[net.Error](err); ok && failure.Timeout() {
		return
	}
	if provesDeath(err) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.heardAt = 0
	}
}
