package client

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gobwas/ws"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// WebSocket is the [Carrier] that connects to a node over the network. Any number of clients may share it; its fields
// must not be changed once it is used. A connection costs one goroutine, another while there is something to write, and
// about 2 KiB of buffers.
type WebSocket struct {
	// URLs are the nodes' addresses, like "wss://rings.example.com", with scheme ws or wss (http and https mean the
	// same). The default path is [Path]. Connections use the URLs in turn, beginning with a random one; when a node
	// cannot be reached or rejects the connection, the client tries the next at once.
	URLs []string
	// Token returns the token for the login. It is called for every connection. It is called again when the connection's
	// token is about to expire, which the node announces a minute in advance. The new token then replaces the old one
	// without a reconnect. After an error Token is retried until the old token has expired. Then the node closes the
	// connection with TOKEN_EXPIRED, and the client reconnects. Token may block until ctx is done. If it is nil, no token
	// is sent, which suits nodes in development mode.
	//
	// If a node rejects the token of a reconnect, the client calls Token again after its usual backoff. The eighth
	// rejection in a row ends the session. The first rejection ends it if the token is another user's or a [StaticToken].
	// A function that caches tokens should check [TokenRefused].
	Token func(ctx context.Context) (string, error)
	// TokenFor, if set, is called instead of Token, with the user who logs in. It is for a WebSocket that clients of
	// several users share.
	TokenFor func(ctx context.Context, user invitation.User) (string, error)
	// JSON selects protobuf's JSON mapping in text messages. The default is binary.
	JSON bool
	// TLS is the configuration for wss. If it is nil, the system's certificate authorities are used.
	TLS *tls.Config
	// NetDial opens the network connections, before TLS. The default is the DialContext of a net.Dialer without
	// TCP's keep-alive, because the pings already do its work.
	NetDial func(ctx context.Context, network, address string) (net.Conn, error)
	// PingAfter is the time without a frame after which an idle client pings the node. The default is 30 s. While a
	// request is unanswered or a call is live, a client pings after 2 s.
	PingAfter time.Duration
	// PongTimeout is how long the node has to answer a ping before the connection counts as lost. The default is 10 s
	// for an idle client. For other clients it is 3 s to 10 s, depending on the measured round trip.
	PongTimeout time.Duration
	// MaxFrame is the largest message accepted, in bytes. The default is 1 MiB.
	MaxFrame int

	maxSent atomic.Int64 // the largest message that nodes accept, by the last Welcome; 0: unknown

	once      sync.Once
	mu        sync.Mutex
	lastIndex int
	urlError  error // a malformed URL
	urls      []string
}

// Path is the default path of a node's WebSocket.
const Path = "/v1/connect"

// StaticToken returns a Token function for [WebSocket] that always returns token.
func StaticToken(token string) func(context.Context) (string, error) {
	return func(ctx context.Context) (string, error) {
		connectionOf(ctx).setNewToken(false)
		return token, nil
	}
}

// setNewToken notes whether the next attempt to connect may have another token than this one. conn may be nil.
func (conn *connection) setNewToken(newToken bool) {
	if conn == nil {
		return
	}
	conn.c.mu.Lock()
	defer conn.c.mu.Unlock()
	if conn.attempt != nil {
		conn.attempt.newToken = newToken
	}
}

// prepare parses the URLs, once.
func (s *WebSocket) prepare() {
	if len(s.URLs) == 0 {
		s.urlError = errors.New("client: a WebSocket without URLs")
		return
	}
	for _, text := range s.URLs {
		address, err := parseURL(text)
		if err != nil {
			s.urlError = fmt.Errorf("client: URL of a node: %w", err)
			return
		}
		s.urls = append(s.urls, address)
	}
	s.lastIndex = rand.IntN(len(s.urls))
}

// nextIndex returns the index of the URL whose turn it is.
func (s *WebSocket) nextIndex() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lastIndex++
	return s.lastIndex % len(s.urls)
}

func (s *WebSocket) codec() wire.Codec {
	if s.JSON {
		return wire.JSON
	}
	return wire.Binary
}

