package delivery

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/setting"
	"github.com/ringfleet/ringfleet/invitation"
)

// minKey is the size of the smallest key of [events.Links], in bytes.
const minKey = 32

func checkLinks(l *events.Links) error {
	switch {
	case l == nil:
		return nil
	case len(l.Key) < minKey:
		return setting.Errorf("events", "{Events.Links.Key} has %d bytes: want %d or more", len(l.Key), minKey)
	case !strings.HasPrefix(l.Base, "http://") && !strings.HasPrefix(l.Base, "https://") || strings.HasSuffix(l.Base, "/"):
		return setting.Errorf("events", "{Events.Links.Base} %q: want http:// or https:// and a host, "+
			"such as https://ring.example", l.Base)
	}
	return nil
}

// eventSink is a Sink in the node's process, such as the history, that takes the events without their encoding. It must
// not change them.
type eventSink interface {
	DeliverEvents(ctx context.Context, batch []*protocol.Event) error
}

const (
	defaultBatch    = 100
	defaultParallel = 8
	defaultTimeout  = 10 * time.Second
	defaultFirst    = 500 * time.Millisecond
	defaultLongest  = 30 * time.Second

	maxParallel   = 256
	maxBatch      = 1_000
	maxBatchBytes = 512 << 10 // a batch of this size is full
	eventBytes    = 750       // estimated size of an event without its content
)

func sinkWithDefaults(c events.SinkConfig) events.SinkConfig {
	or := func(d *time.Duration, other time.Duration) {
		if *d == 0 {
			*d = other
		}
	}
	if c.Batch == 0 {
		c.Batch = defaultBatch
	}
	if c.Parallel == 0 {
		c.Parallel = defaultParallel
	}
	or(&c.Timeout, defaultTimeout)
	or(&c.First, defaultFirst)
	or(&c.Longest, defaultLongest)
	return c
}

func isHistory(c events.SinkConfig) bool {
	_, ok := c.Sink.(eventSink)
	return ok
}

func checkSink(c events.SinkConfig) error {
	c = sinkWithDefaults(c)
	switch {
	case !invitation.Device(c.Name).Valid():
		return fmt.Errorf("events: Events.Sinks: a sink has the Name %q: want 1 to %d letters, digits or hyphens", c.Name,
			invitation.MaxDevice)
	case c.Sink == nil:
		return fmt.Errorf("events: Events.Sinks %q: Sink is not set", c.Name)
	case c.Batch < 0 || c.Batch > maxBatch:
		return fmt.Errorf("events: Events.Sinks %q: Batch is %d: want 1 to %d", c.Name, c.Batch, maxBatch)
	case c.Parallel < 0 || c.Parallel > maxParallel:
		return fmt.Errorf("events: Events.Sinks %q: Parallel is %d: want 1 to %d", c.Name, c.Parallel, maxParallel)
	case c.Timeout < time.Millisecond: // probably a number without a unit
		return fmt.Errorf("events: Events.Sinks %q: Timeout is %v: want 1ms or more", c.Name, c.Timeout)
	case c.First < 0 || c.Longest < c.First:
		return fmt.Errorf("events: Events.Sinks %q: First and Longest: want more than 0, and Longest at least First", c.Name)
	}
	for _, k := range c.Kinds {
		if k == 0 || k >= invitation.EventKinds {
			return fmt.Errorf("events: Events.Sinks %q: there is no kind %d of event", c.Name, k)
		}
	}
	return nil
}
