package link

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/internal/sys/logsample"
	"github.com/ringfleet/ringfleet/internal/sys/rawio"
)

// StreamConfig configures a [Stream].
type StreamConfig struct {
	// Cluster, Node and Boot have the same values as in the membership. Node and Boot are required.
	Cluster string
	Node    string
	Boot    uint64
	// Listen is the address for peers, host:port; port 0 selects a free one. The default value is "127.0.0.1:7947".
	Listen string
	// TLS authenticates both nodes. The default is none: anyone who reaches the port and knows a member's boot number can
	// impersonate it.
	TLS *TLS
	// Admit reports whether a node is a member; others are rejected. It must not block. By default all nodes are admitted.
	Admit func(node string, boot uint64) bool
	// Evidence is called when a connection to or from a peer was refused or broke, unless this node closed it. It must not
	// block. The default does nothing.
	Evidence func(node string, boot uint64, cause error)
	// Queue is how many bytes may wait for a peer. Send returns cluster.ErrBusy above this limit, and also when the oldest
	// bytes have waited for a second plus the round trip. The default value is 4 MiB.
	Queue int
	// MaxEnvelope is the largest envelope that is accepted from a peer, in bytes, at most 8 MiB. The default value is 256
	// KiB.
	MaxEnvelope int
	// MaxPeers is how many peers may be connected to this node. The default value is 1,024.
	MaxPeers int
	// Ping is the interval of pings, and Timeout how long a peer may send nothing before its connection is closed. The
	// default values are 1 s and 5 s. The gossip detects suspended processes sooner, and a busy process should not count
	// as dead.
	Ping, Timeout time.Duration
	// Patience returns how much longer than Timeout a peer may send nothing, because this node is late itself. Pongs
	// carry it, so that the peers wait as long for this node, up to 20 s. The function is called for each read and each
	// pong. By default there is no patience.
	Patience func() time.Duration
	// Scheduler runs the actors. By default there is none, and the link's own goroutines deliver each envelope and do the
	// writing.
	Scheduler Scheduler
	// Logger gets connections at level Debug and rejections, once for each cause, at level Warn. By default nothing is
	// logged.
	Logger *slog.Logger

	listener net.Listener                                             // tests: instead of Listen
	dial     func(ctx context.Context, addr string) (net.Conn, error) // tests: instead of TCP
}

// Scheduler runs the actors on the goroutines that read envelopes, and writes envelopes on the goroutines that run
// actors. That saves waking another goroutine, which at low load costs more than the work.
type Scheduler interface {
	// DeliverAndRun calls deliver, which passes on envelopes that came together, and then may run actors for a while.
	DeliverAndRun(deliver func())
	// WillFlush reports whether [Stream.Flush] will be called soon. That Flush will write all that was sent before the
	// call of WillFlush.
	WillFlush() bool
}

const (
	defaultQueue    = 4 << 20
	defaultMaxPeers = 1_024
	largestEnvelope = 8 << 20
	batchDelay      = 20 * time.Millisecond // the longest delay of SendBatched
	// maxQueueTime is how long envelopes may wait for a slow peer before Send returns ErrBusy.
	maxQueueTime = time.Second
	// kernelBuffer is the size of the kernel's buffer on each side of a connection. Bytes in these buffers do not count as
	// queued.
	kernelBuffer  = 256 << 10
	maxHandshakes = 64 // the limit of connections that have not sent their hello
	firstBackoff  = 50 * time.Millisecond
	lastBackoff   = time.Second
	// dialTimeout limits the TCP handshake; the measured round trip is added to it. StreamConfig.Timeout limits the TLS
	// handshake and the hello.
	dialTimeout  = 2 * time.Second
	maxRoundTrip = time.Second // the longest round trip that timeouts adapt to
)

