package delivery

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/events"
)

// Some receivers answer 503 to an event that they fail on. A rate limit does that to any request. A check tells the two
// apart. It is a request with one event, which directly follows a repeated refusal. A rate limit refuses the check, too.
// If the receiver answers it, the refusal counts as an ordinary failure of the first request's events.

// maxRefusals bounds how often an event is refused for longer than a second, while the receiver answers other requests.
// Further refusals count as failures of that event. So a bad event is found even if no check gets through.
const maxRefusals = 4

// blamesEvents reports whether the refusal of a delivery is about its events. It makes a check if one is due.
func (n *sender) blamesEvents(ctx context.Context, d *delivery, refusal *events.RetryError) bool {
	n.mu.Lock()
	now := time.Now()
	isAlwaysRefused := slices.ContainsFunc(d.batch, func(e *entry) bool { return e.refusals >= maxRefusals })
	refusesEvents := now.Before(n.refusesEventsTill)
	continuesSearch := d.isSearch() && refusesEvents
	showsLimit := refusal.After > 0 || n.pace.gap > 0
	failsAgain := d.isAgain && !showsLimit
	isKnown := isAlwaysRefused || continuesSearch || failsAgain
	// A rate limit may happen to admit the check. So the check waits until a usual limit would have admitted the list.
	hasWaited := refusesEvents || n.pace.pause >= n.config.First/2
	isDue := d.followsRefusal && !d.isOutOfTurn && hasWaited
	isClosed := d.queue != n.queue && !n.page.isOpen
	mayCheck := refusal.After <= 0 && !n.health.wantsNothing(now) && !isClosed && ctx.Err() == nil
	var check *delivery
	if !isKnown && isDue && mayCheck {
		check = n.takeCheck(d, now)
	}
	n.unlock()
	if check == nil {
		return isKnown
	}

	err := n.callSink(ctx, check.events)
	n.finish(ctx, check, err)
	if err != nil && !isRejection(err) {
		return false
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if d.batch[0].failures > 0 { // a limit may let one check through, but hardly two for the same event
		n.refusesEventsTill = time.Now().Add(n.config.Longest)
		n.pace.gap = 0
	}
	return true
}

// isSearch reports whether a delivery is a step in the search for bad events. There are too many such steps to check
// each of them.
func (d *delivery) isSearch() bool {
	isPart := len(d.batch) == 1 || d.batch[0].isSuspect()
	return isPart && !d.isNew
}

// takeCheck starts the check of a delivery. It returns nil if there is no second event. The caller holds mu.
func (n *sender) takeCheck(d *delivery, now time.Time) *delivery {
	check := takeFirst(n.queue, now, pick{lines: []lineName{lineUrgent, lineNew}, limit: 1, newest: true})
	switch i := rand.N(len(d.batch)); {
	case check != nil:
		check.isNew = true
	case len(d.batch) > 1 && !d.batch[i].moved:
		check = &delivery{queue: d.queue, batch: []*entry{d.batch[i]}, isNew: d.isNew}
		d.batch = slices.Delete(d.batch, i, i+1)
	default:
		check = takeFirst(d.queue, now, pick{lines: []lineName{lineWaiting, lineParts, lineSingles}, limit: 1})
	}
	if check != nil {
		check.isBlameless, check.isOutOfTurn = true, true
		check.followsRefusal = true
		n.start(check, now)
	}
	return check
}
