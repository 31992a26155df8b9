// Package tunnels is the node's end of a platform's socket. It turns the messages of package envelope into attachments
// of the gateway, one after the other.
package tunnels

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/sys/ratelimit"
	"github.com/ringfleet/ringfleet/internal/wire/envelope"
	"github.com/ringfleet/ringfleet/invitation"
)

const (
	// offerTime is how long the first frame of a tunnel may take. It equals the time for the login of a WebSocket.
	offerTime = 10 * time.Second
	// maxOffers leaves room for an SDK that opens further tunnels while it waits for a slow answer.
	maxOffers = 8
)

// tunnelLimit keeps one socket from using up the node's rate of logins, and the platform's store of sessions.
var tunnelLimit = ratelimit.Limit{PerSecond: 2, Burst: 20}

// Config connects a [Server] to a socket and to the gateway.
type Config struct {
	Send   func(ctx context.Context, message string) error
	Move   func() // may be nil
	Attach func(gateway.Transport) (*gateway.Attachment, error)
	Log    *slog.Logger
}

// A Server serves the tunnels of one socket. Its methods do not block, and are safe for concurrent use.
type Server struct {
	config  Config
	sender  *envelope.Sender
	started time.Time

	mu      sync.Mutex // also guards the fields of the tunnels
	closed  bool
	offers  []offer // the oldest is first
	current *tunnel // the latest tunnel, which may have ended; nil: none
	rate    ratelimit.Bucket
}

// An offer is the answer to an Open. It changes nothing until its first frame arrives, because the Open may be an old
// message that the socket has kept.
type offer struct {
	request, tunnel string // ids
	expires         time.Time
}

// New returns the server for a socket.
func New(config Config) *Server {
	s := &Server{config: config, started: time.Now()}
	s.sender = envelope.NewSender(s.send)
	return s
}

// Receive handles a message of the device.
func (s *Server) Receive(text string) {
	m, ok := envelope.Parse(text)
	s.mu.Lock()
	defer s.mu.Unlock()
	if !ok || s.closed {
		return
	}
	switch m.Kind {
	case envelope.Open:
		s.answerOpen(strings.Clone(m.ID))
	case envelope.Close:
		s.offers = slices.DeleteFunc(s.offers, func(o offer) bool { return o.tunnel == m.ID })
		switch t := s.current; {
		case t == nil || t.ID != m.ID:
		case t.ended:
			s.dropCurrent()
		default:
			t.receive(m)
		}
	case envelope.Frame, envelope.Check, envelope.Ack:
		s.deliver(m)
	case envelope.Opened: // only a node sends it
	}
}

// Close ends the current tunnel like a lost connection.
func (s *Server) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	s.dropCurrent()
}

func (s *Server) answerOpen(request string) {
	s.expireOffers()
	i := slices.IndexFunc(s.offers, func(o offer) bool { return o.request == request })
	if i < 0 {
		if len(s.offers) == maxOffers {
			s.offers = slices.Delete(s.offers, 0, 1)
		}
		i = len(s.offers)
		s.offers = append(s.offers, offer{request, envelope.NewID(), time.Now().Add(offerTime)})
	}
	s.sender.Post(envelope.Message{Kind: envelope.Opened, ID: request, Text: s.offers[i].tunnel})
}

func (s *Server) expireOffers() {
	s.offers = slices.DeleteFunc(s.offers, func(o offer) bool { return time.Now().After(o.expires) })
}

// deliver passes a message to its tunnel, or tells the device that there is no such tunnel.
func (s *Server) deliver(m envelope.Message) {
	s.expireOffers()
	if i := slices.IndexFunc(s.offers, func(o offer) bool { return o.tunnel == m.ID }); i >= 0 {
		s.begin(s.offers[i].tunnel) // m is the first frame, or has overtaken it
	}
	switch t := s.current; {
	case t == nil || t.ID != m.ID:
		s.sender.Post(envelope.Message{Kind: envelope.Close, ID: strings.Clone(m.ID)})
	case t.ended:
		s.sender.Post(t.Message(envelope.Close, "")) // its numbers make the device wait for the last frames
	default:
		t.receive(m)
	}
}

// begin replaces the current tunnel. It withdraws all offers, so that a late Login cannot replace this tunnel.
func (s *Server) begin(id string) {
	s.dropCurrent()
	s.offers = nil
	t := &tunnel{server: s, Counts: envelope.Counts{ID: id}}
	s.current = t
	var err error = invitation.EndOverloaded
	if s.rate.Take(time.Since(s.started), 1, tunnelLimit) == 0 {
		t.attachment, err = s.config.Attach(t)
	}
	if err != nil {
		t.ended = true
		if errors.Is(err, invitation.EndShutdown) {
			go t.Close(invitation.EndShutdown)
		}
	}
}

// dropCurrent ends the current tunnel without telling the device, which has left that tunnel.
func (s *Server) dropCurrent() {
	if t := s.current; t != nil {
		s.current = nil
		t.end()
		t.stopTimer()
	}
}

// send calls Config.Send, unless the socket has ended.
func (s *Server) send(ctx context.Context, message string) (err error) {
	s.mu.Lock()
	closed := s.closed
	s.mu.Unlock()
	err = net.ErrClosed
	if !closed {
		s.contain(func() { err = s.config.Send(ctx, message) })
	}
	return err
}

// contain calls a function of the program, and logs its panic.
func (s *Server) contain(f func()) {
	defer func() {
		if fault := recover(); fault != nil {
			s.config.Log.Error("panic in the socket of a tunnel", slog.Any("panic", fault),
				slog.String("stack", string(debug.Stack())))
		}
	}()
	f()
}
