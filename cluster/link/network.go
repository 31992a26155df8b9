package link

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
)

// Receive handles an envelope from a peer, and must not keep it. age is how long the envelope was delayed, as far as
// that can be measured. An age of 0 means no unusual delay. Receive must not block.
type Receive func(from string, envelope []byte, age time.Duration)

// DefaultQueue is how many envelopes may be in flight from one node of a [Network] to another.
const DefaultQueue = 4_096

// NetworkOptions configure a [Network]. The zero value is a perfect network.
type NetworkOptions struct {
	// Queue is how many envelopes may be in flight from one node to another; over it, Send returns cluster.ErrBusy. The
	// default value is 4,096.
	Queue int
	// Fault, if set, returns the fate of each envelope. The sender calls it, one call at a time.
	Fault func(from, to string, envelope []byte) Fate
}

// Fate is the fault that is applied to an envelope. With the zero Fate the envelope arrives exactly once, immediately
// and in order.
type Fate struct {
	Lost  bool
	Twice bool
	Delay time.Duration // if positive, later envelopes may overtake this envelope
}

// Network is a network in memory, for several nodes in one process and for tests with faults. Envelopes are encoded as
// they are between processes, and have an age. Unless a Fault delays them, envelopes between two nodes arrive in order.
// Each node has one goroutine, until its link is closed. A Network is safe for concurrent use, and usable in a
// testing/synctest bubble if it was created there.
type Network struct {
	options NetworkOptions
	fault   sync.Mutex // held while Fault decides

	mu    sync.Mutex
	nodes map[string]*Memory
	cuts  map[[2]string]bool
}

// NewNetwork returns a network without nodes.
func NewNetwork(options NetworkOptions) *Network {
	if options.Queue == 0 {
		options.Queue = DefaultQueue
	}
	return &Network{options: options, nodes: map[string]*Memory{}, cuts: map[[2]string]bool{}}
}

// Join adds a node and returns its link. The node cannot be reached before the link is started. It returns an error if
// a node has this name already.
func (n *Network) Join(name string) (*Memory, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.nodes[name] != nil {
		return nil, fmt.Errorf("link: a node named %s is in this network", name)
	}
	m := &Memory{network: n, name: name, wake: make(chan struct{}, 1), waiting: map[string]int{}}
	n.nodes[name] = m
	return m, nil
}

// Cut drops everything that one node sends to another from now on. It cuts one direction; a full cut takes two calls.
// Senders get no error, as with an unplugged cable.
func (n *Network) Cut(from, to string) { n.setCut(from, to, true) }

// Mend ends a cut.
func (n *Network) Mend(from, to string) { n.setCut(from, to, false) }

func (n *Network) setCut(from, to string, cut bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if cut {
		n.cuts[[2]string{from, to}] = true
	} else {
		delete(n.cuts, [2]string{from, to})
	}
}

// to returns the receiving node, or nil.
func (n *Network) to(from, to string) (node *Memory, cut bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.nodes[to], n.cuts[[2]string{from, to}]
}

func (n *Network) fate(from, to string, envelope []byte) Fate {
	if n.options.Fault == nil {
		return Fate{}
	}
	n.fault.Lock()
	defer n.fault.Unlock()
	return n.options.Fault(from, to, envelope)
}

// Memory is one node's link in a [Network].
type Memory struct {
	network *Network
	name    string
	wake    chan struct{} // signals that queue is not empty, or that the node has left

	mu      sync.Mutex
	receive Receive // nil before Start and after Close
	queue   []delivery
	waiting map[string]int // envelopes in flight to this node, by sender
	closed  bool
	done    chan struct{} // closed by the goroutine; nil before Start
}

type delivery struct {
	from     string
	envelope []byte
	sent     time.Time
}

// Start starts receiving. It returns an error after an earlier Start, or after Close.
func (m *Memory) Start(receive Receive) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.receive != nil || m.closed {
		return errors.New("link: started twice, or after it was closed")
	}
	m.receive, m.done = receive, make(chan struct{})
	go m.run(receive, m.done)
	return nil
}

// SetPeers does nothing: all nodes of the network can be reached.
func (m *Memory) SetPeers([]cluster.Member) {}

// Send implements cluster.Link. A node that has left, or that has not started, cannot be reached.
func (m *Memory) Send(to cluster.Member, envelope []byte) error {
	peer, cut := m.network.to(m.name, to.Name)
	if peer == nil {
		return cluster.ErrUnreachable
	}
	fate := m.network.fate(m.name, to.Name, envelope)
	if fate.Lost || cut {
		return nil
	}
	copies := 1
	if fate.Twice {
		copies = 2
	}
	if err := peer.reserve(m.name, copies); err != nil {
		return err
	}
	d := delivery{m.name, append([]byte(nil), envelope...), time.Now()}
	for range copies {
		if fate.Delay > 0 {
			time.AfterFunc(fate.Delay, func() { peer.post(d) })
		} else {
			peer.post(d)
		}
	}
	return nil
}

// reserve reserves places in the queue for envelopes of a sender.
func (m *Memory) reserve(from string, n int) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.receive == nil:
		return cluster.ErrUnreachable
	case m.waiting[from]+n > m.network.options.Queue:
		return cluster.ErrBusy
	}
	m.waiting[from] += n
	return nil
}

func (m *Memory) post(d delivery) {
	m.mu.Lock()
	if !m.closed {
		m.queue = append(m.queue, d)
	}
	m.mu.Unlock()
	m.signal()
}

func (m *Memory) signal() {
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

// run delivers envelopes until the node leaves.
func (m *Memory) run(receive Receive, done chan struct{}) {
	defer close(done)
	var batch []delivery
	for range m.wake {
		m.mu.Lock()
		batch, m.queue = m.queue, batch[:0]
		closed := m.closed
		for _, d := range batch {
			m.waiting[d.from]--
		}
		m.mu.Unlock()
		if closed {
			return
		}
		for i, d := range batch {
			age := time.Since(d.sent)
			if age <= tolerance {
				age = 0
			}
			receive(d.from, d.envelope, age)
			batch[i] = delivery{}
		}
	}
}

// Close removes the node from the network, as a crash would: envelopes in flight to it are lost. It returns after the
// last call of Receive, which therefore must not call Close.
func (m *Memory) Close() {
	m.network.mu.Lock()
	if m.network.nodes[m.name] == m {
		delete(m.network.nodes, m.name)
	}
	m.network.mu.Unlock()
	m.mu.Lock()
	m.closed, m.receive, m.queue = true, nil, nil
	done := m.done
	m.mu.Unlock()
	m.signal()
	if done != nil {
		<-done
	}
}
