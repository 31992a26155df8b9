package main

import (
	"context"
	"errors"
	"io"
	"net"
	"sync/atomic"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/wire"
)

// tunneled returns a carrier that opens a WebSocket which stands for a platform's socket, and a tunnel in it. It takes
// the addresses in turn.
func tunneled(settings *client.WebSocket) client.Carrier {
	var turn atomic.Int32
	open := func(ctx context.Context) (tunnel client.Tunnel, err error) {
		for range settings.URLs {
			url := settings.URLs[int(turn.Add(1)-1)%len(settings.URLs)]
			if tunnel, err = openTunnel(ctx, url); err == nil {
				break
			}
		}
		return tunnel, err
	}
	return &client.Tunneled{Open: open, Token: settings.Token}
}

func openTunnel(ctx context.Context, url string) (client.Tunnel, error) {
	conn, _, _, err := ws.Dialer{Protocols: []string{wire.SubprotocolJSON}}.Dial(ctx, url)
	if err != nil {
		return nil, err
	}
	tunnels := client.NewTunnelClient(func(_ context.Context, message string) error {
		return wsutil.WriteClientText(conn, []byte(message))
	})
	go func() {
		defer tunnels.Disconnected()
		for {
			message, err := wsutil.ReadServerText(struct {
				io.Reader
				io.Writer
			}{conn, io.Discard})
			if err != nil {
				return
			}
			tunnels.Receive(string(message))
		}
	}()
	tunnel, err := tunnels.Open(ctx)
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return tunnelWithSocket{tunnel, conn}, nil
}

type tunnelWithSocket struct {
	client.Tunnel

	socket net.Conn
}

// Close implements [client.Tunnel].
func (t tunnelWithSocket) Close() error { return errors.Join(t.Tunnel.Close(), t.socket.Close()) }
