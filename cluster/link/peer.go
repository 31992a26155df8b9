package link

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/internal/sys/alignedtick"
	"github.com/ringfleet/ringfleet/internal/sys/rawio"
)

// peer is the outgoing connection to one boot of one member.
type peer struct {
	stream *Stream
	member cluster.Member
	ctx    context.Context // canceled when the member leaves the view
	cancel context.CancelFunc
	wake   chan struct{} // signals that something is queued

	mu          sync.Mutex
	waiting     blocks       // frames
	since       ticks        // when the first of these frames was queued or, if later, when it connected
	urgent      bool         // some of these frames must not wait for a batch
	down        bool         // the last attempt to connect has failed: Send returns ErrUnreachable
	up          bool         // connected
	maxEnvelope int          // the largest envelope that the member accepts, in bytes
	nonBlocking rawio.Writer // the connection, if it supports writing without blocking
	writing     bool         // a goroutine is writing batch
	handedOver  bool         // flush has left the rest of batch for the goroutine in run
	writeErr    error        // the error of the last flush

	roundTrip time.Duration // how long the answer to the last hello took
	heardAt   ticks         // when the last pong or the answer to a hello arrived; 0: never
	goneAt    ticks         // when an attempt to connect first found the process gone; a handshake resets it to 0
	patience  atomic.Int64  // Contact.Patience; atomic, so that each read can get its deadline without mu

	receivedAt atomic.Int64 // the ticks at which the last stamp came from the member
	hadInbound bool         // the member has connected to this node
	reconnects uint32       // see Contact

	stamped ticks // the last stamp in waiting; 0: none since waiting was emptied

	batch   blocks // the frames that are being written, owned by the goroutine that has set writing
	written int    // how many bytes of the first block are written
}

func newPeer(s *Stream, m cluster.Member) *peer {
	p := &peer{stream: s, member: m, wake: make(chan struct{}, 1), maxEnvelope: s.config.MaxEnvelope}
	p.ctx, p.cancel = context.WithCancel(s.ctx)
	return p
}

func (p *peer) load() (queued int, up bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.waiting.bytes, p.up
}

// send queues an envelope. If later is set, the envelope may wait for a batch.
func (p *peer) send(envelope []byte, later bool) error {
	p.mu.Lock()
	switch {
	case p.down:
		p.mu.Unlock()
		return cluster.ErrUnreachable
	case len(envelope) > p.maxEnvelope:
		p.mu.Unlock()
		return cluster.ErrTooLarge
	case p.waiting.bytes+len(envelope)+2*frameHeader+stampSize > p.stream.config.Queue, p.tooSlowLocked():
		p.mu.Unlock()
		p.stream.counts.busy.Add(1)
		return cluster.ErrBusy
	}
	p.stampLocked()
	p.waiting.add(frameEnvelope, envelope)
	try := p.nonBlocking != nil
	later = later && p.waiting.bytes < blockSize/2
	p.urgent = p.urgent || !later
	p.mu.Unlock()
	if later {
		p.stream.scheduleBatch()
	} else if !try || !p.stream.willFlush() {
		p.wakeWriter()
	}
	return nil
}

// tooSlowLocked reports whether the peer reads more slowly than this node sends. Such a peer gets no further messages
// for now, because the senders of very late messages repeat them, which would keep the peer overloaded. The time to
// connect does not count as delay. Neither does one round trip, because a full TCP window needs that long to open
// again.
func (p *peer) tooSlowLocked() bool {
	return p.up && p.waiting.bytes > 0 && p.stream.now().sub(p.since) > maxQueueTime+p.roundTrip
}

func (p *peer) measuredRoundTrip() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.roundTrip
}

// wakeWriter makes run call write.
func (p *peer) wakeWriter() {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// run keeps the peer connected until the member leaves the view.
func (p *peer) run() {
	defer p.disconnect()
	backoff := firstBackoff
	for p.ctx.Err() == nil {
		conn, reader, err := p.connect()
		if err != nil {
			p.noteFailedConnect(err)
		} else {
			backoff = firstBackoff
			p.stream.config.Logger.Debug("connected to a peer", slog.String("peer", p.member.Name))
			err = p.serve(conn, reader)
		}
		p.disconnect()
		if p.ctx.Err() != nil {
			return
		}
		p.reportBroken(err)
		select {
		case <-p.ctx.Done():
		case <-time.After(backoff/2 + rand.N(backoff)):
		}
		backoff = min(2*backoff, lastBackoff)
	}
}

// reportBroken counts, logs and reports the error of a connection.
func (p *peer) reportBroken(err error) {
	p.stream.counts.broken.Add(1)
	p.stream.once.Log(slog.LevelInfo, "broken "+p.member.Name+" "+err.Error(), "no connection to a peer",
		slog.String("peer", p.member.Name), slog.String("address", p.member.Peer), slog.Any("error", err))
	if provesDeath(err) {
		p.stream.config.Evidence(p.member.Name, p.member.Boot, err)
	}
}

// disconnect drops the queue, and rejects messages until the next connection.
func (p *peer) disconnect() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stream.counts.dropped.Add(uint64(p.waiting.count))
	p.waiting.clear()
	p.stamped = 0
	p.down, p.up, p.nonBlocking, p.writeErr = true, false, nil, nil
	if p.handedOver {
		p.abandonLocked()
	}
}

