package gateway

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/gobwas/ws"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/internal/sys/ratelimit"
	"github.com/ringfleet/ringfleet/internal/sys/timingwheel"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// conn is a WebSocket connection. A node has hundreds of thousands of idle connections, so a conn holds no buffers
// while it is idle.
//
// Only one goroutine at a time, the reader, reads and handles frames. Frames are written by the flusher or, without a
// poller, by writeAll. All other callers (Deliver, timeouts, Shutdown) only queue frames and set flags.
type conn struct {
	g  *Gateway
	id uint64

	// The socket. It is either nc, which a goroutine or an [Attachment] reads, or the descriptor fd, which the poller
	// in poll reads.
	nc   socketWriter
	poll *poller
	tls  *polledTLS // nil: fd carries no TLS
	fd   int32

	byHost bool       // the program has authenticated the user, so no token can extend the login
	takes  wire.Takes // set before the backend knows of the connection, then constant

	// Only the reader uses these fields.
	codec      wire.Codec
	discarding bool // framing is lost: discard all input
	loggedIn   bool // the backend has accepted the login; see [conn.waitingLogin]
	firstByte  [1]byte
	discarded  int32 // bytes received after the connection began to close
	inBuffered int32 // bytes of partial that are counted in Gateway.buffered
	frames     ratelimit.Bucket
	partial    *partialMessage // nil while no frame has begun
	heldAck    *protocol.Talk  // nil between two reads

	user   invitation.User // set before the backend knows of the connection, then constant
	device invitation.Device
	limits atomic.Pointer[invitation.Limits] // nil: the user has none of their own; the login sets it
	opened mono.Time
	addr   netip.Addr

	lastFrameAt atomic.Int64 // when the last complete frame was received, an mono.Time

	backend struct { // serializes the calls to the Backend; lock it before mu
		sync.Mutex
		attached, detached bool
	}
	pendingHooks atomic.Int32 // Sends that wait for MayInvite

	mu            sync.Mutex
	owed          owedAcks
	outBuffered   int32          // queued bytes that are counted in Gateway.buffered, while stalled
	out           *buffer        // frames that wait
	sending       *buffer        // frames that are being written
	backlog       *backlog       // nil: empty
	end           invitation.End // the close code; 0 if the connection was lost or closed by the client
	reading       bool           // the connection has a reader
	readable      bool           // epoll has reported input since the reader began
	peerClosed    bool           // the client has closed its side, so read until EOF
	writing       bool           // a goroutine is writing
	queued        bool           // in the queue of a flusher
	postponed     bool           // in Gateway.postponed
	stalled       bool           // the socket's send buffer is full
	writableAgain bool           // epoll has reported room in the send buffer since the write began
	closing       bool           // the close frame is queued or sent; no frame may follow it
	closeReceived bool           // the client's close frame was received
	dead          bool           // torn down; fd is closed when reader and writer are done
	pending       bool           // has not logged in yet
	welcomed      bool           // a Welcome was queued
	heartbeat     bool           // the client has asked for heartbeat frames

	deadline mono.Time    // the close timeout, or else the write timeout while the socket is full
	lastPing mono.Time    // when the node sent the last ping or pong
	token    *tokenExpiry // nil: it does not expire
	arrival  *arrival     // nil once logged in

	nextQueued *conn // guarded by the flusher
	timer      timingwheel.Timer[conn]
}

// deliver queues a frame. Any goroutine may call it; it does not block.
func (c *conn) deliver(down protocol.Down) {
	if down.Ending != nil {
		c.finish(*down.Ending, "")
		return
	}
	if isBundle(down.Talk) && !c.takes.Bundles {
		for single := range down.Talk.Message.Singles() {
			c.deliver(protocol.Down{Talk: &protocol.Talk{Message: &single}})
		}
		return
	}
	f := wire.ServerFrame{Down: down, Time: c.g.config.WallClock()}
	if down.Welcome != nil {
		c.welcome()
		f.Info = c.welcomeInfo()
	}
	c.send(f)
}

func (c *conn) ending() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.closing || c.dead
}

// welcome records how long the login took. Only the connection's first Welcome counts.
func (c *conn) welcome() {
	c.mu.Lock()
	first := !c.welcomed
	if first && !c.closing && !c.dead {
		c.welcomed = true
		c.reportLocked(true)
	}
	c.mu.Unlock()
	if first {
		c.g.recordLogin(c.id, 0)
	}
}

// send encodes a frame into the queue. A full queue closes the connection.
func (c *conn) send(f wire.ServerFrame) {
	if f.Down.Answer != nil {
		c.g.answered(c.id, f.Down.Answer)
	}
	slow, err := c.enqueue(f, c.iceFor(&f.Down))
	if err != nil {
		c.logEncodingError(err)
		c.finish(protocol.Ending{End: invitation.EndInternal}, "")
	}
	if slow {
		c.finish(protocol.Ending{End: invitation.EndSlowReader}, "")
	}
}

