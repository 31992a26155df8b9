package testnode

import (
	"bytes"
	"encoding/binary"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/node/tuning"
)

// These are the defaults of [link.Stream].
const (
	PingInterval = time.Second
	linkTimeout  = 5 * time.Second
)

// A ping or a pong is one of these prefixes, followed by two numbers. No envelope begins with a zero byte.
const (
	pingPrefix = "\x00ping" // the sender's process, and the sender's connection
	pongPrefix = "\x00pong" // the sender's process, and the sender's patience
)

func isPingOrPong(envelope []byte) bool {
	return bytes.HasPrefix(envelope, []byte(pingPrefix)) || bytes.HasPrefix(envelope, []byte(pongPrefix))
}

// serial gives each process and each connection a number of its own.
var serial atomic.Uint64

// pongLink adds a model of the pings and pongs of [link.Stream] to a link in memory. They travel like envelopes, so
// they are delayed and cut in the same way. A node uses them to tell a slow member from a dead member.
type pongLink struct {
	tuning.Link

	process  uint64
	patience func() time.Duration

	mu     sync.Mutex
	peers  map[string]*linkPeer
	closed bool
}

// linkPeer is what a link knows about one run of another node.
type linkPeer struct {
	member            cluster.Member
	process           uint64 // 0 until it has been heard
	outbound, inbound uint64 // the connections to and from it
	reconnects        uint32
	patience          time.Duration
	pingAt, pongAt    time.Time // when its last ping and its last pong arrived
}

// WithPongs adds pings and pongs to a link in memory. patience returns how much longer other nodes should wait for it.
func WithPongs(inner tuning.Link, patience func() time.Duration) tuning.Link {
	return &pongLink{Link: inner, process: serial.Add(1), patience: patience}
}

// Start implements [tuning.Link].
func (l *pongLink) Start(receive link.Receive) error {
	time.AfterFunc(PingInterval, l.tick)
	return l.Link.Start(func(from string, envelope []byte, age time.Duration) {
		if isPingOrPong(envelope) {
			l.receiveFrame(from, envelope)
		} else {
			receive(from, envelope, age)
		}
	})
}

// Close implements [tuning.Link].
func (l *pongLink) Close() {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	l.Link.Close()
}

// SetPeers implements [cluster.Link].
func (l *pongLink) SetPeers(members []cluster.Member) {
	l.mu.Lock()
	defer l.mu.Unlock()
	peers := map[string]*linkPeer{}
	for _, m := range members {
		p := l.peers[m.Name]
		if p == nil || p.member.Boot != m.Boot {
			p = &linkPeer{member: m, outbound: serial.Add(1)}
		}
		peers[m.Name] = p
	}
	l.peers = peers
}

// tick pings all peers. It sends without the mutex, because a send may take the test's mutex.
func (l *pongLink) tick() {
	var peers []linkPeer
	l.mu.Lock()
	closed := l.closed
	for _, p := range l.peers {
		peers = append(peers, *p)
	}
	l.mu.Unlock()
	if closed {
		return
	}
	for _, p := range peers {
		l.sendFrame(p.member.Name, pingPrefix, p.outbound)
	}
	time.AfterFunc(PingInterval, l.tick)
}

func (l *pongLink) sendFrame(to, prefix string, value uint64) {
	frame := binary.BigEndian.AppendUint64([]byte(prefix), l.process)
	_ = l.Send(cluster.Member{Name: to}, binary.BigEndian.AppendUint64(frame, value)) // the peer notices the silence
}

func (l *pongLink) receiveFrame(from string, frame []byte) {
	isPing := bytes.HasPrefix(frame, []byte(pingPrefix))
	numbers := frame[len(pingPrefix):]
	process, value := binary.BigEndian.Uint64(numbers), binary.BigEndian.Uint64(numbers[8:])
	l.mu.Lock()
	p := l.peers[from]
	admitted := p != nil && (p.process == 0 || p.process == process)
	if admitted {
		p.process = process
		p.note(isPing, value)
	}
	l.mu.Unlock()
	if admitted && isPing {
		l.sendFrame(from, pongPrefix, uint64(l.patience()))
	}
}

func (p *linkPeer) note(isPing bool, value uint64) {
	if !isPing {
		p.pongAt, p.patience = time.Now(), time.Duration(value)
		return
	}
	if p.inbound != 0 && (p.inbound != value || !p.isRecent(p.pingAt)) {
		p.reconnects++
	}
	p.pingAt, p.inbound = time.Now(), value
}

// isRecent reports whether a connection is still open whose last frame arrived at a given time.
func (p *linkPeer) isRecent(at time.Time) bool { return time.Since(at) < linkTimeout+p.patience }

// Contact is like [link.Stream.Contact]. It never finds a process gone, so a kill looks like an unplugged machine.
func (l *pongLink) Contact(m cluster.Member) (link.Contact, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.peers[m.Name]
	if p == nil || p.member.Boot != m.Boot || p.pongAt.IsZero() {
		return link.Contact{}, false
	}
	return link.Contact{
		Connected:  p.isRecent(p.pongAt),
		Silence:    time.Since(p.pongAt),
		Patience:   p.patience,
		Reconnects: p.reconnects,
		SentFor:    max(p.pingAt.Sub(p.pongAt), 0),
	}, true
}

// Connected reports whether the connections to and from a member are both open.
func (l *pongLink) Connected(member string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.peers[member]
	return p != nil && p.isRecent(p.pongAt) && p.isRecent(p.pingAt)
}
