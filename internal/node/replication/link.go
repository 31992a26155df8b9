package replication

import (
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/internal/peer/replica"
)

// messageBytes is the size of keys and values after which a batch continues in another message. It leaves room for the
// largest value in an envelope of 256 KiB.
const messageBytes = 64 << 10

// Spec describes a table to the other nodes.
type Spec[V any] struct {
	// Name identifies the table in the peer protocol.
	Name string
	// Encode and Decode convert values. age is how long the value was in transit. An entry that cannot be converted is
	// acknowledged and dropped.
	Encode func(V) ([]byte, error)
	Decode func(data []byte, age time.Duration) (V, error)
	// AckDelay is how long acknowledgements are collected, for a table whose entries are sent one by one. If it is 0, each
	// batch is acknowledged at once.
	AckDelay time.Duration
	// Fenced changes what an acknowledgement means. A holder acknowledges an entry only if it has no better value,
	// according to replica.Config.Order. Otherwise it answers with its better value. Fenced works only with [NewTable].
	Fenced bool
}

// Link carries the entries of one table.
type Link[V any] struct {
	group *Group
	spec  Spec[V]
	table replica.Endpoint[V]
	// better returns the table's entry that Order prefers to e. It is nil unless the table is fenced.
	better func(e *replica.Entry[V]) (replica.Entry[V], bool)

	mu   sync.Mutex
	acks map[string][]replica.Ack // acknowledgements that wait for Spec.AckDelay, by node
}

// NewTable returns a table that is connected to the other nodes. It sets Self and Send of config.
func NewTable[V any](g *Group, spec Spec[V], config replica.Config[V]) *replica.Table[V] {
	l := NewLink(g, spec)
	config.Self, config.Send = g.self, l.Send
	if config.Suffices == nil {
		config.Suffices = g.outlastsZone
	}
	t := replica.New(config)
	if spec.Fenced {
		l.better = func(e *replica.Entry[V]) (replica.Entry[V], bool) {
			known, ok := t.Get(e.Key)
			return known, ok && !e.Deleted && config.Order(known.Value, e.Value) > 0
		}
	}
	l.Attach(t)
	return t
}

// NewLink returns a link for a table that is made elsewhere. Call [Link.Attach] with that table.
func NewLink[V any](g *Group, spec Spec[V]) *Link[V] { return &Link[V]{group: g, spec: spec} }

// Attach adds the table to the group.
func (l *Link[V]) Attach(table replica.Endpoint[V]) {
	l.table = table
	l.group.tables[l.spec.Name] = l
}

func (l *Link[V]) endpoint() replica.Sender { return l.table }

// Send implements replica.Config.Send.
func (l *Link[V]) Send(node string, entries []replica.Entry[V]) {
	if l.group.peers.Has(node) { // the table retries a node that is missing, in case it comes back
		l.sendBatches(node, entries)
	}
}

func (l *Link[V]) sendBatches(node string, entries []replica.Entry[V]) {
	now := time.Now()
	batch, size := make([]peerwire.Replica, 0, min(len(entries), peerwire.MaxReplicas)), 0
	for i := range entries {
		e := &entries[i]
		if encoded, err := l.encode(e, now); err != nil {
			l.group.logger.Error("failed to encode a replica", "table", l.spec.Name, "error", err)
			l.table.Acknowledge(node, []replica.Ack{e.Ack()})
		} else {
			batch, size = append(batch, encoded), size+len(encoded.Key)+len(encoded.Value)
		}
		full := len(batch) == peerwire.MaxReplicas || size >= messageBytes
		if full || i == len(entries)-1 && len(batch) > 0 {
			l.group.send(node, &peerwire.Replicas{Table: l.spec.Name, Entries: batch}) // encodes it before it returns
			batch, size = batch[:0], 0
		}
	}
}

func (l *Link[V]) encode(e *replica.Entry[V], now time.Time) (r peerwire.Replica, err error) {
	r = peerwire.Replica{Key: e.Key, Version: e.Version, Deleted: e.Deleted, Keep: e.Keep.Sub(now)}
	if !e.Deleted {
		r.Remaining = e.Expires.Sub(now)
		r.Value, err = l.spec.Encode(e.Value)
	}
	return r, err
}

func (l *Link[V]) receive(m *peerwire.Replicas) {
	written := time.Now().Add(-m.Age)
	entries := make([]replica.Entry[V], 0, len(m.Entries))
	for i := range m.Entries {
		r := &m.Entries[i]
		e := replica.Entry[V]{
			Key: r.Key, Version: r.Version, Deleted: r.Deleted, Expires: written.Add(r.Remaining), Keep: written.Add(r.Keep),
		}
		var err error
		if !r.Deleted {
			e.Value, err = l.spec.Decode(r.Value, m.Age)
		}
		if err == nil { // otherwise a newer build has written it
			entries = append(entries, e)
		}
	}
	l.table.Receive(m.From, entries)
	l.acknowledge(m.From, l.fence(m.From, entries, acksOf(m.Entries)))
}

// fence handles entries that a node has sent. If a local entry wins over one of them, fence sends the local entry back
// to that node. It returns the acknowledgements for the remaining entries.
func (l *Link[V]) fence(node string, entries []replica.Entry[V], acks []replica.Ack) []replica.Ack {
	if l.better == nil {
		return acks
	}
	var winners []replica.Entry[V]
	for i := range entries {
		if known, ok := l.better(&entries[i]); ok {
			winners = append(winners, known)
			acks = slices.DeleteFunc(acks, func(a replica.Ack) bool { return a.Key == known.Key })
		}
	}
	if len(winners) > 0 {
		l.sendBatches(node, winners)
	}
	return acks
}

// acknowledge sends acknowledgements, at once or after Spec.AckDelay.
func (l *Link[V]) acknowledge(node string, acks []replica.Ack) {
	if l.spec.AckDelay == 0 {
		l.group.acknowledge(node, l.spec.Name, acks)
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.acks == nil {
		l.acks = map[string][]replica.Ack{}
		time.AfterFunc(l.spec.AckDelay, l.sendAcks)
	}
	l.acks[node] = append(l.acks[node], acks...)
}

func (l *Link[V]) sendAcks() {
	l.mu.Lock()
	byNode := l.acks
	l.acks = nil
	l.mu.Unlock()
	for node, acks := range byNode {
		l.group.acknowledge(node, l.spec.Name, acks)
	}
}
