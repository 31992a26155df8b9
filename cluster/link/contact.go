package link

import (
	"cmp"
	"encoding/binary"
	"errors"
	"math"
	"net"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
)

// Contact is what a link knows about the life of a member. The member sends a pong only when it reads from this node's
// connection, so a pong proves that messages get through in both directions.
type Contact struct {
	Connected bool          // the connection to the member is open
	Silence   time.Duration // the time from its last pong until now, or until its process was found gone
	Patience  time.Duration // the member's StreamConfig.Patience at that pong
	// Reconnects counts how often the member has replaced its connection to this node, while it was one of the peers. A
	// member does that when it has lost this node from its view, and has found it again.
	Reconnects uint32
	// SentFor is for how long after its last pong frames have still come from the member. They prove that its process
	// runs, but not that it reads.
	SentFor time.Duration
}

// Contact returns the contact with a member. ok is false if an attempt to connect has found the member's process gone,
// or if the member has never answered. In the second case Silence is 0.
func (s *Stream) Contact(member cluster.Member) (c Contact, ok bool) {
	p := (*s.peers.Load())[member.Name]
	if p == nil || p.member.Boot != member.Boot {
		return Contact{}, false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.heardAt == 0 {
		return Contact{Reconnects: p.reconnects}, false
	}
	silentUntil := cmp.Or(p.goneAt, s.now())
	c = Contact{Connected: p.up, Silence: silentUntil.sub(p.heardAt), Reconnects: p.reconnects}
	c.Patience = time.Duration(p.patience.Load())
	c.SentFor = max(ticks(p.receivedAt.Load()).sub(p.heardAt), 0)
	return c, p.goneAt == 0
}

// maxPeerPatience limits how long a member can make this node wait, because a member that was late may have died since.
const maxPeerPatience = 20 * time.Second

// pongFrame returns a pong. Its body is empty, or the sender's patience as two bytes of milliseconds.
func pongFrame(patience time.Duration) []byte {
	if patience <= 0 {
		return appendHeader(nil, framePong, 0)
	}
	milliseconds := min(patience.Milliseconds(), math.MaxUint16)
	return binary.BigEndian.AppendUint16(appendHeader(nil, framePong, 2), uint16(milliseconds))
}

// patienceIn returns the patience in the body of a pong.
func patienceIn(body []byte) time.Duration {
	if len(body) < 2 {
		return 0
	}
	return min(time.Duration(binary.BigEndian.Uint16(body))*time.Millisecond, maxPeerPatience)
}

// noteInbound counts a connection from a member. The caller holds s.mu.
func (s *Stream) noteInbound(in *inbound) {
	p := (*s.peers.Load())[in.node]
	if p == nil || p.member.Boot != in.boot {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.hadInbound {
		p.reconnects++
	}
	p.hadInbound = true
}

// noteReceived notes that a frame has come from a member.
func (s *Stream) noteReceived(in *inbound) {
	if p := (*s.peers.Load())[in.node]; p != nil && p.member.Boot == in.boot {
		p.receivedAt.Store(int64(s.now()))
	}
}

// noteFailedConnect marks the process as gone if the error shows that. A timeout does not show it,
// because either node may be slow.
func (p *peer) noteFailedConnect(err error) {
	if failure, ok := errors.AsType[net.Error](err); ok && failure.Timeout() {
		return
	}
	if provesDeath(err) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.goneAt = cmp.Or(p.goneAt, p.stream.now())
	}
}
