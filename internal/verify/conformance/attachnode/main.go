// Command attachnode is the command node, except that every WebSocket reaches the node through Node.Attach. With it the
// conformance suite tests attached devices.
package main

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/gateway"
	"github.com/ringfleet/ringfleet/internal/command/nodecmd"
	"github.com/ringfleet/ringfleet/internal/wire"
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
	s := &socket{conn: conn, binary: handshake.Protocol == wire.SubprotocolBinary}
	attachment, err := node.Attach(s, ringfleet.AttachOptions{Binary: s.binary})
	if err != nil {
		end, _ := errors.AsType[invitation.End](err)
		s.Close(end)
		return
	}
	defer attachment.Close()
	reader := wsutil.NewServerSideReader(conn)
	for {
		h, err := reader.NextFrame()
		if err != nil {
			return
		}
		payload, err := io.ReadAll(reader)
		switch {
		case err != nil || h.OpCode == ws.OpClose:
			s.Close(0)
			return
		case h.OpCode == ws.OpPing:
			_ = s.write(ws.NewPongFrame(payload)) // if this fails, the next read fails too
		default:
			attachment.Receive(payload) // a pong is empty
		}
	}
}

type socket struct {
	conn    net.Conn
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
