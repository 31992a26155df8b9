package replica_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/peer/replica"
)

type entry = replica.Entry[int]

// world has a table on each of some nodes, and a network on which a message takes 40 ms.
type world struct {
	tables map[string]*replica.Table[int]

	mu      sync.Mutex
	holders []string
	away    string     // its messages are lost
	random  *rand.Rand // if set, a fifth of the messages is lost, and the others are reordered
	batches int
	largest int // the entries of the largest batch
}

func newWorld(t *testing.T, limit int, holders ...string) *world {
	w := &world{tables: map[string]*replica.Table[int]{}, holders: holders}
	for _, name := range []string{"a", "b", "c"} {
		table := replica.New(replica.Config[int]{
			Self: name, Max: limit, Interval: 10 * time.Millisecond, Size: func(int) int { return 100 },
			Holders: func(*entry) []string {
				w.mu.Lock()
				defer w.mu.Unlock()
				return w.holders
			},
			Send: func(to string, entries []entry) {
				w.change(func() { w.batches, w.largest = w.batches+1, max(w.largest, len(entries)) })
				w.carry(name, to, func() {
					w.tables[to].Receive(name, entries)
					w.carry(to, name, func() { w.tables[name].Acknowledge(to, replica.Acks(entries)) })
				})
			},
		})
		w.tables[name] = table
		t.Cleanup(table.Close)
	}
	return w
}

func (w *world) change(do func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	do()
}

func (w *world) carry(from, to string, arrive func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delay := 40 * time.Millisecond
	if w.random != nil {
		delay = time.Duration(w.random.Int64N(int64(time.Second)))
	}
	if w.away != from && w.away != to && (w.random == nil || w.random.IntN(5) > 0) {
		time.AfterFunc(delay, arrive)
	}
}

func (w *world) setHolders(lost []string, holders ...string) {
	w.change(func() { w.holders = holders })
	for _, table := range w.tables {
		table.Rebalance(lost)
	}
}

func (w *world) lens() []int {
	return []int{w.tables["a"].Len(), w.tables["b"].Len(), w.tables["c"].Len()}
}

func value(key any, v int, d time.Duration) entry {
	return entry{Key: fmt.Sprint(key), Value: v, Expires: time.Now().Add(d)}
}

func everybody(string) bool { return true }

// TestLastWriteWins: all nodes write and delete the same keys over a bad network, and agree on the last writes.
func TestLastWriteWins(t *testing.T) {
	for seed := range uint64(20) {
		synctest.Test(t, func(t *testing.T) {
			names, random := []string{"a", "b", "c"}, rand.New(rand.NewPCG(seed, 1))
			w := newWorld(t, 100, names...)
			w.random = rand.New(rand.NewPCG(seed, 2))
			last := map[string]entry{}
			for i := range 200 {
				e := value(random.IntN(10), i, time.Hour)
				e.Deleted = random.IntN(3) == 0
				w.tables[names[random.IntN(3)]].Put(e)
				last[e.Key] = e
				time.Sleep(time.Duration(1+random.IntN(50)) * time.Millisecond)
			}
			time.Sleep(5 * time.Minute)
			for name, table := range w.tables {
				for key, want := range last {
					if got, ok := table.Get(key); ok == want.Deleted || ok && got.Value != want.Value {
						t.Errorf("seed %d: %s has %+v, %v; want %+v", seed, name, got, ok, want)
					}
				}
			}
		})
	}
}

// TestOldValuesStayDead: a node misses a deletion and a short-lived value, and comes back after that value has expired.
func TestOldValuesStayDead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 100, "a", "b")
		a := w.tables["a"]
		a.Put(value("deleted", 1, 24*time.Hour))
		a.Put(value("shortened", 1, 24*time.Hour))
		time.Sleep(time.Second)
		w.change(func() { w.away, w.holders = "b", []string{"a"} })
		a.Rebalance([]string{"b"})
		a.Put(entry{Key: "deleted", Deleted: true})
		a.Put(value("shortened", 2, time.Minute))
		time.Sleep(time.Hour)
		w.change(func() { w.away = "" })
		w.setHolders([]string{"a", "b"}, "a", "b", "c")
		time.Sleep(time.Second)
		if got := w.lens(); !slices.Equal(got, []int{0, 0, 0}) {
			t.Errorf("the nodes have %v values, want none", got)
		}
	})
}

// TestVersionsFollowAClockThatIsAhead: a write wins over an entry from a node whose clock is an hour ahead.
func TestVersionsFollowAClockThatIsAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, ahead := newWorld(t, 10, "a").tables["a"], value("k", 1, time.Hour)
		ahead.Version = uint64(time.Now().Add(time.Hour).UnixNano())
		a.Receive("b", []entry{ahead})
		a.Put(value("k", 2, time.Hour))
		if got, _ := a.Get("k"); got.Value != 2 {
			t.Errorf("the table has %+v", got)
		}
	})
}