// sendLocked queues a small frame that a timer has caused. It does not check the limits of the queue.
func (c *conn) sendLocked(f wire.ServerFrame) {
	if err := c.appendFrame(f); err != nil {
		c.logEncodingError(err)
		return
	}
	c.queueLocked()
}

func (c *conn) logEncodingError(err error) {
	c.g.sampledLog.Log(slog.LevelError, "encode", "cannot encode a frame", slog.Uint64("conn", c.id),
		slog.Any("error", err))
}

// enqueue queues a frame, and reports whether the queue is full. ice is the result of iceFor.
func (c *conn) enqueue(f wire.ServerFrame, ice *wire.Reply) (slow bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closing || c.dead {
		return false, nil
	}
	if droppable(f.Down.Talk) && (c.stalled || c.backlog != nil || c.halfFullLocked()) {
		return false, nil
	}
	if c.mustWaitLocked(&f) {
		return c.addBacklogLocked(&f) || c.queueFullLocked(), nil
	}
	c.appendICELocked(ice)
	if err := c.appendFrame(f); err != nil {
		return false, err
	}
	if onlyFreesMemory(&f.Down) && c.out.frames == 1 {
		c.g.postponed.addLocked(c)
	} else {
		c.queueLocked()
	}
	return c.queueFullLocked(), nil
}

// appendFrame appends an encoded frame to the queue.
func (c *conn) appendFrame(f wire.ServerFrame) error {
	if c.out == nil {
		c.out = getBuffer()
	}
	start := len(c.out.b)
	b, err := wire.EncodeDown(append(c.out.b, make([]byte, headerRoom)...), c.codec, f)
	if err != nil {
		c.out.b = c.out.b[:start]
		return err
	}
	c.out.b = frameAround(b, start, c.opcode())
	c.out.frames++
	if f.Pong != nil {
		c.lastPing = c.g.now()
	}
	c.g.stats.framesOut.Add(1)
	c.owed.add(&f.Down, c.frameLimit().Burst+c.g.config.QueueFrames)
	if c.stalled {
		c.countOut(len(c.out.b) - start)
	}
	return nil
}

// opcode returns the opcode of the data messages of both sides.
func (c *conn) opcode() ws.OpCode {
	if c.codec.Text() {
		return ws.OpText
	}
	return ws.OpBinary
}

// queueFullLocked reports whether the queue exceeds a limit.
func (c *conn) queueFullLocked() bool {
	return c.out.frameCount() > c.g.config.QueueFrames || c.waitingLocked() > c.g.config.QueueBytes ||
		c.stalled && c.g.buffered.Load() > c.g.config.MaxBuffered
}

// waitingLocked returns the number of queued bytes.
func (c *conn) waitingLocked() int {
	n := 0
	if c.out != nil {
		n = len(c.out.b)
	}
	if c.sending != nil {
		n += len(c.sending.b) - c.sending.sent
	}
	return n
}

// countOut adds n, which may be negative, to the bytes that wait for stalled sockets.
func (c *conn) countOut(n int) {
	c.outBuffered += int32(n)
	c.g.buffered.Add(int64(n))
}

// queueLocked asks a flusher to write the queue, unless a write is in progress or the socket is full. A closing
// connection always goes to the flusher, because the flusher also calls Detach.
func (c *conn) queueLocked() {
	if !c.queued && !c.dead && (c.closing || !c.writing && !c.stalled) {
		c.queued = true
		c.g.flusher(c.id).push(c)
	}
}

// finish closes the connection with an Ending frame and a close frame. Only the first call has an effect. text is the
// message for people; if it is "", the message comes from e.Refusal or from the table of close codes. Any goroutine may
// call finish; it does not block, and a flusher calls Detach.
func (c *conn) finish(e protocol.Ending, text string) {
	e.Refusal = endRefusal(e, text)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closing || c.dead {
		return
	}
	if e.End == invitation.EndSlowReader && c.out != nil {
		c.out.b, c.out.frames = c.out.b[:0], 0 // the client is not reading; it may still read the close code
	}
	c.end = e.End
	f := wire.ServerFrame{Down: protocol.Down{Ending: &e}}
	if err := c.appendFrame(f); err != nil {
		c.g.sampledLog.Log(slog.LevelError, "encode", "cannot encode an ending", slog.Uint64("conn", c.id),
			slog.Any("error", err))
	}
	c.closeLocked(ws.StatusCode(e.End), e.End.String())
}