// connect connects to the member, and exchanges hellos.
func (p *peer) connect() (net.Conn, *frameReader, error) {
	s := p.stream
	ctx, cancel := context.WithTimeout(p.ctx, dialTimeout+p.measuredRoundTrip())
	defer cancel()
	raw, err := s.config.dial(ctx, p.member.Peer)
	if err != nil {
		return nil, nil, fmt.Errorf("connect: %w", err)
	}
	stop := context.AfterFunc(p.ctx, func() { _ = raw.Close() }) // interrupts the handshake
	defer stop()
	conn, reader, err := p.handshake(raw)
	if err != nil {
		_ = raw.Close() // the first error is the cause
		return nil, nil, err
	}
	return conn, reader, nil
}

// handshake sends the hello and reads the answer, inside TLS if that is configured.
func (p *peer) handshake(conn net.Conn) (net.Conn, *frameReader, error) {
	s := p.stream
	if err := conn.SetDeadline(time.Now().Add(s.config.Timeout)); err != nil {
		return nil, nil, fmt.Errorf("set a deadline: %w", err)
	}
	if s.config.TLS != nil {
		config, err := s.config.TLS.client()
		if err != nil {
			return nil, nil, err
		}
		secure := tls.Client(conn, config)
		if err := secure.HandshakeContext(p.ctx); err != nil {
			return nil, nil, fmt.Errorf("TLS: %w", err)
		}
		conn = secure
	}
	hello, err := s.hello(p.member)
	if err != nil {
		return nil, nil, err
	}
	sent := s.now()
	if _, err := conn.Write(hello); err != nil {
		return nil, nil, fmt.Errorf("send a hello: %w", err)
	}
	limited := &timeoutReader{conn: conn}
	reader := newFrameReader(limited)
	answer, err := readAnswer(reader)
	if err != nil {
		return nil, nil, err
	}
	s.offset(p.member.Name, p.member.Boot).observe(s.now(), ticks(answer.GetClockUs()))
	if err := conn.SetDeadline(time.Time{}); err != nil {
		return nil, nil, fmt.Errorf("clear a deadline: %w", err)
	}
	limited.timeout = func() time.Duration { return s.readTimeout(p.member.Name) }
	p.mu.Lock()
	p.down, p.up, p.maxEnvelope = false, true, int(min(answer.GetMaxEnvelope(), maxFrame))
	p.roundTrip, p.since = min(s.now().sub(sent), maxRoundTrip), s.now()
	p.heardAt, p.goneAt = s.now(), 0
	p.mu.Unlock()
	return conn, reader, nil
}

// errNoPong is the error of a connection on which nothing was received within the timeout.
var errNoPong = errors.New("no pong within the timeout")

// serve writes the queue until the connection breaks or the member leaves the view. A write may block for as long as
// pongs keep arriving, because the peer is then only busy.
func (p *peer) serve(conn net.Conn, reader *frameReader) error {
	ended := make(chan error, 1)
	p.stream.running.Go(func() {
		err := p.readPongs(reader)
		_ = conn.Close() // interrupts a write, too
		ended <- err
	})
	defer conn.Close()
	stop := context.AfterFunc(p.ctx, func() { _ = conn.Close() })
	defer stop()
	ping := time.NewTimer(alignedtick.Next(p.stream.config.Ping))
	defer ping.Stop()
	try, _ := conn.(rawio.Writer)
	p.mu.Lock()
	p.nonBlocking = try
	p.mu.Unlock()
	p.wakeWriter() // for envelopes that were queued before the connection
	for {
		select {
		case <-p.ctx.Done():
			return p.ctx.Err()
		case err := <-ended:
			return err
		case <-p.wake:
		case <-ping.C:
			ping.Reset(alignedtick.Next(p.stream.config.Ping))
			p.queuePing()
		}
		if err := p.write(conn); err != nil {
			_ = conn.Close()
			if cause := <-ended; errors.Is(cause, errNoPong) {
				return cause
			}
			return err
		}
	}
}

func (p *peer) queuePing() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stampLocked()
	p.waiting.add(framePing, nil)
}

// readPongs reads the pongs of a peer until the connection ends, or nothing has arrived within the timeout.
func (p *peer) readPongs(reader *frameReader) error {
	for {
		t, body, err := reader.next(maxHello)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return errNoPong
		} else if err != nil {
			return fmt.Errorf("broken: %w", err)
		}
		if t == framePong {
			p.patience.Store(int64(patienceIn(body)))
		}
		p.mu.Lock()
		p.heardAt = p.stream.now()
		p.mu.Unlock()
	}
}