// Dial implements [Carrier]. If a node cannot be reached or rejects the connection for now, Dial tries the next node at
// once. If a node does not answer within 2 s, Dial tries the next as well, and logs in on the connection that opens
// first. If all nodes fail, Dial returns the most useful of their errors.
func (s *WebSocket) Dial(ctx context.Context, login invitation.Login, receiver Receiver) (Link, error) {
	s.once.Do(s.prepare)
	if s.urlError != nil {
		return nil, setupError{s.urlError}
	}
	open := func() (*socket, error) { return s.open(ctx, wire.ReceiverOf(receiver), connectionOf(ctx).urgent()) }
	return s.logIn(ctx, login, open)
}

// logIn gets a token, opens a socket, and sends the login on it.
func (s *WebSocket) logIn(ctx context.Context, login invitation.Login, open func() (*socket, error)) (Link, error) {
	frame := &wire.Login{Login: login, MinVersion: wire.ProtocolVersion, MaxVersion: wire.ProtocolVersion}
	frame.Takes = wire.Takes{Bundles: true, ICE: true}
	token, conn := s.tokenOf(login.User), connectionOf(ctx)
	builtAt := time.Now().Add(-conn.loginAge())
	if token != nil {
		conn.setNewToken(true)
		var err error
		if frame.Token, err = token(conn.tokenContext(ctx)); err != nil {
			return nil, fmt.Errorf("client: get a token: %w", err)
		}
	}
	l, err := open()
	if err != nil {
		return nil, err
	}
	l.renewal.source, l.user, l.owner = token, login.User, conn
	frame.SubtractDelay(time.Since(builtAt))
	conn.CompleteLogin(frame)
	s.fitLogin(frame)
	conn.deferReports(login.Words[len(frame.Words):])
	if err := l.sendFrame(wire.ClientFrame{Login: frame}); err != nil {
		l.conn.Close()
		return nil, err
	}
	conn.watch(l)
	go l.read()
	return l, nil
}

// loginAge returns how long ago the client has built its login. A carrier that wraps a WebSocket may have waited since
// then. conn may be nil.
func (conn *connection) loginAge() time.Duration {
	if conn == nil {
		return 0
	}
	conn.c.mu.Lock()
	defer conn.c.mu.Unlock()
	if conn.attempt == nil {
		return 0
	}
	return conn.c.now() - conn.attempt.began
}

// fitLogin shortens a login that is larger than nodes accept. It removes the legs first, and then the last reports.
func (s *WebSocket) fitLogin(l *wire.Login) {
	limit := int(s.maxSent.Load())
	isTooLarge := func() bool {
		encoded, err := wire.EncodeUp(nil, s.codec(), wire.ClientFrame{Login: l})
		return err == nil && limit > 0 && len(encoded) > limit
	}
	if len(l.Legs) > 0 && isTooLarge() {
		l.Legs = nil
	}
	for len(l.Words) > 0 && isTooLarge() {
		l.Words, l.MoreWords = l.Words[:len(l.Words)/2], true
	}
}

// connect opens a WebSocket to one node.
func (s *WebSocket) connect(ctx context.Context, address string, receiver wire.Receiver) (*socket, error) {
	var refused refusal
	dialer := ws.Dialer{
		Protocols:     []string{s.codec().Subprotocol()},
		TLSConfig:     s.TLS,
		NetDial:       s.NetDial,
		OnStatusError: refused.read,
	}
	if dialer.NetDial == nil {
		dialer.NetDial = (&net.Dialer{KeepAlive: -1}).DialContext
	}
	began := time.Now()
	conn, early, shake, err := dialer.Dial(ctx, address)
	if err != nil {
		return nil, refused.err(address, explainDial(address, refused.status, err))
	}
	if shake.Protocol != s.codec().Subprotocol() {
		conn.Close()
		return nil, fmt.Errorf("client: connect to %s: it does not speak %s", address, s.codec().Subprotocol())
	}
	l := newSocket(s, conn, early, receiver)
	l.roundTrip.Store(int64(time.Since(began) / 2)) // one round trip for TCP, and one for the upgrade
	return l, nil
}

// tokenOf returns the function that gets a user's tokens; nil for none.
func (s *WebSocket) tokenOf(user invitation.User) func(context.Context) (string, error) {
	if s.TokenFor == nil {
		return s.Token
	}
	return func(ctx context.Context) (string, error) { return s.TokenFor(ctx, user) }
}
