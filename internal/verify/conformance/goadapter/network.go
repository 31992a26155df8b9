package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"

	"github.com/ringfleet/ringfleet/internal/wire"
)

// A network is the fake network of one scripted client.
type network struct {
	*script
	client string
}

// RoundTrip implements [http.RoundTripper].
func (n network) RoundTrip(r *http.Request) (*http.Response, error) {
	answer := make(chan command, 1)
	request := number(n.script, &n.requests, answer)
	n.tell(n.client, event{Event: "request", Request: request, Method: r.Method, URL: r.URL.String()})
	select {
	case c := <-answer:
		if c.Status == 0 {
			return nil, errors.New("the network has failed")
		}
		return &http.Response{StatusCode: c.Status, Body: io.NopCloser(strings.NewReader(c.Body))}, nil
	case <-r.Context().Done():
		return nil, context.Cause(r.Context())
	}
}

func (n network) dial(context.Context, string, string) (net.Conn, error) {
	near, far := net.Pipe()
	l := &socket{network: n, conn: far, commands: make(chan command, 16)}
	l.number = number(n.script, &n.sockets, l)
	go l.serve()
	return near, nil
}

// A socket is the node's end of a fake connection. The Go SDK uses WebSocket pings, and conversations have Ping frames,
// so a socket translates between the two.
type socket struct {
	network
	number   int
	conn     net.Conn
	commands chan command

	mu     sync.Mutex
	pings  [][]byte // the payloads, by the number of the Ping frame, from 1
	closed bool     // by the runner
}

func (l *socket) serve() {
	defer l.conn.Close()
	input := bufio.NewReader(l.conn)
	upgrade, err := http.ReadRequest(input)
	if err != nil {
		return
	}
	l.tell(l.client, event{Event: "connect", Socket: l.number, URL: "ws://" + upgrade.Host + upgrade.RequestURI})
	go l.read(input)
	for {
		select {
		case c := <-l.commands:
			_ = l.write(c, upgrade) // it fails if the client has closed the socket, which read reports
		case <-l.ctx.Done():
			return
		}
	}
}

func (l *socket) write(c command, upgrade *http.Request) error {
	switch c.Do {
	case "opened":
		var request strings.Builder
		if err := upgrade.Write(&request); err != nil {
			return err
		}
		upgrader := ws.Upgrader{Protocol: func(name []byte) bool { return string(name) == wire.SubprotocolJSON }}
		_, err := upgrader.Upgrade(struct {
			io.Reader
			io.Writer
		}{strings.NewReader(request.String()), l.conn})
		return err
	case "received":
		if payload, ok := l.pong(c.Text); ok {
			return wsutil.WriteServerMessage(l.conn, ws.OpPong, payload)
		}
		return wsutil.WriteServerText(l.conn, []byte(c.Text))
	}
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	defer l.conn.Close()
	switch code := ws.StatusCode(c.Code); {
	case c.Status != 0:
		refusal := http.Response{ProtoMajor: 1, ProtoMinor: 1, StatusCode: c.Status, Header: http.Header{}}
		if c.RetryAfterMs > 0 {
			refusal.Header.Set("Retry-After", strconv.FormatInt(c.RetryAfterMs/1000, 10))
		}
		return refusal.Write(l.conn)
	case code != 0 && code != ws.StatusAbnormalClosure:
		return wsutil.WriteServerMessage(l.conn, ws.OpClose, ws.NewCloseFrameBody(code, ""))
	}
	return nil
}

// pong reports whether a frame is a Pong. If so, it also returns the payload of the WebSocket pong that replaces the
// frame.
func (l *socket) pong(text string) ([]byte, bool) {
	var frame struct{ Pong *struct{ Number json.Number } }
	if json.Unmarshal([]byte(text), &frame) != nil || frame.Pong == nil {
		return nil, false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if n, err := frame.Pong.Number.Int64(); err == nil && n >= 1 && n <= int64(len(l.pings)) {
		return l.pings[n-1], true
	}
	return []byte("of no ping"), true
}

// read reports the client's frames, and then that it has closed the socket.
func (l *socket) read(input io.Reader) {
	for {
		messages, err := wsutil.ReadClientMessage(input, nil) // one, because the SDK does not fragment
		if err != nil {
			break
		}
		switch payload := messages[0].Payload; messages[0].OpCode {
		case ws.OpText:
			l.tell(l.client, event{Event: "sent", Socket: l.number, Text: string(payload)})
		case ws.OpPing:
			l.mu.Lock()
			l.pings = append(l.pings, payload)
			text := fmt.Sprintf(`{"ping":{"number":%d}}`, len(l.pings))
			l.mu.Unlock()
			l.tell(l.client, event{Event: "sent", Socket: l.number, Text: text})
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.closed {
		l.tell(l.client, event{Event: "close", Socket: l.number})
	}
}
