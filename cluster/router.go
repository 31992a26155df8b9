package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/cluster/placement"
	"github.com/ringfleet/ringfleet/invitation"
)

// The defaults of [Config].
const (
	DefaultMaxHops     = 4
	DefaultMaxEnvelope = 256 << 10
)

// Config configures a [Router].
type Config struct {
	// Self is this node's name, 1 to [MaxName] bytes. Required.
	Self string
	// Codec encodes messages to other nodes. Required.
	Codec Codec
	// Deliver handles messages to this node. For messages from Send and SendNode it runs on the caller's goroutine, and
	// for messages from peers on the link's goroutine. It must not block. Send returns its errors; for messages from peers
	// they are counted as Refused. Required.
	Deliver func(Envelope) error
	// Link sends to other nodes. Without a link, Send returns ErrUnreachable for other nodes.
	Link Link
	// MaxHops is how often a message is forwarded before it is dropped. The default value is 4.
	MaxHops int
	// MaxEnvelope is the largest encoded message, in bytes. The default value is 256 KiB.
	MaxEnvelope int
	// Logger gets panics. By default nothing is logged.
	Logger *slog.Logger
}

// Router sends messages to nodes and to the owners of shards. Create one with [NewRouter].
type Router struct {
	config      Config
	batcher     Batcher     // the link, if it implements Batcher
	agedDecoder AgedDecoder // the codec, if it implements AgedDecoder
	state       atomic.Pointer[state]
	views       sync.Mutex // held by SetView
	counts      counts
}

// state is a view with the placement that is computed from it.
type state struct {
	view    View
	table   *placement.Table
	members []Member // the members of table, by their index there
	self    int      // this node's index in the table; -1: it owns nothing
}

// NewRouter returns a router with an empty view. The error names the invalid setting.
func NewRouter(config Config) (*Router, error) {
	switch {
	case config.Self == "" || len(config.Self) > MaxName:
		return nil, fmt.Errorf("cluster: a node's name has 1 to %d bytes, %q has %d", MaxName, config.Self, len(config.Self))
	case config.Codec == nil || config.Deliver == nil:
		return nil, errors.New("cluster: a router needs a Codec and Deliver")
	case config.MaxHops < 0 || config.MaxHops > 255:
		return nil, fmt.Errorf("cluster: MaxHops is 1 to 255, or 0 for %d", DefaultMaxHops)
	case config.MaxEnvelope < 0:
		return nil, errors.New("cluster: MaxEnvelope is below 0")
	}
	if config.MaxHops == 0 {
		config.MaxHops = DefaultMaxHops
	}
	if config.MaxEnvelope == 0 {
		config.MaxEnvelope = DefaultMaxEnvelope
	}
	if config.Logger == nil {
		config.Logger = slog.New(slog.DiscardHandler)
	}
	r := &Router{config: config}
	r.batcher, _ = config.Link.(Batcher)
	r.agedDecoder, _ = config.Codec.(AgedDecoder)
	r.state.Store(&state{self: -1})
	return r, nil
}

// SetView sets the view, and the peers of the link. A view that is older than the current one is ignored. If the view
// has too many members, SetView returns an error and keeps the current view. It takes about 7 µs for each member.
func (r *Router) SetView(view View) error {
	r.views.Lock()
	defer r.views.Unlock()
	if view.Epoch < r.state.Load().view.Epoch {
		return nil
	}
	table, err := view.Placement()
	if err != nil {
		return fmt.Errorf("cluster: set a view: %w", err)
	}
	s := &state{view: view, table: table, self: -1}
	for i, name := range table.Members() {
		member, _ := view.Member(name) // exists: the table was computed from the view
		s.members = append(s.members, member)
		if name == r.config.Self {
			s.self = i
		}
	}
	r.state.Store(s)
	if r.config.Link != nil {
		peers := make([]Member, 0, len(view.Members))
		for _, m := range view.Members {
			if m.Name != r.config.Self {
				peers = append(peers, m)
			}
		}
		r.config.Link.SetPeers(peers)
	}
	return nil
}

// View returns the current view.
func (r *Router) View() View { return r.state.Load().view }

// Placement returns the owner of each shard according to the current view; nil before the first view.
func (r *Router) Placement() *placement.Table { return r.state.Load().table }

