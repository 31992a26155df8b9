// Command attachnode is the command node, except that every WebSocket stands for the socket of a platform. It reaches
// the node through a TunnelServer if its first message opens a tunnel, and otherwise through Node.Attach. With it the
// conformance suite tests attached devices.
package main

import (
	"context"
	"io"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/internal/command/nodecmd"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/internal/wire/envelope"
	"github.com/ringfleet/ringfleet/invitation"
)

func main() {
	nodecmd.StartNode = start
	nodecmd.Main("attachnode")
}

func start(config ringfleet.Config) (*ringfleet.Node, error) {
	listener, err := net.Listen("tcp", config.ClientAddress)
	if err != nil {
		return nil, err
	}
	config.ClientAddress = ""
	node, err := ringfleet.Start(config)
	if err != nil {
		return nil, err
	}
	mux := http.NewServeMux()
	mux.Handle("/", node.Handler())
	mux.HandleFunc("GET "+gateway.Path, func(w http.ResponseWriter, r *http.Request) { carry(node, w, r) })
	go func() { panic(gateway.NewServer("", mux).Serve(listener)) }()
	return node, nil
}

func carry(node *ringfleet.Node, w http.ResponseWriter, r *http.Request) {
	conn, _, handshake, err := ws.HTTPUpgrader{Protocol: func(string) bool { return true }}.Upgrade(r, w)
	if err != nil {
		return
	}
	defer conn.Close()
	binary := handshake.Protocol == wire.SubprotocolBinary
	s := &socket{conn: conn, reader: wsutil.NewServerSideReader(conn), binary: binary}
	first, ok := s.read()
	if !ok {
		return
	}
	receive, end := s.connect(node, first)
	defer end()
	for message := first; ok; message, ok = s.read() {
		receive(message)
	}
}

// connect returns the function that takes the socket's messages, and the function that reports the socket's end.
func (s *socket) connect(node *ringfleet.Node, first []byte) (receive func([]byte), end func()) {
	if m, ok := envelope.Parse(string(first)); ok && m.Kind == envelope.Open {
		tunnels := node.NewTunnelServer(ringfleet.TunnelOptions{
			Send: func(ctx context.Context, m string) error { return s.Send(ctx, []byte(m)) },
			Move: func() { s.Close(0) },
		})
		return func(message []byte) { tunnels.Receive(string(message)) }, tunnels.Close
	}
	attachment, err := node.Attach(s, ringfleet.AttachOptions{Binary: s.binary})
	if err != nil {
		s.Close(0)
		return func([]byte) {}, func() {}
	}
	return attachment.Receive, attachment.Close
}

// read returns the next message. A pong is an empty message.
func (s *socket) read() (message []byte, ok bool) {
	for {
		h, err := s.reader.NextFrame()
		if err != nil {
			return nil, false
		}
		payload, err := io.ReadAll(s.reader)
		switch {
		case err != nil || h.OpCode == ws.OpClose:
			s.Close(0)
			return nil, false
		case h.OpCode == ws.OpPing:
			_ = s.write(ws.NewPongFrame(payload)) // if this fails, the next read fails too
		default:
			return payload, true
		}
	}
}

type socket struct {
	conn    net.Conn
	reader  *wsutil.Reader
	binary  bool
	closing sync.Once
}

func (s *socket) write(f ws.Frame) error {
	_, err := s.conn.Write(ws.MustCompileFrame(f))
	return err
}

// Send implements [ringfleet.Transport].
func (s *socket) Send(_ context.Context, frame []byte) error {
	switch {
	case len(frame) == 0:
		return s.write(ws.NewPingFrame(nil))
	case s.binary:
		return s.write(ws.NewBinaryFrame(frame))
	}
	return s.write(ws.NewTextFrame(frame))
}

// Close implements [ringfleet.Transport]. Like a tunnel, it does not pass the close code on.
func (s *socket) Close(invitation.End) {
	s.closing.Do(func() {
		_ = s.conn.SetDeadline(time.Now().Add(5 * time.Second)) // the socket ends in any case
		_ = s.write(ws.NewCloseFrame(ws.NewCloseFrameBody(ws.StatusNormalClosure, "")))
	})
}
