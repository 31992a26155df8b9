package delivery

import "time"

// This file keeps lists together where cutting them would do harm. The rate limit of a proxy looks like bad events, and
// a receiver that limits its requests would never catch up on single events.

// overload notices a receiver that fails on requests, and accepts the same events soon afterwards.
type overload struct {
	till      time.Time // the receiver counts as overloaded until this time
	pauseTill time.Time // no waiting event is sent before this time
	slowTill  time.Time // new events are sent only in full lists before this time, unless they wake a phone

	signAt       time.Time // when a blip was last repeated with success
	waitingFails bool      // the last delivery of waiting events has failed, so the next one runs alone
}

// The number of failures after which a list is cut, usually and in an overload. A rejection or a timeout cuts it at
// once, because a rate limit causes neither.
const (
	wholeTries           = 2
	wholeTriesInOverload = 12
)

func (o *overload) isActive(now time.Time) bool { return now.Before(o.till) }

func (o *overload) wholeTries(now time.Time) int {
	if o.isActive(now) {
		return wholeTriesInOverload
	}
	return wholeTries
}

// blip is a failed delivery shortly after a success.
type blip struct {
	events int
	at     time.Time
}

// succeeded notes a sign of an overload. A single sign may be a mishap, so it takes two.
func (o *overload) succeeded(h *health, d *delivery, now time.Time) {
	if !d.isNew {
		o.waitingFails = false
	}
	if !repeatsBlip(h, d, now) {
		return
	}
	if now.Sub(o.signAt) < h.longest {
		o.till = now.Add(h.longest)
	}
	o.signAt = now
}

// repeatsBlip reports whether a delivery has all events of a recent blip. The success of only some of them means
// nothing, because one of the others may be bad.
func repeatsBlip(h *health, d *delivery, now time.Time) bool {
	found := map[*blip]int{}
	for _, e := range d.batch {
		if e.blip == nil || !now.Before(h.after(e.blip.at, blipTime)) {
			continue
		}
		if found[e.blip]++; found[e.blip] == e.blip.events {
			return true
		}
	}
	return false
}

// failed spaces the requests out. The pause is random, so that new and waiting events both get their share.
func (o *overload) failed(d *delivery, pause time.Duration, now time.Time) {
	switch {
	case !o.isActive(now):
	case d.isNew:
		o.slowTill = now.Add(pause)
	default:
		o.pauseTill, o.waitingFails = now.Add(pause), true
	}
}

// mergeTries is the number of merged lists that may fail in a row in an overload.
const mergeTries = 4

// merging decides whether the events of failed lists are sent in full lists again. That begins when an event succeeds
// that has failed alone, because the receiver may have been mended.
type merging struct {
	tries   int // lists are merged while it is positive, until the time till
	till    time.Time
	offTill time.Time // merging has not helped, so it does not begin again before this time
}

func (m *merging) isActive(now time.Time) bool { return m.tries > 0 && now.Before(m.till) }

// succeeded also begins merging in an overload, because no single event may get through then.
func (m *merging) succeeded(h *health, d *delivery, isOverloaded bool, now time.Time) {
	beginsInOverload := isOverloaded && !m.isActive(now)
	mayHelp := d.isAgain || beginsInOverload
	if mayHelp && !now.Before(m.offTill) {
		m.tries, m.till = mergeTries, h.after(now, mergeTime)
	}
}

func (m *merging) failed(h *health, f failure, isOverloaded bool, now time.Time) {
	switch {
	case f.timedOut:
		m.tries, m.offTill = 0, now.Add(h.longest)
	case f.rejected, !isOverloaded, m.tries <= 1:
		m.tries, m.offTill = 0, h.after(now, mergeBreak)
	default:
		m.tries--
	}
}
