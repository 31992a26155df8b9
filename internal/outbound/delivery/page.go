package delivery

import (
	"context"
	"math"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/saved"
)

// page has the events of the backlog that a sender is delivering. sender.mu guards it.
type page struct {
	queue   *queue
	isOpen  bool          // further deliveries may start
	changed chan struct{} // a delivery has ended; has room for one
	pageResult
}

// pageResult is what the store must learn about a page.
type pageResult struct {
	delivered []saved.Key
	postponed []saved.Retry
}

func newPage() page {
	return page{queue: newQueue(math.MaxInt, math.MaxInt64, nil), changed: make(chan struct{}, 1)}
}

func (p *page) notify() {
	select {
	case p.changed <- struct{}{}:
	default:
	}
}

// postpone gives an event back to the store.
func (p *page) postpone(e *entry, delay time.Duration, now time.Time) {
	p.queue.remove(e, now)
	p.postponed = append(p.postponed, saved.Retry{Key: e.saved.Key, Failures: e.failures, Delay: delay})
}

// deliverPage lets the sender deliver some events of the backlog, and reports whether the receiver has answered any
// request meanwhile. It gives up after a few seconds, because a user may have been erased since the events were read.
func (n *sender) deliverPage(ctx context.Context, events []saved.Event) (result pageResult, answered bool) {
	answers := n.openPage(events)
	limited, cancel := context.WithTimeout(ctx, backlogPoll)
	defer cancel()
	n.awaitPage(limited, func() bool { return n.page.queue.count == 0 })
	n.awaitPage(context.WithoutCancel(ctx), func() bool { // the deliveries end when ctx is done
		n.page.isOpen = false
		return n.load.backlog == 0
	})

	n.mu.Lock()
	defer n.mu.Unlock()
	p := &n.page
	for e := p.queue.oldest; e != nil; e = e.next {
		if e.failures != e.saved.Failures { // the search in its list continues with the next page
			p.postponed = append(p.postponed, saved.Retry{Key: e.saved.Key, Failures: e.failures})
		}
	}
	result = p.pageResult
	p.queue, p.pageResult = newPage().queue, pageResult{}
	return result, n.health.answers != answers
}

// openPage fills the page, and returns health.answers.
func (n *sender) openPage(events []saved.Event) uint64 {
	defer n.wakeUp()
	n.mu.Lock()
	defer n.mu.Unlock()
	p, now := &n.page, time.Now()
	for i := range events {
		e := &events[i]
		if e.Event == nil { // a later version may be able to read it
			p.postponed = append(p.postponed, saved.Retry{Key: e.Key, Failures: e.Failures, Delay: n.longestInStore()})
			continue
		}
		event := e.Event
		if !n.stream.config.Content { // the event may have been saved with other settings
			event = withoutTexts(event)
		}
		p.queue.add(&entry{
			queued: &queued{event: event, since: now}, saved: e, failures: e.Failures, failedAlone: e.Failures >= firstSolo,
		}, now)
	}
	p.isOpen = true
	return n.health.answers
}

// awaitPage waits until ctx is done, or until a condition holds that it checks with mu held.
func (n *sender) awaitPage(ctx context.Context, holds func() bool) {
	for {
		n.mu.Lock()
		done := holds()
		n.mu.Unlock()
		if done {
			return
		}
		select {
		case <-n.page.changed:
		case <-ctx.Done():
			return
		}
	}
}
