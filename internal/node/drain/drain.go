// Package drain sends the devices of a stopping node to other nodes. Design: docs/contributors/adr/0026-moves.md.
//
// The cheapest move of a call is none. So idle devices leave first, and each other device leaves when its call has
// ended. The remaining calls move only as the deadline requires (plan.go, trial.go). The other nodes set the pace
// (window.go).
package drain

import (
	"context"
	"iter"
	"log/slog"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
)

const (
	// step is the time between two batches of devices.
	step = 50 * time.Millisecond
	// checksPerStep is the number of devices with calls that a step checks for the end of their calls.
	checksPerStep = 5_000
	logEvery      = 30 * time.Second
)

// Homes are the homes of the node's devices. homes.Host implements it, and documents the methods.
type Homes interface {
	Devices() iter.Seq[facts.Device]
	Idle(facts.Device) bool
	Drain(facts.Device)
	Moving() int
	Lag() time.Duration
}

// Config is what [Run] needs. All fields except Spread are required.
type Config struct {
	Homes Homes
	// CanMove reports whether another node would take the devices.
	CanMove func() bool
	// Rate is the greatest number of devices that leave in a second, unless the deadline requires more.
	Rate int
	// Spread is the least time over which all devices leave.
	Spread time.Duration
	Logger *slog.Logger
}

// Run returns when it has sent all devices away, when no other node would take them, or when ctx is done. It leaves a
// part of the time until the deadline of ctx for the rest of the shutdown. Without a deadline it waits for no call.
func Run(ctx context.Context, config Config) {
	if !config.CanMove() {
		return
	}
	d := newDrain(ctx, config)
	d.logPlan()
	ticker := time.NewTicker(step)
	defer ticker.Stop()
	for d.remaining() > 0 && config.CanMove() {
		d.step(time.Now())
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

// drain is the state of [Run].
type drain struct {
	Config

	idle, busy []facts.Device // have not been sent away yet
	checked    int            // the index in busy at which the next check begins
	plan       plan
	trial      trial
	window     window
	rate       float64 // in devices per second, from Rate and Spread
	credit     float64 // the devices that the rate allows now
	steppedAt  time.Time
	loggedAt   time.Time
	warned     bool // the warning about the hurry has been logged
}

func newDrain(ctx context.Context, config Config) *drain {
	now := time.Now()
	d := &drain{Config: config, window: newWindow(), rate: float64(config.Rate), credit: 1, steppedAt: now, loggedAt: now}
	for device := range config.Homes.Devices() {
		if config.Homes.Idle(device) {
			d.idle = append(d.idle, device)
		} else {
			d.busy = append(d.busy, device)
		}
	}
	if config.Spread > 0 {
		d.rate = min(d.rate, float64(d.remaining())/config.Spread.Seconds())
	}
	d.rate = max(d.rate, 1/step.Seconds())
	if deadline, ok := ctx.Deadline(); ok {
		d.plan = newPlan(now, deadline, len(d.busy), d.rate)
	}
	return d
}

func (d *drain) remaining() int { return len(d.idle) + len(d.busy) }

// step sends the next batch of devices away.
func (d *drain) step(now time.Time) {
	elapsed := now.Sub(d.steppedAt)
	d.steppedAt = now
	d.findEndedCalls()

	perStep := max(d.rate, d.plan.neededRate(now, d.remaining())) * step.Seconds()
	d.credit = min(d.credit+perStep*float64(elapsed)/float64(step), 2*perStep)
	room := d.window.room(d.Homes.Lag(), d.Homes.Moving())
	count := max(min(room, int(d.credit)), d.plan.forced(now, elapsed, d.remaining()))

	// If the time is too short for all devices, the idle ones lose the least by leaving in a hurry.
	sent := d.sendOverdue(now, count)
	sent += d.sendIdle(count - sent)
	if !d.plan.waitsFor(len(d.busy)) {
		sent += d.sendBusy(count - sent)
	}
	d.credit = max(d.credit-float64(sent), 0)
	d.window.noteSent(sent, sent >= room)
	d.logProgress(now)
}

// sendOverdue sends up to count devices away whose calls cannot wait any longer, and returns their number. Until a
// trial has confirmed the wanted rate, they leave as part of a trial.
func (d *drain) sendOverdue(now time.Time, count int) int {
	overdue := d.plan.overdueCalls(now, len(d.busy))
	if overdue > 0 && d.trial.left() == 0 && d.plan.needsTrial() {
		d.trial = newTrial(d.plan.wantedRate)
	}
	sent := d.sendBusy(min(count, max(overdue, d.trial.left())))
	if rate := d.trial.noteSent(now, sent); rate > 0 {
		d.plan.noteTrial(rate)
	}
	return sent
}

// findEndedCalls checks the next devices with calls, and counts those whose calls have ended as idle.
func (d *drain) findEndedCalls() {
	for range min(checksPerStep, len(d.busy)/20+1, len(d.busy)) { // each device at most once a second
		if d.checked >= len(d.busy) {
			d.checked = 0
		}
		if device := d.busy[d.checked]; d.Homes.Idle(device) {
			d.idle = append(d.idle, device)
			d.busy[d.checked] = d.busy[len(d.busy)-1]
			d.busy = d.busy[:len(d.busy)-1]
		} else {
			d.checked++
		}
	}
}

// sendIdle sends up to count idle devices away, and returns their number. A device that has begun a call stays.
func (d *drain) sendIdle(count int) (sent int) {
	for sent < count && len(d.idle) > 0 {
		device := d.idle[len(d.idle)-1]
		d.idle = d.idle[:len(d.idle)-1]
		if d.Homes.Idle(device) {
			d.Homes.Drain(device)
			sent++
		} else {
			d.busy = append(d.busy, device)
		}
	}
	return sent
}

// sendBusy sends up to count devices with calls away, and returns their number.
func (d *drain) sendBusy(count int) int {
	staying := max(len(d.busy)-count, 0)
	leaving := d.busy[staying:]
	d.busy = d.busy[:staying]
	for _, device := range slices.Backward(leaving) {
		d.Homes.Drain(device)
	}
	return len(leaving)
}

func (d *drain) logPlan() {
	if d.plan.waitsFor(len(d.busy)) {
		d.Logger.Info("drain waits for calls to end: idle devices leave first, and the remaining calls move in time",
			"idle_devices", len(d.idle), "devices_in_calls", len(d.busy),
			"done_within", time.Until(d.plan.endAt).Round(time.Second).String())
	}
}

func (d *drain) logProgress(now time.Time) {
	if !d.warned && d.plan.hurries(now) && d.remaining() > fewDevices {
		d.warned = true
		d.Logger.Warn("drain runs out of time: the last devices leave faster than the other nodes take them",
			"idle_devices", len(d.idle), "devices_in_calls", len(d.busy))
	}
	if now.Sub(d.loggedAt) < logEvery {
		return
	}
	d.loggedAt = now
	d.Logger.Info("drain in progress: devices leave when their calls end, or when the deadline requires it",
		"idle_devices", len(d.idle), "devices_in_calls", len(d.busy))
}
