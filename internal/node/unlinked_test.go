package node_test

import (
	"errors"
	"io"
	"net"
	"sync"
	"testing"

	"github.com/ringfleet/ringfleet"
)

// firewall forwards TCP connections to an address, and can close and refuse them.
type firewall struct {
	net.Listener

	mu    sync.Mutex
	to    string // "": refuse
	conns []net.Conn
}

func newFirewall(t *testing.T) *firewall {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	f := &firewall{Listener: listener}
	t.Cleanup(func() {
		_ = f.Close()
		f.forward("")
	})
	go func() {
		for {
			conn, err := f.Accept()
			if err != nil {
				return
			}
			f.serve(conn)
		}
	}()
	return f
}

func (f *firewall) serve(from net.Conn) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.to == "" {
		_ = from.Close()
		return
	}
	to, err := net.Dial("tcp", f.to)
	if err != nil {
		_ = from.Close()
		return
	}
	f.conns = append(f.conns, from, to)
	pipe := func(a, b net.Conn) {
		_, _ = io.Copy(a, b)
		_ = a.Close()
	}
	go pipe(from, to)
	go pipe(to, from)
}

// forward closes all connections, and forwards new ones to an address.
func (f *firewall) forward(to string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, conn := range f.conns {
		_ = conn.Close()
	}
	f.to, f.conns = to, nil
}

// TestNodeThatNobodyConnectsTo: the gossip works, but the other nodes keep no connection to one node, as is the case
// when they consider it dead. That node is not ready until they connect again. The other nodes stay ready.
func TestNodeThatNobodyConnectsTo(t *testing.T) {
	t.Parallel()
	wall := newFirewall(t)
	a := onSockets(t, "a", nil)
	until(t, "ready", func() bool { return a.Ready() == nil })
	b := onSockets(t, "b", func(c *ringfleet.ClusterConfig) { c.Join = []string{a.GossipAddress()} })
	c := onSockets(t, "c", func(c *ringfleet.ClusterConfig) {
		c.Join, c.PeerAdvertise = []string{a.GossipAddress()}, wall.Addr().String()
	})
	whole := func() bool {
		for _, n := range []*ringfleet.Node{a, b, c} {
			if n.Ready() != nil || serving(n) != "a b c" {
				return false
			}
		}
		return true
	}
	wall.forward(c.PeerAddress().String())
	until(t, "whole", whole)

	wall.forward("")
	until(t, "cut off", func() bool { return errors.Is(c.Ready(), ringfleet.ErrCutOff) })
	if err := errors.Join(a.Ready(), b.Ready()); err != nil {
		t.Errorf("the majority is not ready: %v", err)
	}
	wall.forward(c.PeerAddress().String())
	until(t, "whole again", whole)
}
