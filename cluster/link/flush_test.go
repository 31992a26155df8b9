package link_test

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/cluster/link"
)

// scheduler promises a later flush as long as its field `promise` is set.
type scheduler struct {
	promise atomic.Bool
	helped  atomic.Int64
}

func (s *scheduler) DeliverAndRun(deliver func()) {
	s.helped.Add(1)
	deliver()
}

func (s *scheduler) WillFlush() bool { return s.promise.Load() }

// TestStreamFlush: while a flush is promised, messages wait for it, and are written together.
func TestStreamFlush(t *testing.T) {
	sender, receiver := new(scheduler), new(scheduler)
	a := open(t, "a", 1, func(c *link.StreamConfig) { c.Scheduler = sender })
	b := open(t, "b", 2, func(c *link.StreamConfig) { c.Scheduler = receiver })
	meet(a, b)
	eventually(t, "connected", connected(a, 1))
	sendAll(t, a, b.member, "before")
	eventually(t, "arrived", func() bool { return len(b.received()) == 1 && a.Stats().Queued == 0 })
	sender.promise.Store(true)
	writes := a.Stats().Writes
	want := []string{"a:before"}
	for i := range 100 {
		sendAll(t, a, b.member, fmt.Sprint(i))
		want = append(want, fmt.Sprint("a:", i))
	}
	a.Flush()
	eventually(t, "arrived", func() bool { return len(b.received()) == len(want) })
	if got := b.received(); !slices.Equal(got, want) {
		t.Error("what has arrived is not what was sent")
	}
	if s := a.Stats(); s.Writes > writes+2 { // a ping may have taken some along
		t.Errorf("%d writes", s.Writes-writes)
	}
	if n := receiver.helped.Load(); n > 4 {
		t.Errorf("handed over %d times", n)
	}
}

// TestStreamSendBatched: a batched envelope is written in order with the next envelope, or after a short delay.
func TestStreamSendBatched(t *testing.T) {
	a, b := open(t, "a", 1, nil), open(t, "b", 2, nil)
	meet(a, b)
	eventually(t, "connected", connected(a, 1))
	later := func(text string) {
		if err := a.SendBatched(b.member, []byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	later("one")
	later("two")
	sendAll(t, a, b.member, "three")
	eventually(t, "arrived", func() bool { return len(b.received()) == 3 })
	later("four")
	eventually(t, "arrived", func() bool { return len(b.received()) == 4 })
	if got := b.received(); !slices.Equal(got, []string{"a:one", "a:two", "a:three", "a:four"}) {
		t.Errorf("received %q", got)
	}
}

// TestStreamFlushLeavesOut: a flush for one peer does not write the batched envelopes for another peer.
func TestStreamFlushLeavesOut(t *testing.T) {
	promise := new(scheduler)
	promise.promise.Store(true)
	a := open(t, "a", 1, func(c *link.StreamConfig) { c.Scheduler = promise })
	b, c := open(t, "b", 2, nil), open(t, "c", 3, nil)
	a.SetPeers([]cluster.Member{b.member, c.member})
	eventually(t, "connected", connected(a, 2))
	sent, once := 0, 0
	// A batched envelope does not wait forever, and its delay may just have expired.
	eventually(t, "written once, five times in a row", func() bool {
		before := a.Stats().Writes
		if err := a.SendBatched(b.member, []byte("later")); err != nil {
			t.Fatal(err)
		}
		sendAll(t, a, c.member, "now")
		a.Flush()
		if sent++; a.Stats().Writes == before+1 {
			once++
		} else {
			once = 0
		}
		return once == 5
	})
	eventually(t, "arrived", func() bool { return len(b.received()) == sent && len(c.received()) == sent })
}

// TestStreamFlushAtOnce: many goroutines send and flush concurrently, more than a socket buffers; the peer disconnects
// and reconnects.
func TestStreamFlushAtOnce(t *testing.T) {
	promise := new(scheduler)
	promise.promise.Store(true)
	a := open(t, "a", 1, func(c *link.StreamConfig) { c.Scheduler, c.Queue = promise, 1<<20 })
	for boot := range uint64(3) {
		b := open(t, "b", boot+1, nil)
		a.SetPeers([]cluster.Member{b.member})
		eventually(t, "connected", connected(a, 1))
		var senders sync.WaitGroup
		for i := range 4 {
			senders.Go(func() {
				text := fmt.Sprint(i, string(make([]byte, 20_000*i)))
				for range 200 {
					sendAll(t, a, b.member, text)
					a.Flush()
				}
			})
		}
		senders.Wait()
		eventually(t, "arrived", func() bool { return len(b.received()) == 800 })
		b.Close()
		eventually(t, "disconnected", connected(a, 0))
	}
	if s := a.Stats(); s.Dropped != 0 {
		t.Errorf("%d envelopes were dropped", s.Dropped)
	}
}

// TestStreamBatchedWhileBusy: flushes for another peer, which postpone the timer, do not keep a batched envelope
// waiting.
func TestStreamBatchedWhileBusy(t *testing.T) {
	promise := new(scheduler)
	promise.promise.Store(true)
	noPings := func(c *link.StreamConfig) { c.Scheduler, c.Ping, c.Timeout = promise, time.Hour, 2*time.Hour }
	a, b, c := open(t, "a", 1, noPings), open(t, "b", 2, noPings), open(t, "c", 3, noPings)
	a.SetPeers([]cluster.Member{b.member, c.member})
	eventually(t, "connected", connected(a, 2))
	for sent := 1; sent <= 3; sent++ {
		if err := a.SendBatched(b.member, []byte("later")); err != nil {
			t.Fatal(err)
		}
		eventually(t, "arrived", func() bool {
			sendAll(t, a, c.member, "now")
			a.Flush()
			return len(b.received()) == sent
		})
	}
}
