package zones

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/node/tuning"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

// fleet is a cluster and the receiver of its events. Node i is in the zone i % 3.
type fleet struct {
	*testnode.Cluster
	t     *testing.T
	names []string    // of all nodes, including those that are down
	hangs atomic.Bool // the receiver does not answer, so the events are only in the nodes' memory

	mu     sync.Mutex
	events map[string]events.Data
}

func pass(d time.Duration) { <-time.After(d) }

func newFleet(t *testing.T, withStore bool) *fleet {
	delay := func(string, string, []byte) link.Fate { return link.Fate{Delay: time.Millisecond} }
	f := &fleet{
		Cluster: testnode.NewCluster(t, link.NetworkOptions{Fault: delay}), t: t, events: map[string]events.Data{},
	}
	f.Config = ringfleet.Config{API: new(ringfleet.APIConfig), TicketKeys: [][]byte{bytes.Repeat([]byte{1}, 32)}}
	if withStore {
		f.Config.Store = testdb.Quick(t, filepath.Join(t.TempDir(), "ringfleet.db"))
		f.Config.HistoryRetention = 24 * time.Hour
		t.Cleanup(f.KillAll) // before the store is closed
	}
	f.Adjust = f.adjust
	return f
}

func (f *fleet) adjust(config *ringfleet.Config) {
	config.Events.Sinks = []events.SinkConfig{{
		Name: "bills", Sink: sink{f, f.Process(config.Name)},
		Kinds: []invitation.EventKind{invitation.EventEnded, invitation.EventCallEnded},
	}}
	c := config.Cluster
	if !*withoutZones {
		c.Zone = fmt.Sprint("zone-", slices.Index(f.names, config.Name)%3)
	}
	tuned := tuning.Cluster(c)
	tuned.Link = testnode.WithPongs(tuned.Link, func() time.Duration { return 0 })
	c.Join = nil
	for _, other := range f.Nodes() { // like a headless Service
		c.Join = append(c.Join, f.Address(other.Name()))
	}
}

func nodeName(i int) string { return fmt.Sprint("ringfleet-", i) }

// fill starts the nodes that are missing up to a size, and waits until all are ready.
func (f *fleet) fill(size int) {
	for i := range size {
		if i == len(f.names) {
			f.names = append(f.names, nodeName(i))
		}
		if p := f.Process(f.names[i]); p == nil || p.Killed() {
			f.Launch(f.names[i])
			pass(100 * time.Millisecond)
		}
	}
	f.WaitReady(f.Nodes()...)
}

// roll restarts all nodes, a tenth of them at a time, but at least two.
func (f *fleet) roll() {
	for wave := range slices.Chunk(f.names, max(len(f.names)/10, 2)) {
		f.Stop(wave...)
		f.Kill(wave...) // their addresses fall silent
		f.fill(len(f.names))
		pass(5 * time.Second)
	}
}

func (f *fleet) zone(z int) (names []string) {
	for i := z; i < len(f.names); i += 3 {
		names = append(names, f.names[i])
	}
	return names
}

// cut separates a zone from the other nodes. Its nodes still reach each other, their devices and the back end.
func (f *fleet) cut(z int) { f.Cut(f.zone(z)...) }

// restore ends all cuts, and starts the nodes that were killed.
func (f *fleet) restore() {
	f.Mend(f.names...)
	f.fill(len(f.names))
}

// sink carries the events of one process to the receiver.
type sink struct {
	fleet *fleet
	from  *testnode.Process
}

// Deliver implements events.Sink. It keeps the event with the highest rank.
func (s sink) Deliver(ctx context.Context, batch []events.Encoded) error {
	f := s.fleet
	for f.hangs.Load() && ctx.Err() == nil {
		pass(100 * time.Millisecond)
	}
	if s.from.Killed() || ctx.Err() != nil {
		return errors.New("no answer")
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, e := range batch {
		var m events.Message
		if err := json.Unmarshal(e.Body, &m); err != nil {
			return err
		}
		if key := m.Type + m.Subject; m.Data.Rank > f.events[key].Rank {
			f.events[key] = m.Data
		}
	}
	return nil
}

func (f *fleet) event(kind invitation.EventKind, id invitation.ID) events.Data {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.events[events.Type(kind)+id.String()]
}
