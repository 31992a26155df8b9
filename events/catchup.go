package events

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/saved"
	"github.com/ringfleet/ringfleet/invitation"
)

// The node that has the turn delivers a sink's backlog, page by page. Any node takes the turn when events are due, and
// gives it up after a failure, so the turn ends up at a node that reaches the receiver.
//
// That node uses at most half of the sink's parallel deliveries. Its failures do not pause the queue, and the queue's
// failures do not pause the backlog, but both obey a Retry-After. A page has one event after a failure, and doubles
// with each success. So a receiver that is down gets few requests, and an event that it never accepts ends up alone.

const (
	// backlogPoll is how often the node looks at a backlog that has no events due, and applies its bounds.
	backlogPoll = 5 * time.Second
	// pollingNodes is about how many nodes besides the leader look for due events in that time, in a cluster of any size.
	pollingNodes = 3
	// rejectedDelay is the time until an event is tried again that the receiver has rejected by itself, or that this
	// version cannot read.
	rejectedDelay = 5 * time.Minute
	// skipAfter is the number of failed pages after which the node tries events from further back in the line.
	skipAfter = 6
)

// catchUp delivers the backlog until ctx is done.
func (n *sender) catchUp(ctx context.Context) {
	c := catcher{sender: n, pageSize: 1}
	c.turns, _ = n.backlog.(saved.Turns)
	failing := false
	for wait := saveInterval; sleep(ctx, wait); {
		var err error
		if wait, err = c.step(ctx); err != nil && !failing && ctx.Err() == nil {
			n.log.Warn("failed to use the backlog of events, retrying", "error", err)
		}
		failing = err != nil
	}
}

// catcher is the state of catchUp.
type catcher struct {
	*sender
	pageSize    int
	failedPages int       // since the last success
	retryAt     time.Time // no page is delivered before this time
	tidyAt      time.Time
	turns       saved.Turns // may be nil
	hasTurn     bool
}

// step delivers a page if it can, and returns the time until the next step. The error comes from the store.
func (c *catcher) step(ctx context.Context) (time.Duration, error) {
	page, err := c.nextPage(ctx)
	if err != nil {
		return backlogPoll, err
	}
	if len(page) == 0 {
		return backlogPoll, c.endTurn(ctx)
	}
	result := c.deliverPage(ctx, page)
	c.adapt(result)
	if err = c.record(ctx, result); err == nil && result.err != nil {
		err = c.endTurn(ctx)
	}
	if err != nil {
		return backlogPoll, err
	}
	return min(time.Until(c.retryAt), backlogPoll), nil
}

// tidy hands events over to other nodes, and applies the backlog's bounds if this node leads.
func (c *catcher) tidy(ctx context.Context) error {
	if c.turns != nil && c.turns.Nodes() > 1 {
		c.handOver()
	}
	if !c.backlog.Leads() {
		c.setSize(saved.Size{})
		return nil
	}
	size, err := c.backlog.Trim(ctx)
	c.countTrimmed(size)
	if err == nil {
		c.setSize(size)
	}
	return err
}

// takeTurn sets hasTurn. It writes nothing while the backlog is idle.
func (c *catcher) takeTurn(ctx context.Context) (err error) {
	if c.turns == nil {
		c.hasTurn = c.backlog.Leads()
		return nil
	}
	if !c.hasTurn {
		if !c.backlog.Leads() && rand.N(c.turns.Nodes()) >= pollingNodes {
			return nil
		}
		if due, err := c.backlog.Due(ctx, 1); len(due) == 0 {
			return err
		}
	}
	c.hasTurn, err = c.turns.TakeTurn(ctx)
	return err
}

func (c *catcher) endTurn(ctx context.Context) error {
	if !c.hasTurn || c.turns == nil {
		return nil
	}
	c.hasTurn = false
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	return c.turns.EndTurn(ctx)
}

func (c *catcher) nextPage(ctx context.Context) ([]saved.Event, error) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	if !time.Now().Before(c.tidyAt) {
		if err := c.tidy(ctx); err != nil {
			return nil, err
		}
		c.tidyAt = time.Now().Add(backlogPoll)
	}
	if c.paused() || time.Now().Before(c.retryAt) {
		return nil, nil
	}
	if err := c.takeTurn(ctx); !c.hasTurn {
		return nil, err
	}
	if c.failedPages >= skipAfter {
		if err := c.skipSome(ctx); err != nil {
			return nil, err
		}
	}
	return c.backlog.Due(ctx, c.pageSize)
}

// skipSome moves a random number of events to the end of the line. Otherwise a long run of events on which the receiver
// fails would delay the others by one retry each.
func (c *catcher) skipSome(ctx context.Context) error {
	first, err := c.backlog.Due(ctx, storeBatch)
	if err != nil {
		return err
	}
	var keys []saved.Key
	for _, e := range first[:rand.N(len(first)/4+1)] {
		keys = append(keys, e.Key)
	}
	return c.backlog.Release(ctx, keys, 0)
}