// Owner returns the name of the owner of a shard, "" if there is none, and whether that is this node.
func (r *Router) Owner(shard invitation.Shard) (name string, self bool) {
	to, here := r.state.Load().locate(shard)
	switch {
	case here:
		return r.config.Self, true
	case to == nil:
		return "", false
	}
	return to.Name, false
}

// locate returns the owner of a shard, nil if there is none, and whether that is this node.
func (s *state) locate(shard invitation.Shard) (to *Member, here bool) {
	i, ok := s.table.Index(shard)
	if !ok {
		return nil, false
	}
	return &s.members[i], i == s.self
}

// Self returns this node's name.
func (r *Router) Self() string { return r.config.Self }

// Send sends a message to the owner of a shard. If that is this node, it calls Config.Deliver before it returns;
// otherwise it queues the encoded message. If Deliver keeps a payload, the caller must not change it afterwards. The
// error is Deliver's or the codec's, or [ErrBusy], [ErrUnreachable], [ErrNoOwner] or [ErrTooLarge].
func (r *Router) Send(shard invitation.Shard, kind Kind, payload any) error {
	s := r.state.Load()
	to, here := s.locate(shard)
	switch {
	case here:
		return r.deliver(Envelope{Kind: kind, Shard: shard, Payload: payload})
	case to == nil:
		r.counts.noOwner.Add(1)
		return ErrNoOwner
	}
	return r.encodeAndSend(s, to, &header{version: ProtocolVersion, kind: kind, shard: shard}, payload)
}

// SendNode is [Router.Send] to a node by its name. Instead of ErrNoOwner the error is [ErrNoNode].
func (r *Router) SendNode(node string, kind Kind, payload any) error {
	return r.sendNode(header{kind: kind, node: node}, payload)
}

// SendNodeBatched is [Router.SendNode] for a message that is not urgent: the link may delay it, see [Batcher].
func (r *Router) SendNodeBatched(node string, kind Kind, payload any) error {
	return r.sendNode(header{kind: kind, node: node, batched: true}, payload)
}

func (r *Router) sendNode(h header, payload any) error {
	if h.node == r.config.Self {
		return r.deliver(Envelope{Kind: h.kind, Node: h.node, Payload: payload})
	}
	s := r.state.Load()
	member := s.view.member(h.node)
	if member == nil {
		r.counts.noOwner.Add(1)
		return ErrNoNode
	}
	h.version = ProtocolVersion
	return r.encodeAndSend(s, member, &h, payload)
}

func (r *Router) deliver(e Envelope) error {
	err := r.config.Deliver(e)
	if err != nil {
		r.counts.refused.Add(1)
	} else {
		r.counts.local.Add(1)
	}
	return err
}

// buffers are for encoding envelopes.
var buffers = sync.Pool{New: func() any { return new([]byte) }}

// maxPooled is the largest buffer that is reused.
const maxPooled = 16 << 10

func (r *Router) encodeAndSend(s *state, to *Member, h *header, payload any) error {
	if h.kind == 0 {
		return errors.New("cluster: an envelope without a kind")
	}
	buf := buffers.Get().(*[]byte)
	envelope, grown, err := h.encode(*buf, r.config.Codec, payload)
	if err == nil {
		err = r.transmit(s, to, h, envelope)
	}
	if cap(grown) <= maxPooled {
		*buf = grown
		buffers.Put(buf)
	}
	return err
}

// transmit passes an envelope to the link. If the destination is unreachable, it sends the envelope to another member.
func (r *Router) transmit(s *state, to *Member, h *header, envelope []byte) error {
	if len(envelope) > r.config.MaxEnvelope {
		r.counts.tooLarge.Add(1)
		return ErrTooLarge
	}
	if r.config.Link == nil {
		r.counts.unreachable.Add(1)
		return ErrUnreachable
	}
	var err error
	if h.batched && r.batcher != nil {
		err = r.batcher.SendBatched(*to, envelope)
	} else {
		err = r.config.Link.Send(*to, envelope)
	}
	if errors.Is(err, ErrUnreachable) {
		err = r.relay(s, to, h, envelope)
	}
	switch {
	case err == nil:
		r.counts.remote.Add(1)
		r.counts.bytes.Add(uint64(len(envelope)))
	case errors.Is(err, ErrBusy):
		r.counts.busy.Add(1)
	default:
		r.counts.unreachable.Add(1)
	}
	return err
}

