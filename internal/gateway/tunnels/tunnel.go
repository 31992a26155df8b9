package tunnels

import (
	"bytes"
	"context"
	"net"
	"time"

	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/wire/envelope"
	"github.com/ringfleet/ringfleet/invitation"
)

// maxRepeats limits the messages that ask a silent device for one answer. After them the node's pings go on asking.
// Silence itself ends nothing here, because the gateway and the SDK have their own timeouts for a slow connection.
const maxRepeats = 5

// A tunnel is one attachment in a socket. The methods of [gateway.Transport] and repeat lock the server's mutex. All
// other methods are called with that mutex held.
type tunnel struct {
	envelope.Counts

	server     *Server
	attachment *gateway.Attachment // nil: the gateway has refused it
	ended      bool
	awaited    uint64      // the last frame whose arrival the device must confirm
	repeats    int         // how many are left
	timer      *time.Timer // nil: no answer is missing
}

func (t *tunnel) receive(m envelope.Message) {
	t.Count(m, func(frame string) { t.attachment.Receive([]byte(frame)) })
	switch {
	case t.Closed():
		t.server.dropCurrent()
		return
	case m.Kind == envelope.Check:
		t.server.sender.Post(t.Message(envelope.Ack, ""))
		t.attachment.Receive(nil) // it counts towards the rate of frames
	case m.Kind == envelope.Ack:
		t.attachment.Receive(nil) // a pong
	}
	t.AwaitMissing(&t.server.mu, t.lose)
}

// lose ends the tunnel because a frame of the device is lost.
func (t *tunnel) lose() {
	t.end()
	t.server.sender.Post(t.Message(envelope.Close, ""))
}

func (t *tunnel) end() {
	if !t.ended {
		t.ended = true
		t.Discard()
		t.attachment.Close()
	}
}

// Send implements [gateway.Transport]. A ping becomes a Check.
func (t *tunnel) Send(ctx context.Context, frame []byte) error {
	return t.server.sender.Send(ctx, func() (envelope.Message, error) {
		t.server.mu.Lock()
		defer t.server.mu.Unlock()
		if t.ended {
			return envelope.Message{}, net.ErrClosed
		}
		if len(frame) == 0 {
			return t.Message(envelope.Check, ""), nil
		}
		m := t.Message(envelope.Frame, string(frame))
		if !isKeepAlive(frame) {
			t.awaited = m.Sent
			t.awaitAnswer()
		}
		return m, nil
	})
}

// isKeepAlive reports whether the SDK itself notices the loss of a frame. A Check after each of these frames would
// nearly double the traffic of an idle device.
func isKeepAlive(frame []byte) bool {
	return bytes.HasPrefix(frame, []byte(`{"heartbeat"`)) || bytes.HasPrefix(frame, []byte(`{"pong"`)) ||
		bytes.HasPrefix(frame, []byte(`{"queued"`))
}

// Close implements [gateway.Transport].
func (t *tunnel) Close(end invitation.End) {
	s := t.server
	s.mu.Lock()
	t.ended = true
	t.Discard()
	isCurrent := s.current == t
	if isCurrent {
		t.awaitAnswer()
	}
	m := t.Message(envelope.Close, "")
	// The device may already have left the tunnel because of its Ending, and must move all the same.
	moves := end == invitation.EndShutdown && s.config.Move != nil && !s.closed
	s.mu.Unlock()
	if isCurrent {
		s.sender.Try(m)
	}
	if moves {
		s.contain(s.config.Move)
	}
}

// awaitAnswer makes sure that the device notices the loss of the latest message.
func (t *tunnel) awaitAnswer() {
	t.repeats = maxRepeats
	if t.timer == nil {
		t.timer = time.AfterFunc(envelope.RepeatAfter, t.repeat)
	}
}

func (t *tunnel) stopTimer() {
	if t.timer != nil {
		t.timer.Stop()
		t.timer = nil
	}
}

// repeat asks the device to confirm the frames, or the end of the tunnel.
func (t *tunnel) repeat() {
	s := t.server
	s.mu.Lock()
	defer s.mu.Unlock()
	confirmed := !t.ended && t.Confirmed >= t.awaited
	if confirmed || t.repeats == 0 || s.current != t {
		t.timer = nil
		return
	}
	kind := envelope.Check
	if t.ended {
		kind = envelope.Close
	}
	s.sender.Post(t.Message(kind, ""))
	t.repeats--
	t.timer.Reset(envelope.RepeatAfter)
}