// TestHandOverInBatches: a node hands 20,000 entries over to two others within a second, and then drops them.
func TestHandOverInBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const entries = 20_000
		w := newWorld(t, entries, "a")
		for i := range entries {
			w.tables["a"].Put(value(i, i, time.Hour))
		}
		w.setHolders(nil, "b", "c")
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		left := w.tables["a"].Flush(ctx, everybody)
		w.change(func() {
			if left > 0 || w.batches > 20 || w.largest*100 > 512<<10 {
				t.Errorf("%d entries are left after %d batches of up to %d", left, w.batches, w.largest)
			}
		})
		time.Sleep(time.Minute)
		if got := w.lens(); !slices.Equal(got, []int{0, entries, entries}) {
			t.Errorf("the nodes have %v entries", got)
		}
	})
}

// TestWriterIsLostHalfway: the writer has reached only one of the other holders, which then sends the entry on.
func TestWriterIsLostHalfway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 10, "a", "b", "c")
		w.away = "c"
		w.tables["a"].Put(value("k", 1, time.Hour))
		if err := w.tables["a"].Await(t.Context(), "k"); err != nil || w.tables["b"].Len() != 1 {
			t.Fatalf("Await has returned %v before there was a copy", err)
		}
		w.change(func() { w.away = "a" })
		w.setHolders([]string{"a"}, "b", "c")
		time.Sleep(time.Second)
		if w.tables["c"].Len() != 1 {
			t.Error("the third holder does not have the entry")
		}
	})
}

// TestBound: the only other holder is silent. The table keeps its newest values, and tombstones evict none of them.
func TestBound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 100, "a", "b")
		w.away = "b"
		a := w.tables["a"]
		for i := range 1_000 {
			a.Put(value(i, i, time.Hour))
			a.Put(entry{Key: fmt.Sprint("deleted", i), Deleted: true, Keep: time.Now().Add(2 * time.Hour)})
			time.Sleep(time.Millisecond)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, oldest := a.Get("900")
		if left := a.Flush(ctx, everybody); left != 100 || a.Len() != 100 || !oldest || a.Await(ctx, "999") == nil {
			t.Errorf("%d values, %d wait to be sent; the oldest that fits is there: %v", a.Len(), left, oldest)
		}
		w.change(func() { w.away = "" })
		time.Sleep(10 * time.Second)
		if got := w.tables["b"].Len(); got != 100 {
			t.Errorf("the holder has %d values when it is back", got)
		}
	})
}

// TestShortLivedValuesAreNotSent: with ShortMemory, a deletion is sent only if the deleted value was sent.
func TestShortLivedValuesAreNotSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sent := make(chan entry, 10)
		table := replica.New(replica.Config[int]{
			Self: "a", Max: 10, Interval: time.Second / 4, ShortMemory: true,
			Holders: func(*entry) []string { return []string{"a", "b"} },
			Send: func(_ string, entries []entry) {
				for _, e := range entries {
					sent <- e
				}
			},
		})
		defer table.Close()
		table.Put(value("long", 1, time.Hour))
		<-sent
		table.Put(value("short", 1, time.Hour))
		for _, key := range []string{"short", "long"} {
			table.Put(entry{Key: key, Deleted: true, Keep: time.Now().Add(time.Minute)})
		}
		time.Sleep(time.Second / 2)
		if e := <-sent; e.Key != "long" || !e.Deleted || len(sent) > 0 || table.Len() > 0 {
			t.Errorf("%+v was sent, and %d more", e, len(sent))
		}
	})
}

func TestAwaitNeedsAnAcknowledgementThatSuffices(t *testing.T) {
	table := replica.New(replica.Config[int]{
		Self: "a", Max: 1, Send: func(string, []entry) {},
		Holders:  func(*entry) []string { return []string{"a", "near", "far", "silent"} },
		Suffices: func(node string, _ []string) bool { return node == "far" },
	})
	defer table.Close()
	table.PutNow(entry{Key: "k", Expires: time.Now().Add(time.Hour)})
	stored, _ := table.Get("k")
	noTime, cancel := context.WithCancel(t.Context())
	cancel()
	for _, node := range []string{"near", "far"} {
		table.Acknowledge(node, []replica.Ack{stored.Ack()})
		if err := table.Await(noTime, "k"); (err == nil) != (node == "far") {
			t.Errorf("after %s: %v", node, err)
		}
	}
}