// relay sends an envelope to the next member that this node can reach. If that member cannot reach the destination
// either, it does the same, even if it has to send the envelope back. "Next" counts from the node that the envelope
// has come from, so the envelope visits the members in turn, within Config.MaxHops.
func (r *Router) relay(s *state, to *Member, h *header, envelope []byte) error {
	// Each relay takes one hop, and each but the last takes another hop if it sends the envelope back.
	relays := len(s.view.Members) - 2
	if h.hops > 0 && int(h.hops) >= 2*relays-1 {
		return ErrUnreachable
	}
	previous := slices.IndexFunc(s.members, func(m Member) bool { return m.Name == h.from })
	if previous < 0 {
		previous = s.self
	}
	for i := range s.members {
		m := &s.members[(previous+1+i)%len(s.members)]
		if m.Name == r.config.Self || m.Name == to.Name {
			continue
		}
		err := r.config.Link.Send(*m, envelope)
		if err == nil {
			r.counts.relayed.Add(1)
		}
		if !errors.Is(err, ErrUnreachable) {
			return err
		}
	}
	return ErrUnreachable
}

// Receive handles an envelope from a peer, without keeping it. It forwards envelopes to other nodes. age is how long
// the envelope was delayed on the link, for an [AgedDecoder]. Malformed envelopes are dropped and counted.
func (r *Router) Receive(from string, envelope []byte, age time.Duration) {
	defer r.recoverPanic(from)
	h, payload, err := parse(envelope, r.config.Self)
	switch {
	case err != nil:
		r.counts.malformed.Add(1)
		return
	case h.version != ProtocolVersion:
		r.counts.unknown.Add(1)
		return
	}
	h.from = from
	h.age = min(h.age+age.Truncate(time.Microsecond), maxAge)
	s := r.state.Load()
	to, here := r.destination(s, &h)
	switch {
	case here:
		r.receive(&h, payload)
	case to == nil:
		r.counts.noOwner.Add(1)
	case int(h.hops) >= r.config.MaxHops:
		r.counts.hopLimit.Add(1)
	default:
		r.forward(s, to, &h, payload)
	}
}

// destination returns the receiver of an envelope according to this view, nil if there is none, and whether that is
// this node.
func (r *Router) destination(s *state, h *header) (to *Member, here bool) {
	if h.node == "" {
		return s.locate(h.shard)
	}
	if h.node == r.config.Self {
		return nil, true
	}
	return s.view.member(h.node), false
}

func (r *Router) receive(h *header, data []byte) {
	payload, err := r.decode(h, data)
	switch {
	case errors.Is(err, ErrUnknown):
		r.counts.unknown.Add(1)
		return
	case err != nil:
		r.counts.malformed.Add(1)
		return
	}
	r.counts.received.Add(1)
	e := Envelope{Kind: h.kind, Shard: h.shard, Node: h.node, Hops: h.hops, Payload: payload}
	if r.config.Deliver(e) != nil {
		r.counts.refused.Add(1)
	}
}

func (r *Router) decode(h *header, data []byte) (any, error) {
	if h.age > 0 && r.agedDecoder != nil {
		r.counts.aged.Add(1)
		return r.agedDecoder.DecodeAged(h.kind, data, h.age)
	}
	return r.config.Codec.Decode(h.kind, data)
}

// forward forwards an envelope with new hops and age.
func (r *Router) forward(s *state, to *Member, h *header, payload []byte) {
	h.hops++
	buf := buffers.Get().(*[]byte)
	b := append(h.append((*buf)[:0], len(payload)), payload...)
	if r.transmit(s, to, h, b) == nil {
		r.counts.forwarded.Add(1)
	}
	if cap(b) <= maxPooled {
		*buf = b
		buffers.Put(buf)
	}
}

// recoverPanic recovers from a panic of the codec or of Deliver. Call it deferred.
func (r *Router) recoverPanic(from string) {
	if recovered := recover(); recovered != nil {
		r.counts.panics.Add(1)
		r.config.Logger.LogAttrs(context.Background(), slog.LevelError, "panic while a peer's message was handled",
			slog.String("peer", from), slog.Any("panic", recovered), slog.String("stack", string(debug.Stack())))
	}
}