func (c StreamConfig) withDefaults() (StreamConfig, error) {
	if c.Node == "" || len(c.Node) > cluster.MaxName || c.Boot == 0 {
		return c, fmt.Errorf("link: a node needs a name of 1 to %d bytes and a boot number", cluster.MaxName)
	}
	if c.MaxEnvelope > largestEnvelope || c.MaxEnvelope < 0 || c.Queue < 0 || c.MaxPeers < 0 || c.Ping < 0 ||
		c.Timeout < 0 {
		return c, errors.New("link: a limit is negative, or the envelope limit is over 8 MiB")
	}
	setDefault(&c.Listen, "127.0.0.1:7947")
	setDefault(&c.Queue, defaultQueue)
	setDefault(&c.MaxEnvelope, cluster.DefaultMaxEnvelope)
	setDefault(&c.MaxPeers, defaultMaxPeers)
	setDefault(&c.Ping, time.Second)
	setDefault(&c.Timeout, 5*time.Second)
	if c.Ping >= c.Timeout {
		return c, fmt.Errorf("link: the time between pings, %v, is not shorter than the timeout, %v", c.Ping, c.Timeout)
	}
	if c.Evidence == nil {
		c.Evidence = func(string, uint64, error) {}
	}
	if c.Patience == nil {
		c.Patience = func() time.Duration { return 0 }
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.dial == nil {
		c.dial = func(ctx context.Context, addr string) (net.Conn, error) {
			var d net.Dialer
			conn, err := d.DialContext(ctx, "tcp", addr)
			if err != nil {
				return nil, err
			}
			if tcp, ok := conn.(*net.TCPConn); ok {
				_ = tcp.SetWriteBuffer(kernelBuffer) // a hint
			}
			return rawio.Conn(conn), nil
		}
	}
	return c, nil
}

func setDefault[T comparable](value *T, other T) {
	var zero T
	if *value == zero {
		*value = other
	}
}

// Stream is a link over TCP. Make one with [Listen].
type Stream struct {
	config       StreamConfig
	once         *logsample.Logger
	listener     net.Listener
	receive      Receive
	ctx          context.Context // ends with Close
	cancel       context.CancelFunc
	running      sync.WaitGroup
	peers        atomic.Pointer[map[string]*peer] // by name; replaced as a whole, under mu
	flushPending atomic.Bool                      // Flush has something to write
	batchPending atomic.Bool                      // batchTimer is armed
	batchSince   atomic.Int64                     // when batchTimer was armed, in ticks
	batchTimer   *time.Timer                      // calls onBatchTimer
	counts       streamCounts
	clockStart   time.Time // the origin of the clock for stamps

	mu         sync.Mutex // guards the fields below, and replacing peers
	started    bool
	handshakes int
	inbound    map[string]*inbound     // by name
	conns      map[net.Conn]bool       // accepted connections, which Close closes
	offsets    map[string]*clockOffset // by name
}

// Listen opens the port. Nothing is received before Start; envelopes can be sent at once. The error names the invalid
// setting, or the address that cannot be opened.
func Listen(config StreamConfig) (*Stream, error) {
	config, err := config.withDefaults()
	if err != nil {
		return nil, err
	}
	if config.TLS != nil {
		if err := config.TLS.Check(); err != nil {
			return nil, err
		}
	}
	s := &Stream{
		config: config, once: logsample.New(config.Logger), listener: config.listener,
		inbound: map[string]*inbound{}, conns: map[net.Conn]bool{}, offsets: map[string]*clockOffset{},
		clockStart: time.Now(),
	}
	if s.listener == nil {
		if s.listener, err = net.Listen("tcp", config.Listen); err != nil {
			return nil, fmt.Errorf("link: open the port for peers: %w", err)
		}
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.peers.Store(&map[string]*peer{})
	s.batchTimer = time.AfterFunc(time.Hour, s.onBatchTimer)
	s.batchTimer.Stop() // until scheduleBatch resets it
	return s, nil
}

// readTimeout returns how long a peer may send nothing. The greater patience of the two nodes applies.
func (s *Stream) readTimeout(member string) time.Duration {
	patience := s.config.Patience()
	if p := (*s.peers.Load())[member]; p != nil {
		patience = max(patience, time.Duration(p.patience.Load()))
	}
	return s.config.Timeout + patience
}

// Addr returns the address that the port is open on.
func (s *Stream) Addr() net.Addr { return s.listener.Addr() }

// Start starts receiving. It returns an error after an earlier Start, or after Close.
func (s *Stream) Start(receive Receive) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.started || s.ctx.Err() != nil {
		return errors.New("link: started twice, or after it was closed")
	}
	s.started, s.receive = true, receive
	s.running.Go(s.accept)
	return nil
}

// SetPeers implements cluster.Link. It connects to new members, and reconnects to members that have restarted or
// changed their address.
func (s *Stream) SetPeers(members []cluster.Member) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		return
	}
	before, after := *s.peers.Load(), make(map[string]*peer, len(members))
	for _, m := range members {
		if m.Name == s.config.Node || m.Peer == "" {
			continue
		}
		if p := before[m.Name]; p != nil && p.member.Boot == m.Boot && p.member.Peer == m.Peer {
			after[m.Name] = p
			continue
		}
		p := newPeer(s, m)
		if in := s.inbound[m.Name]; in != nil && in.boot == m.Boot {
			p.hadInbound = true
		}
		after[m.Name] = p
		s.running.Go(p.run)
	}
	s.peers.Store(&after)
	for name, p := range before {
		if after[name] != p {
			p.cancel()
		}
	}
}

