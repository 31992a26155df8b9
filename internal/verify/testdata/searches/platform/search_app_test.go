//go:build unix

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
)

const cookieLifetime = 2 * time.Minute

// browser is one session of a user in the search. It renews its cookie, and keeps a socket to the chat.
type browser struct {
	*client.Client

	w       *world
	name    string
	tunnels *client.TunnelClient
	out     chan string // the messages for the socket
	told    atomic.Bool // the app has learned that it is signed out

	signedOut bool // only the test's goroutine uses it

	mu     sync.Mutex
	cookie string
	socket net.Conn // nil while it is down
	calls  []*client.Call
}

// signIn starts a browser. Most browsers use the chat's socket, and some connect to the node's handler.
func (w *world) signIn(user string) *browser {
	b := &browser{w: w, name: fmt.Sprint(user, "/", len(w.browsers)), out: make(chan string, 10_000)}
	for b.post("/login?user="+user) != http.StatusOK {
		<-time.After(time.Second)
	}
	var carrier client.Carrier = b
	if w.Rand.IntN(4) > 0 {
		b.tunnels = client.NewTunnelClient(b.send)
		carrier = &client.Tunneled{Open: b.tunnels.Open}
		w.Running.Go(b.keepSocket)
	}
	b.Client = client.New(carrier, client.Options{
		User: invitation.User(user), Groups: true, OnCall: b.keep,
		OnEvent: func(e client.Event) {
			if e.Kind == client.SessionEnded {
				b.told.Store(true)
			}
		},
	})
	w.Running.Go(func() {
		// Without a deadline Login gives up after 15 s, and a storm with a kill can last for longer.
		ctx, cancel := context.WithTimeout(w.Context(), calmTime)
		defer cancel()
		err := b.Login(ctx)
		if err != nil {
			w.Note("%s cannot log in: %v", b.name, err)
		}
		if errors.Is(err, invitation.EndUnauthorized) { // the sign-out has overtaken the login
			b.told.Store(true)
		}
	})
	w.Running.Go(func() {
		for w.Wait(cookieLifetime / 8) {
			b.post("/renew")
		}
	})
	w.browsers = append(w.browsers, b)
	return b
}

func (b *browser) keep(c *client.Call) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !slices.Contains(b.calls, c) { // a join or a crossing call can return a call that the browser has
		b.calls = append(b.calls, c)
		b.w.Running.Go(func() {
			if end, err := c.Ended(b.w.Context()); err == nil && end.Reason != invitation.CallNotAccepted {
				b.w.Note("%s sees the end of %s: %+v", b.name, idOf(c), end)
			}
		})
	}
}

func (b *browser) allCalls() []*client.Call {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.calls)
}

func (b *browser) header() http.Header {
	b.mu.Lock()
	defer b.mu.Unlock()
	return http.Header{"Cookie": {"session=" + b.cookie}}
}

// post returns the status of a request, or 0 if it has failed.
func (b *browser) post(path string) int {
	r, _ := http.NewRequestWithContext(b.w.Context(), http.MethodPost, "http://chat"+path, http.NoBody)
	r.Header = b.header()
	response, err := (&http.Transport{DialContext: b.w.NetDial, DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		return 0
	}
	defer response.Body.Close()
	_, _ = io.Copy(io.Discard, response.Body)
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, cookie := range response.Cookies() {
		b.cookie = cookie.Value
	}
	return response.StatusCode
}

// Dial implements [client.Carrier] with a WebSocket that has the current cookie.
func (b *browser) Dial(ctx context.Context, login invitation.Login, to client.Receiver) (client.Link, error) {
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := b.w.NetDial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		b.setSocket(conn)
		return &withCookie{Conn: conn, cookie: b.header().Get("Cookie")}, nil
	}
	return (&client.WebSocket{URLs: []string{"ws://chat"}, NetDial: dial}).Dial(ctx, login, to)
}

// withCookie adds a cookie to the first request on a connection.
type withCookie struct {
	net.Conn

	cookie string // "" after the first write
}

func (c *withCookie) Write(data []byte) (int, error) {
	if c.cookie == "" {
		return c.Conn.Write(data)
	}
	request := strings.Replace(string(data), "\r\n", "\r\nCookie: "+c.cookie+"\r\n", 1)
	c.cookie = ""
	_, err := io.WriteString(c.Conn, request)
	return len(data), err
}

func (b *browser) setSocket(conn net.Conn) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.socket = conn
}

func (b *browser) breakSocket() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.socket != nil {
		b.socket.Close()
	}
}

// send keeps a message while the socket is down, and sends it on the next socket, like socket.io.
func (b *browser) send(_ context.Context, m string) error {
	b.w.carry(func() { b.out <- m })
	return nil
}

func (b *browser) keepSocket() {
	for again := true; again; again = b.w.Wait(rand.N(3 * time.Second)) {
		dialer := ws.Dialer{NetDial: b.w.NetDial, Header: ws.HandshakeHeaderHTTP(b.header())}
		conn, _, _, err := dialer.Dial(b.w.Context(), "ws://chat/chat")
		if errors.Is(err, ws.StatusError(http.StatusUnauthorized)) {
			b.told.Store(true)
			_ = b.Close()
			return
		}
		if err == nil {
			b.serve(conn)
			b.tunnels.Disconnected()
		}
	}
}

// serve carries messages until the socket ends.
func (b *browser) serve(conn net.Conn) {
	b.setSocket(conn)
	ctx, cancel := context.WithCancel(b.w.Context())
	defer cancel()
	b.w.Running.Go(func() {
		defer conn.Close()
		for {
			select {
			case <-ctx.Done():
				return
			case m := <-b.out:
				data, _ := json.Marshal(message{Calls: m})
				_ = wsutil.WriteClientText(conn, data) // the reader sees the error, too
			}
		}
	})
	for {
		var m message
		if data, err := wsutil.ReadServerText(conn); err != nil || json.Unmarshal(data, &m) != nil {
			return
		}
		b.w.carry(func() { b.tunnels.Receive(m.Calls) })
	}
}

// carry delivers a message of a socket. During a storm it may lose, delay or repeat the message.
func (w *world) carry(deliver func()) {
	if time.Now().UnixNano() >= w.stormUntil.Load() {
		deliver()
		return
	}
	switch rand.IntN(12) {
	case 0:
	case 1:
		time.AfterFunc(rand.N(8*time.Second), deliver)
	case 2:
		deliver()
		time.AfterFunc(rand.N(8*time.Second), deliver)
	default:
		deliver()
	}
}