func (c *catcher) paused() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.refuses(time.Now())
}

func (c *catcher) setSize(size saved.Size) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.backlogSize = size
}

func (c *catcher) countTrimmed(size saved.Size) {
	if size.TooOld+size.TooMany == 0 {
		return
	}
	c.log.Warn("events were dropped from the backlog", "too_old", size.TooOld, "too_many", size.TooMany)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.counts.dropped[causeAge] += uint64(size.TooOld)
	c.counts.dropped[causeFull] += uint64(size.TooMany)
}

// pageResult says what has become of a page. The events that were not tried are in none of the lists.
type pageResult struct {
	mu                          sync.Mutex
	delivered, failed, rejected []saved.Key
	err                         error
}

// deliverPage delivers the events in several lanes. The events of an invitation share a lane.
func (c *catcher) deliverPage(ctx context.Context, page []saved.Event) *pageResult {
	result := new(pageResult)
	fullBatches := len(page) / c.config.Batch
	lanes := make([][]saved.Event, max(min(c.config.Parallel/2, fullBatches), 1))
	for _, e := range page {
		if e.Event == nil {
			result.rejected = append(result.rejected, e.Key)
			continue
		}
		lane := &lanes[int(e.Event.ID[idBytes-1])%len(lanes)]
		*lane = append(*lane, e)
	}
	until := time.Now().Add(backlogPoll) // the rest is read again, because a user may have been erased meanwhile
	var running sync.WaitGroup
	for _, lane := range lanes {
		running.Go(func() {
			for len(lane) > 0 && time.Now().Before(until) && !c.paused() {
				var batch []saved.Event
				batch, lane = cutBatch(lane, c.config.Batch)
				if !c.deliverBatch(ctx, batch, result) {
					return
				}
			}
		})
	}
	running.Wait()
	return result
}

// cutBatch takes up to limit events of different invitations out of a lane.
func cutBatch(lane []saved.Event, limit int) (batch, rest []saved.Event) {
	taken, size := map[invitation.ID]bool{}, 0
	rest = slices.DeleteFunc(lane, func(e saved.Event) bool {
		if len(batch) == limit || size >= maxBatchBytes || taken[e.Event.ID] {
			return false
		}
		taken[e.Event.ID] = true
		size += sizeOf(e.Event)
		batch = append(batch, e)
		return true
	})
	return batch, rest
}

// deliverBatch makes one delivery, and reports whether the page has had no failure so far.
func (c *catcher) deliverBatch(ctx context.Context, batch []saved.Event, result *pageResult) bool {
	events, keys := make([]outgoing, len(batch)), make([]saved.Key, len(batch))
	for i, e := range batch {
		events[i].event, keys[i] = e.Event, e.Key
		if !c.stream.config.Content { // the event may have been saved with other settings
			events[i].event = withoutTexts(e.Event)
		}
	}
	err := c.callSink(ctx, events)
	result.mu.Lock()
	defer result.mu.Unlock()
	switch {
	case err == nil:
		result.delivered = append(result.delivered, keys...)
	case errors.Is(err, ErrRejected) && len(batch) == 1:
		result.rejected = append(result.rejected, keys...)
	default:
		result.failed = append(result.failed, keys...)
	}
	result.err = errors.Join(result.err, err)
	return result.err == nil
}

// adapt counts the result of a page, and sets the size and the time of the next page.
func (c *catcher) adapt(result *pageResult) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.counts.delivered += uint64(len(result.delivered))
	c.counts.retried += uint64(len(result.failed) + len(result.rejected))
	if result.err == nil {
		c.pageSize, c.failedPages = min(2*c.pageSize, storeBatch), 0
		return
	}
	c.failedPages++
	if c.failedPages == 1 && !errors.Is(result.err, context.Canceled) {
		c.log.Warn("delivery of saved events failed, retrying", "error", result.err)
	}
	var wait time.Duration
	switch {
	case c.obeyRetryAfter(result.err): // a receiver that limits the rate of requests needs full batches
		c.pageSize = max(c.pageSize/2, 1)
		wait = max(time.Until(c.retryAfter), c.config.First)
	case errors.Is(result.err, ErrRejected): // the receiver is up
		c.pageSize = 1
		wait = c.wait(1)
	default:
		c.pageSize = 1
		wait = c.wait(c.failedPages)
	}
	c.retryAt = time.Now().Add(wait)
	c.disableIfGone(result.err)
}

// record writes the result of a page to the backlog.
func (c *catcher) record(ctx context.Context, result *pageResult) error {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	return errors.Join(
		c.backlog.Remove(ctx, result.delivered),
		c.backlog.Release(ctx, result.failed, 0),
		c.backlog.Release(ctx, result.rejected, rejectedDelay),
	)
}
