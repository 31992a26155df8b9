package testdb

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"
)

// Relay stands for the host name of a database: it forwards each new connection to its current target, and open
// connections stay with their server. Make it with [StartRelay].
type Relay struct {
	listener   net.Listener
	target     atomic.Pointer[string]
	accepted   atomic.Int64
	hungUpTo   atomic.Int64 // connections up to this number forward nothing
	roundTrips atomic.Int64
}

// StartRelay starts a relay to the address target. It is stopped when the test ends.
func StartRelay(t testing.TB, target string) *Relay {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	r := &Relay{listener: listener}
	r.PointTo(target)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			number := r.accepted.Add(1)
			running.Go(func() { r.serve(ctx, client, number) })
		}
	})
	t.Cleanup(func() {
		cancel()
		_ = listener.Close()
		running.Wait()
	})
	return r
}

// Address returns the relay's host and port.
func (r *Relay) Address() string { return r.listener.Addr().String() }

// PointTo sets the target of new connections.
func (r *Relay) PointTo(target string) { r.target.Store(&target) }

// Hang makes the open connections discard all data without closing, like a proxy whose server has vanished.
func (r *Relay) Hang() { r.hungUpTo.Store(r.accepted.Load()) }

// RoundTrips returns how often a client has sent data after it had received some.
func (r *Relay) RoundTrips() int64 { return r.roundTrips.Load() }

func (r *Relay) serve(ctx context.Context, client net.Conn, number int64) {
	defer client.Close()
	defer context.AfterFunc(ctx, func() { _ = client.Close() })()
	server, err := net.Dial("tcp", *r.target.Load())
	if err != nil {
		return
	}
	var answered atomic.Bool
	forward := func(from, to net.Conn) {
		defer to.Close()
		for buffer := make([]byte, 32<<10); ; {
			n, err := from.Read(buffer)
			if err != nil {
				return
			}
			if answered.Swap(from == server) && from == client {
				r.roundTrips.Add(1)
			}
			if number > r.hungUpTo.Load() {
				_, _ = to.Write(buffer[:n]) // the other direction notices a closed connection
			}
		}
	}
	var back sync.WaitGroup
	back.Go(func() { forward(server, client) })
	forward(client, server)
	back.Wait()
}
