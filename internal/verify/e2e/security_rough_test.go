package e2e

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// rough is a bad network between a client and a node: messages are delayed, and cut breaks the connection and loses
// what is in flight.
type rough struct {
	node  *ringfleet.Node
	delay time.Duration // maximum in each direction

	mu   sync.Mutex
	rng  *rand.Rand
	link *roughLink // the newest
}

func (r *rough) pause() time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return time.Duration(r.rng.Int64N(int64(r.delay)))
}

// Dial implements client.Carrier.
func (r *rough) Dial(ctx context.Context, login invitation.Login, receiver client.Receiver) (client.Link, error) {
	time.Sleep(r.pause())
	l := &roughLink{
		receiver: wire.ReceiverOf(receiver), gone: make(chan struct{}), ups: make(chan protocol.Up, 10_000),
		downs: make(chan protocol.Down, 10_000),
	}
	inner, err := r.node.Dial(ctx, login, l)
	if err != nil {
		return nil, err
	}
	l.inner = wire.LinkOf(inner)
	r.mu.Lock()
	r.link = l
	r.mu.Unlock()
	go l.carry(r)
	return l, nil
}

// cut breaks the newest connection.
func (r *rough) cut() {
	r.mu.Lock()
	l := r.link
	r.mu.Unlock()
	if l != nil {
		_ = l.Close()
		l.receiver.Lost(errCut)
	}
}

var errCut = errors.New("cut")

type roughLink struct {
	receiver wire.Receiver
	inner    wire.Link
	ups      chan protocol.Up
	downs    chan protocol.Down
	gone     chan struct{}
	once     sync.Once
}

// Receive implements wire.Receiver, for the node.
func (l *roughLink) Receive(d protocol.Down) { l.downs <- d }

// Lost implements wire.Receiver, for the node. The Ending before it has the reason.
func (l *roughLink) Lost(error) {}

// Say implements wire.Link.
func (l *roughLink) Say(up protocol.Up) error { l.ups <- up; return nil }

// Request implements wire.Link.
func (l *roughLink) Request(ctx context.Context, body wire.RequestBody) (wire.ReplyBody, error) {
	return l.inner.Request(ctx, body)
}

// Close implements wire.Link.
func (l *roughLink) Close() error {
	l.once.Do(func() { close(l.gone); _ = l.inner.Close() })
	return nil
}

func (l *roughLink) carry(r *rough) {
	go func() {
		for {
			select {
			case <-l.gone:
				return
			case up := <-l.ups:
				time.Sleep(r.pause())
				select {
				case <-l.gone:
					return
				default:
				}
				_ = l.inner.Say(up) // if the node has closed the connection, the message is lost
			}
		}
	}()
	for {
		select {
		case <-l.gone:
			return
		case d := <-l.downs:
			time.Sleep(r.pause())
			l.receiver.Receive(d)
			if d.Ending != nil {
				l.receiver.Lost(d.Ending.End)
			}
		}
	}
}

// TestRough: a client reconnects after a cut.
func TestRough(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := testnode.Start(t, ringfleet.Config{})
		r := &rough{node: node, delay: time.Second, rng: rand.New(rand.NewPCG(1, 1))}
		c := testnode.Dial(t, r, client.Options{User: "ann"})
		r.cut()
		if c.Connected() {
			t.Error("the connection was not cut")
		}
		time.Sleep(5 * time.Second)
		if !c.Connected() {
			t.Error("the client did not come back")
		}
		if err := c.Logout(t.Context()); err != nil {
			t.Error(err)
		}
	})
}
