package link

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/rawio"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// inbound is a connection that a peer has opened.
type inbound struct {
	conn net.Conn
	node string
	boot uint64
	ages ageMeter // the ages of envelopes; set with the hello
}

// accept accepts connections until the link is closed.
func (s *Stream) accept() {
	for {
		conn, err := s.listener.Accept()
		if s.ctx.Err() != nil {
			if err == nil {
				_ = conn.Close() // it was accepted while the link was closing
			}
			return
		}
		if err != nil {
			s.once.Log(slog.LevelWarn, "accept", "failed to accept a connection of a peer", slog.Any("error", err))
			select {
			case <-s.ctx.Done():
			case <-time.After(firstBackoff): // probably out of file descriptors
			}
			continue
		}
		if tcp, ok := conn.(*net.TCPConn); ok {
			_ = tcp.SetReadBuffer(kernelBuffer) // a hint
		}
		conn = rawio.Conn(conn)
		if !s.addConn(conn) {
			s.refuse("strangers", conn.RemoteAddr(), errors.New("too many connections without a hello"))
			_ = conn.Close() // nothing was sent on it
			continue
		}
		s.running.Go(func() {
			defer s.removeConn(conn)
			s.serveInbound(conn)
		})
	}
}

// addConn counts a connection that awaits its handshake. It returns false if there are too many.
func (s *Stream) addConn(conn net.Conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.handshakes >= maxHandshakes || s.ctx.Err() != nil {
		return false
	}
	s.handshakes++
	s.conns[conn] = true
	return true
}

func (s *Stream) removeConn(conn net.Conn) {
	_ = conn.Close() // nothing is left to write
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, conn)
}

// serveInbound serves a connection until it ends.
func (s *Stream) serveInbound(raw net.Conn) {
	conn, reader, in, err := s.readHandshake(raw)
	s.mu.Lock()
	s.handshakes--
	s.mu.Unlock()
	if err != nil {
		if s.ctx.Err() == nil {
			s.refuse(causeOf(err), raw.RemoteAddr(), err)
		}
		return
	}
	if in == nil {
		return // rejected; the peer has the reason
	}
	err = s.readFrames(conn, reader, in)
	if current := s.removeInbound(in); !current || s.ctx.Err() != nil {
		return // the peer has a newer connection, or the link is closed
	}
	if errors.Is(err, errGarbage) {
		s.refuse(causeOf(err), raw.RemoteAddr(), err, slog.String("peer", in.node))
		return
	}
	s.config.Evidence(in.node, in.boot, fmt.Errorf("its connection broke: %w", err))
}

// causeOf returns an error's text without the addresses, so that all errors with the same cause have the same text.
func causeOf(err error) string {
	var op *net.OpError
	switch {
	case errors.Is(err, errGarbage):
		return "garbage"
	case errors.As(err, &op):
		return "handshake " + op.Op + " " + op.Err.Error()
	}
	return "handshake " + err.Error()
}

// readHandshake reads a hello and answers it. in is nil if the answer was a rejection.
func (s *Stream) readHandshake(raw net.Conn) (conn net.Conn, reader *frameReader, in *inbound, err error) {
	conn = raw
	if err := raw.SetDeadline(time.Now().Add(s.config.Timeout)); err != nil {
		return nil, nil, nil, fmt.Errorf("set a deadline: %w", err)
	}
	if s.config.TLS != nil {
		secure := tls.Server(raw, s.config.TLS.server())
		if err := secure.HandshakeContext(s.ctx); err != nil {
			return nil, nil, nil, fmt.Errorf("TLS: %w", err)
		}
		conn = secure
	}
	limited := &timeoutReader{conn: conn}
	reader = newFrameReader(limited)
	hello, err := readHello(reader)
	if err != nil {
		return nil, nil, nil, err
	}
	in = &inbound{conn: raw, node: hello.GetNode(), boot: hello.GetBoot()}
	now := s.now()
	refusal := s.checkHello(hello)
	if refusal == peerpb.Refusal_REFUSAL_UNSPECIFIED {
		refusal = s.addInbound(in)
	}
	answer, err := s.answer(refusal)
	if err == nil {
		_, err = conn.Write(answer)
	}
	if err != nil {
		s.removeInbound(in)
		return nil, nil, nil, fmt.Errorf("answer a hello: %w", err)
	}
	if refusal != peerpb.Refusal_REFUSAL_UNSPECIFIED {
		s.logRefusal(raw, hello, refusal)
		return nil, nil, nil, nil
	}
	in.ages.offset = s.offset(in.node, in.boot)
	in.ages.offset.observe(now, ticks(hello.GetClockUs()))
	limited.timeout = func() time.Duration { return s.readTimeout(in.node) }
	s.config.Logger.Debug("a peer has connected", slog.String("peer", in.node))
	return conn, reader, in, nil
}

