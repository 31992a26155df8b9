package main

import (
	"context"
	"errors"
	"log/slog"
	"net/http"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/invitation"
)

func (p *platform) startNode(s settings) (*ringfleet.Node, error) {
	return ringfleet.Start(ringfleet.Config{
		Name:          s.name,
		Authenticator: auth.HostOnly{},
		Refresh:       p.refresh,
		MultiDevice:   true,
		Decide: func(_ context.Context, q invitation.Question) (invitation.Decision, error) {
			blocked := hasBlocked(string(q.Callee), string(q.Caller))
			return invitation.Decision{Allow: !blocked, Final: blocked}, nil
		},
		API:     &ringfleet.APIConfig{},
		Cluster: &ringfleet.ClusterConfig{GossipAddress: s.gossip, PeerAddress: "127.0.0.1:0", Join: s.join},
		Logger:  slog.Default(),
	})
}

func identityOf(s session) auth.Identity {
	return auth.Identity{User: invitation.User(s.user), Session: s.id, Expires: s.expires}
}

func (p *platform) serveNode(w http.ResponseWriter, r *http.Request, s session) {
	p.node.Handler().ServeHTTP(w, r.WithContext(auth.WithIdentity(r.Context(), identityOf(s))))
}

func (p *platform) refresh(_ context.Context, who auth.Identity) (auth.Identity, error) {
	s, err := p.sessions.byID(who.Session)
	if errors.Is(err, errSignedOut) {
		err = auth.ErrSignedOut
	}
	return identityOf(s), err
}

func (p *platform) endCalls(ctx context.Context, s session) {
	if err := p.node.EndSession(ctx, invitation.User(s.user), s.id); err != nil {
		slog.Default().Warn("the session's devices stay connected until their next refresh", "error", err)
	}
}

// attach connects a tunnel of a socket. It looks the session up by its id, because the socket outlives its cookie.
func (p *platform) attach(t ringfleet.Transport, sessionID string) (*ringfleet.Attachment, error) {
	s, err := p.sessions.byID(sessionID)
	if errors.Is(err, errSignedOut) {
		return p.node.Attach(t, ringfleet.AttachOptions{}) // the node rejects the login, which tells the app
	} else if err != nil {
		return nil, err
	}
	return p.node.Attach(t, ringfleet.AttachOptions{Identity: new(identityOf(s))})
}

// carry passes a message of an app's tunnel to the node. A higher number begins a new tunnel.
func (p *platform) carry(s *socket, m message) {
	if m.Tunnel > s.tunnel {
		p.openTunnel(s, m.Tunnel)
	}
	switch {
	case m.Tunnel != s.tunnel || s.attachment == nil:
	case m.Closed:
		s.closeTunnel()
	default:
		s.attachment.Receive([]byte(m.Frame))
	}
}

func (p *platform) openTunnel(s *socket, number int) {
	s.closeTunnel()
	t := tunnel{s, number}
	attachment, err := p.attach(t, s.sessionID)
	s.tunnel, s.attachment = number, attachment
	if err != nil {
		slog.Default().Warn("no calls for this socket", "error", err)
		end, _ := errors.AsType[invitation.End](err)
		t.Close(end)
	}
}

func (s *socket) closeTunnel() {
	if s.attachment != nil {
		s.attachment.Close()
		s.attachment = nil
	}
}

// tunnel is the way from the node to an app.
type tunnel struct {
	socket *socket
	number int
}

// Send implements [ringfleet.Transport].
func (t tunnel) Send(ctx context.Context, frame []byte) error {
	return t.socket.write(ctx, message{Tunnel: t.number, Frame: string(frame)})
}

// Close implements [ringfleet.Transport].
func (t tunnel) Close(end invitation.End) {
	if end == invitation.EndShutdown {
		t.socket.close() // the app connects again, and the load balancer chooses another process
		return
	}
	_ = t.socket.write(context.Background(), message{Tunnel: t.number, Closed: true})
}