// Send implements cluster.Link.
func (s *Stream) Send(to cluster.Member, envelope []byte) error { return s.send(to, envelope, false) }

// SendBatched implements cluster.Batcher.
func (s *Stream) SendBatched(to cluster.Member, envelope []byte) error {
	return s.send(to, envelope, true)
}

func (s *Stream) send(to cluster.Member, envelope []byte, later bool) error {
	p := (*s.peers.Load())[to.Name]
	if p == nil || p.member.Boot != to.Boot {
		return cluster.ErrUnreachable
	}
	return p.send(envelope, later)
}

// scheduleBatch makes sure that batched envelopes are written within batchDelay.
func (s *Stream) scheduleBatch() {
	if !s.batchPending.Load() && s.batchPending.CompareAndSwap(false, true) {
		s.armBatchTimer()
	}
}

func (s *Stream) armBatchTimer() {
	s.batchSince.Store(int64(s.now()))
	s.batchTimer.Reset(batchDelay)
}

func (s *Stream) onBatchTimer() {
	s.batchPending.Store(false)
	s.writeBatched()
}

// writeBatched writes the batched envelopes that were not written together with another envelope.
func (s *Stream) writeBatched() {
	for _, p := range *s.peers.Load() {
		if queued, up := p.load(); up && queued > 0 {
			if !p.flush(true) {
				p.wakeWriter()
			}
		}
	}
}

// Flush writes the queued envelopes, as far as possible without blocking. A [Scheduler] calls it.
func (s *Stream) Flush() {
	if !s.flushPending.Swap(false) {
		return
	}
	for _, p := range *s.peers.Load() {
		p.flush(false)
	}
	if s.batchPending.Load() && s.now().sub(ticks(s.batchSince.Load())) >= batchDelay/2 {
		s.armBatchTimer() // on a busy node it never fires, which saves wake-ups
		s.writeBatched()
	}
}

// willFlush reports whether Flush will be called soon.
func (s *Stream) willFlush() bool {
	if s.config.Scheduler == nil {
		return false
	}
	s.flushPending.Store(true)
	return s.config.Scheduler.WillFlush()
}

// Close closes all connections and drops the queues. It returns after the last call of Receive, which therefore must
// not call Close.
func (s *Stream) Close() {
	s.mu.Lock()
	s.cancel()
	for conn := range s.conns {
		_ = conn.Close() // to end its reader
	}
	s.mu.Unlock()
	_ = s.listener.Close()
	s.running.Wait()
}

// refuse logs the cause of a rejected connection, once for each cause and host.
func (s *Stream) refuse(cause string, remote net.Addr, err error, attrs ...slog.Attr) {
	s.counts.refused.Add(1)
	host := remote.String()
	if h, _, splitErr := net.SplitHostPort(host); splitErr == nil {
		host = h
	}
	attrs = append(attrs, slog.String("from", host), slog.Any("error", err))
	s.once.Log(slog.LevelWarn, cause+" "+host, "a connection from a peer is refused", attrs...)
}
