package main

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

func startNode(s settings) (*ringfleet.Node, error) {
	return ringfleet.Start(ringfleet.Config{
		Name:          s.name,
		Authenticator: auth.HostOnly{},
		Decide: func(_ context.Context, q invitation.Question) (invitation.Decision, error) {
			blocked := hasBlocked(string(q.Callee), string(q.Caller))
			return invitation.Decision{Allow: !blocked, Final: blocked}, nil
		},
		API:     &ringfleet.APIConfig{},
		Cluster: &ringfleet.ClusterConfig{GossipAddress: s.gossip, PeerAddress: "127.0.0.1:0", Join: s.join},
		Logger:  slog.Default(),
	})
}

func identityOf(r *http.Request) *auth.Identity {
	user, loggedIn := userOf(r)
	if !loggedIn {
		return nil // the node rejects the login
	}
	return &auth.Identity{User: invitation.User(user), Expires: time.Now().Add(time.Hour)}
}

func (p *platform) serveNode(w http.ResponseWriter, r *http.Request) {
	if who := identityOf(r); who != nil {
		r = r.WithContext(auth.WithIdentity(r.Context(), *who))
	}
	p.node.Handler().ServeHTTP(w, r)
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
	attachment, err := p.node.Attach(t, ringfleet.AttachOptions{Identity: identityOf(s.request)})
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

// endCalls logs all devices of a user out of ringfleet, in whichever process they are.
func (p *platform) endCalls(ctx context.Context, user string) error {
	_, err := p.node.API().EndSession(ctx, connect.NewRequest(&apipb.EndSessionRequest{User: user}))
	return err
}
