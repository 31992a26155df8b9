package link_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/cluster/link"
)

// neverPing keeps the readers of a stream parked unless a Release resumes them.
const neverPing = time.Hour

// heldPair returns two connected ends with their intervals of pings, and the scheduler of the second one, which has a
// hold.
func heldPair(
	t *testing.T, files func(name string) *link.TLS, pingA, pingB time.Duration,
) (a, b *end, reader *scheduler) {
	t.Helper()
	reader = new(scheduler)
	a = open(t, "a", 1, func(c *link.StreamConfig) { c.TLS, c.Ping, c.Timeout = files("a"), pingA, 2*neverPing })
	b = open(t, "b", 2, func(c *link.StreamConfig) {
		c.TLS, c.Ping, c.Timeout, c.Scheduler = files("b"), pingB, 2*neverPing, reader
	})
	meet(a, b)
	eventually(t, "connected", connected(a, 1))
	b.Hold()
	return a, b, reader
}

func noTLS(string) *link.TLS { return nil }

// nextBatch ends a batch and begins another one.
func (e *end) nextBatch() {
	e.Hold()
	e.Release()
}

// TestStreamHold: during a hold, Release delivers envelopes itself. All arrive in order, also between pings, if they
// are larger than the read buffer, and when holds end and begin.
func TestStreamHold(t *testing.T) {
	for name, files := range map[string]func(string) *link.TLS{"plain": noTLS, "TLS": newAuthority(t).node} {
		t.Run(name, func(t *testing.T) {
			a, b, reader := heldPair(t, files, 100*time.Millisecond, neverPing)
			var want []string
			send := func(size int) {
				text := fmt.Sprint(len(want), strings.Repeat("x", size))
				eventually(t, "taken", func() bool {
					err := a.Send(b.member, []byte(text))
					if err != nil { // the queue is full
						b.nextBatch()
					}
					return err == nil
				})
				want = append(want, "a:"+text)
			}
			arrived := func() bool { b.nextBatch(); return len(b.received()) == len(want) }
			eventually(t, "delivered by Release", func() bool {
				before := reader.helped.Load()
				for range 8 { // with TLS each write takes a read
					writes := a.Stats().Writes
					send(10)
					eventually(t, "written", func() bool { return a.Stats().Writes > writes })
				}
				eventually(t, "arrived", arrived)
				return reader.helped.Load() == before
			})
			for i := range 200 {
				send([]int{0, 100, 5_000, 40_000, 200_000}[i%5])
				b.nextBatch()
				if i%7 == 0 {
					b.Release()
					b.Hold()
				}
			}
			b.Release()
			send(10)
			eventually(t, "arrived without a hold", func() bool { return len(b.received()) == len(want) })
			if !slices.Equal(b.received(), want) || a.Stats().Broken > 0 {
				t.Errorf("what has arrived is not what was sent; %d connections broke", a.Stats().Broken)
			}
		})
	}
}

// TestStreamHoldIsNotReleased: envelopes arrive all the same.
func TestStreamHoldIsNotReleased(t *testing.T) {
	a, b, _ := heldPair(t, noTLS, neverPing, 100*time.Millisecond)
	for i := range 3 {
		sendAll(t, a, b.member, fmt.Sprint(i))
		eventually(t, "arrived", func() bool { return len(b.received()) == i+1 })
	}
}

// TestStreamHoldNoticesAnEnd: a connection that breaks during a hold is reported.
func TestStreamHoldNoticesAnEnd(t *testing.T) {
	a, b, _ := heldPair(t, noTLS, neverPing, neverPing)
	b.SetPeers(nil) // so that only the connection from a can break
	sendAll(t, a, b.member, "last")
	eventually(t, "arrived", func() bool { return len(b.received()) == 1 })
	a.Close()
	eventually(t, "reported", func() bool { b.nextBatch(); return slices.Contains(b.heard(), "a@1") })
}