// logRefusal logs a rejected connection. Peers that are not members are logged at level Debug, because a node that
// joins, or was away, is not a member at first.
func (s *Stream) logRefusal(raw net.Conn, hello *peerpb.Hello, refusal peerpb.Refusal) {
	if refusal == peerpb.Refusal_REFUSAL_STRANGER || refusal == peerpb.Refusal_REFUSAL_NODE {
		s.counts.refused.Add(1)
		s.config.Logger.Debug("a peer is refused", slog.String("peer", hello.GetNode()),
			slog.Any("error", &refusedError{refusal}))
		return
	}
	s.refuse(refusal.String(), raw.RemoteAddr(), &refusedError{refusal}, slog.String("peer", hello.GetNode()),
		slog.String("cluster", hello.GetCluster()))
}

// addInbound makes a connection the peer's only one, and closes an older one.
func (s *Stream) addInbound(in *inbound) peerpb.Refusal {
	s.mu.Lock()
	defer s.mu.Unlock()
	old := s.inbound[in.node]
	if old == nil && len(s.inbound) >= s.config.MaxPeers {
		return peerpb.Refusal_REFUSAL_FULL
	}
	if old != nil {
		_ = old.conn.Close() // to end its reader
	}
	s.inbound[in.node] = in
	s.noteInbound(in)
	return peerpb.Refusal_REFUSAL_UNSPECIFIED
}

// removeInbound removes a connection, and reports whether it was still the peer's current one.
func (s *Stream) removeInbound(in *inbound) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.inbound[in.node] != in {
		return false
	}
	delete(s.inbound, in.node)
	return true
}

// readFrames delivers the envelopes of a peer until the connection ends.
func (s *Stream) readFrames(conn net.Conn, reader *frameReader, in *inbound) error {
	batch := inboundBatch{stream: s, conn: conn, reader: reader, from: in.node, ages: in.ages, ponged: s.now()}
	deliver := batch.deliver // created once, which saves an allocation for each batch
	for {
		t, body, err := reader.next(s.config.MaxEnvelope)
		if err != nil {
			return err
		}
		switch t {
		case frameEnvelope:
			batch.first = body
			if s.config.Scheduler != nil {
				s.config.Scheduler.DeliverAndRun(deliver)
			} else {
				deliver()
			}
			if batch.err != nil {
				return batch.err
			}
		case frameStamp:
			s.noteReceived(in)
			if err := batch.ages.read(s.now(), body); err != nil {
				return err
			}
		case framePing:
			if err := batch.pong(s.now()); err != nil {
				return err
			}
		default:
			s.counts.skipped.Add(1)
		}
	}
}

// inboundBatch delivers the envelopes that arrive together from a peer.
type inboundBatch struct {
	stream *Stream
	conn   net.Conn
	reader *frameReader
	from   string
	ages   ageMeter
	ponged ticks  // when the last pong was sent
	first  []byte // the envelope that begins the batch
	err    error
}

// pong answers a ping.
func (a *inboundBatch) pong(now ticks) error {
	a.ponged = now
	if err := a.conn.SetWriteDeadline(time.Now().Add(a.stream.config.Timeout)); err != nil {
		return fmt.Errorf("set a deadline: %w", err)
	}
	if _, err := a.conn.Write(pongFrame(a.stream.config.Patience())); err != nil {
		return fmt.Errorf("answer a ping: %w", err)
	}
	return nil
}

// deliver handles the first frame, and the envelopes and stamps that have arrived completely after it.
func (a *inboundBatch) deliver() {
	t, body := frameEnvelope, a.first
	for a.err == nil {
		if now := a.stream.now(); t == frameStamp {
			a.err = a.ages.read(now, body)
		} else {
			a.stream.counts.received.Add(1)
			a.stream.receive(a.from, body, a.ages.age(now))
			// A ping waits behind all undelivered envelopes, so a pong is sent without waiting for the ping.
			if c := &a.stream.config; now.sub(a.ponged) > min(c.Ping+c.Ping/4, c.Timeout/2) {
				a.err = a.pong(now)
			}
		}
		if a.err != nil || !a.reader.ready() {
			return
		}
		t, body, a.err = a.reader.next(a.stream.config.MaxEnvelope)
	}
}

// timeoutReader sets a new read deadline for each read if timeout is not nil. The timeout may grow during a read,
// because the patience of either node can change meanwhile.
type timeoutReader struct {
	conn    net.Conn
	timeout func() time.Duration
}

var _ io.Reader = (*timeoutReader)(nil)

func (p *timeoutReader) Read(b []byte) (int, error) {
	if p.timeout == nil {
		return p.conn.Read(b)
	}
	began := time.Now()
	for {
		timeout := p.timeout()
		if err := p.conn.SetReadDeadline(began.Add(timeout)); err != nil {
			return 0, fmt.Errorf("set a deadline: %w", err)
		}
		n, err := p.conn.Read(b)
		timedOut := n == 0 && errors.Is(err, os.ErrDeadlineExceeded)
		if !timedOut || p.timeout() <= timeout {
			return n, err
		}
	}
}
