package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"
)

// natsArgs returns the flags of a node. Whole calls use WebSockets, which need a file of settings in dir.
func natsArgs(dir string, self int, all []place, k kind) ([]string, error) {
	at := all[self]
	host, port, _ := net.SplitHostPort(at.client)
	_, monitor, _ := net.SplitHostPort(at.admin)
	args := []string{"--addr", host, "--port", port, "--http_port", monitor, "--name", fmt.Sprint("node-", self)}
	if len(all) > 1 {
		args = append(args, "--cluster_name", "beside", "--cluster", "nats://"+at.peer, "--routes", "nats://"+all[0].peer)
	}
	if !k.whole {
		return args, nil
	}
	security := "no_tls: true"
	if k.tls != nil {
		security = fmt.Sprintf("tls { cert_file: %q, key_file: %q }", certFile, keyFile)
	}
	file := filepath.Join(dir, fmt.Sprintf("nats-%d.conf", self))
	settings := fmt.Appendf(nil, "websocket { listen: %q, %s }\n", at.webSocket, security)
	return append(args, "--config", file), os.WriteFile(file, settings, 0o600)
}

func natsReady(ctx context.Context, at place, nodes int) bool {
	var status struct{ Remotes int }
	return get(ctx, "http://"+at.admin+"/healthz", nil) && listens(ctx, at, nodes) &&
		get(ctx, "http://"+at.admin+"/varz", &status) && status.Remotes == nodes-1
}

// natsRoute speaks the text protocol of NATS. Each user subscribes to the subject of its name.
type natsRoute struct{ net.Conn }

func dialNATS(u user, received func(message string)) (route, error) {
	conn, err := openNATS(u)
	if err != nil {
		return nil, err
	}
	in := bufio.NewReader(conn)
	if _, err := fmt.Fprintf(conn, "CONNECT {\"verbose\":false}\r\nSUB %s 1\r\nPING\r\n", u.name); err != nil {
		return nil, err
	}
	for line := ""; line != "PONG\r\n"; { // after the server's INFO
		if line, err = in.ReadString('\n'); err != nil {
			return nil, err
		}
		if strings.HasPrefix(line, "-ERR") {
			return nil, fmt.Errorf("refused: %s", line)
		}
	}
	r := natsRoute{conn}
	go r.read(in, received)
	return r, nil
}

func openNATS(u user) (net.Conn, error) {
	if !u.whole {
		return net.Dial("tcp", u.at.client)
	}
	conn, early, _, err := ws.Dialer{TLSConfig: u.tls}.Dial(context.Background(), u.url(u.at.webSocket))
	if err != nil {
		return nil, err
	}
	if early == nil {
		early = bufio.NewReader(conn)
	}
	return &messageStream{Conn: conn, frames: wsutil.NewClientSideReader(early)}, nil
}

// A messageStream carries a stream of bytes in the binary messages of a WebSocket.
type messageStream struct {
	net.Conn
	frames *wsutil.Reader
}

func (s *messageStream) Read(b []byte) (int, error) {
	for {
		n, err := s.frames.Read(b)
		switch {
		case n > 0:
			return n, nil
		case errors.Is(err, wsutil.ErrNoFrameAdvance):
			_, err = s.frames.NextFrame()
		case errors.Is(err, io.EOF): // only the end of a message
			err = nil
		}
		if err != nil {
			return 0, err
		}
	}
}

func (s *messageStream) Write(b []byte) (int, error) {
	frame, err := ws.CompileFrame(ws.MaskFrame(ws.NewBinaryFrame(b)))
	if err == nil {
		_, err = s.Conn.Write(frame)
	}
	return len(b), err
}

func (r natsRoute) publish(to string, messages ...string) error {
	var commands []byte
	for _, message := range messages {
		commands = fmt.Appendf(commands, "PUB %s %d\r\n%s\r\n", to, len(message), message)
	}
	_, err := r.Write(commands)
	return err
}

// read returns when the connection ends.
func (r natsRoute) read(in *bufio.Reader, received func(message string)) {
	for {
		line, err := in.ReadString('\n')
		if err != nil {
			return
		}
		switch fields := strings.Fields(line); fields[0] {
		case "MSG": // subject, subscription, size
			size, _ := strconv.Atoi(fields[len(fields)-1])
			message := make([]byte, size+len("\r\n"))
			if _, err := io.ReadFull(in, message); err != nil {
				return
			}
			received(string(message[:size]))
		case "PING":
			_, _ = r.Write([]byte("PONG\r\n"))
		}
	}
}

func (r natsRoute) close() { r.Close() }