// endRefusal returns the [invitation.Refusal] that is sent with a disconnect. Its message is the name of the close
// code, followed by text if text is not empty.
func endRefusal(e protocol.Ending, text string) *invitation.Refusal {
	r := invitation.Refusal{Message: text}
	if e.Refusal != nil {
		r = invitation.Refusal{Cause: e.Refusal.Cause, Message: cmp.Or(text, e.Refusal.Text())}
	}
	if r.Message == "" {
		return e.Refusal
	}
	if name := e.End.String() + ": "; !strings.HasPrefix(r.Message, name) {
		r.Message = name + r.Message
	}
	return &r
}

// closeLocked queues the close frame, the last frame of a connection.
func (c *conn) closeLocked(code ws.StatusCode, reason string) {
	if c.out == nil {
		c.out = getBuffer()
	}
	c.out.b = appendClose(c.out.b, code, reason)
	c.closing, c.backlog = true, nil
	c.leaveQueueLocked()
	c.deadline = c.g.now().Add(c.g.config.CloseTimeout)
	c.g.wheel.Arm(&c.timer, c.deadline)
	c.queueLocked()
}

// closedByClient answers the client's close frame. Only the reader calls it.
func (c *conn) closedByClient(payload []byte) {
	c.mu.Lock()
	c.closeReceived = true
	if !c.closing {
		c.closeLocked(closeReply(payload), "")
	}
	flushed := c.flushedLocked()
	c.mu.Unlock()
	if flushed {
		c.tearDown()
	}
}

func (c *conn) flushedLocked() bool { return c.out == nil && c.sending == nil && !c.writing }

// detach calls the backend's Detach, once.
func (c *conn) detach() {
	c.backend.Lock()
	defer c.backend.Unlock()
	if c.backend.detached {
		return
	}
	c.backend.detached = true
	if !c.backend.attached {
		return
	}
	if c.endedByViolation() {
		c.g.backend.Expel(c.id, c.user, c.device)
	}
	c.g.backend.Detach(c.id, c.user, c.device)
}

// endedByViolation reports whether the client has broken a rule of the protocol. It does not reconnect after that.
func (c *conn) endedByViolation() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.end == invitation.EndBadFrame || c.end == invitation.EndFrameTooLarge || c.end == invitation.EndRateExceeded
}

// tearDown closes the socket, which ends all waits for it, and removes the connection.
func (c *conn) tearDown() {
	c.mu.Lock()
	if c.dead {
		c.mu.Unlock()
		return
	}
	c.dead = true
	c.leaveQueueLocked()
	c.reportLocked(false)
	end, pending := c.end, c.pending
	if c.nc != nil {
		c.closeWriter()
	} else {
		c.closeTLSLocked()
		c.poll.hangUp(c.fd)
	}
	c.out.release()
	c.out, c.backlog = nil, nil
	c.releaseLocked()
	c.mu.Unlock()

	c.detach()
	c.g.wheel.Disarm(&c.timer)
	c.g.removed(c, end, pending)
	if c.g.log.Enabled(context.Background(), slog.LevelDebug) {
		c.g.log.LogAttrs(context.Background(), slog.LevelDebug, "connection closed", slog.Uint64("conn", c.id),
			slog.String("end", endName(end)), slog.Duration("age", c.g.now().Sub(c.opened)))
	}
}

// closeWriter closes nc on another goroutine, because both a [Transport] and the close_notify of TLS may block.
func (c *conn) closeWriter() {
	closeSocket := func() { _ = c.nc.Close() }
	if _, attached := c.nc.(*transportWriter); attached {
		c.g.closings.start(c.id, closeSocket)
	} else {
		go closeSocket()
	}
}

// abort closes the connection without a close frame.
func (c *conn) abort() { c.tearDown() }

// releaseLocked closes the file descriptor of a dead connection when it has neither a reader nor a writer, because the
// system reuses the number at once.
func (c *conn) releaseLocked() {
	if !c.dead || c.reading || c.writing {
		return
	}
	c.sending.release()
	c.sending = nil
	c.countOut(-int(c.outBuffered))
	c.partial = nil
	c.g.buffered.Add(-int64(c.inBuffered))
	c.inBuffered = 0
	if c.poll != nil && c.fd >= 0 {
		c.poll.close(c.fd)
		c.fd = -1
	}
}

// recoverPanic is deferred while frames are handled, so that a panic closes only this connection.
func (c *conn) recoverPanic() {
	if fault := recover(); fault != nil {
		c.g.stats.panics.Add(1)
		c.g.sampledLog.Log(slog.LevelError, "panic", "panic while handling a frame", slog.Uint64("conn", c.id),
			slog.Any("panic", fault), slog.String("stack", string(debug.Stack())))
		c.discarding = true
		c.finish(protocol.Ending{End: invitation.EndInternal}, "")
	}
}

// callError returns the code in err, or UNAVAILABLE.
func callError(err error) invitation.CallError {
	var code invitation.CallError
	if errors.As(err, &code) && code != invitation.OK {
		return code
	}
	return invitation.Unavailable
}
