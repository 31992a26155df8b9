package pushes

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
)

// A target is a registration to which an [invitationActor] may send pushes.
type target struct {
	row push.Registration // from the latest lookup
	app *app
	// alert is set for a VoIP registration, and is the alert registration of the same iPhone. The alert registration rings
	// only if the VoIP push fails. It also receives the close push for a missed call, because a close must not be a VoIP
	// push.
	alert *target

	kind     push.Kind    // the kind of the push that is due or running, or was sent last
	due      time.Time    // when to try the push; zero if no push is waiting
	canceled *atomic.Bool // cancels the attempt that is queued or running; nil if there is none
	retry    bool         // the waiting push is a retry
	attempts int          // the number of requests for this kind
	rung     bool         // a ring may have reached the device
	// inherited is set if the previous node has not completed the ring. This node sends the ring when it has found, too,
	// that the callee must be woken.
	inherited bool
	standby   bool // the target rings only if no device that registered later can be pushed
	failed    bool // the ring has failed, and is not retried
}

// pending reports whether a push is waiting or in progress.
func (t *target) pending() bool { return t.canceled != nil || t.inherited || !t.due.IsZero() }

// mayRing reports whether a push has woken the device, or may still wake it.
func (t *target) mayRing() bool { return t.pending() || t.rung && !t.failed }

func (t *target) isDue(now time.Time) bool { return !t.due.IsZero() && !t.due.After(now) }

// choose returns the targets among a callee's registrations, which are sorted with the newest first. It marks the
// targets that must ring as due. skip is called for each registration that is left out or on standby.
func (p *Pushes) choose(
	rows []push.Registration, seen []invitation.Device, now time.Time, skip func(push.Registration, reason),
) []*target {
	var targets []*target
	var newest invitation.Device
	for _, row := range rows {
		a := p.apps[row.App]
		shows, rejected := slices.Contains(seen, row.Device), now.Before(row.SkipUntil)
		if a != nil && newest == "" && (shows || !rejected) {
			newest = row.Device
		}
		switch {
		case a == nil:
			skip(row, unknownApp)
		case shows:
			skip(row, acknowledged)
		case rejected:
			skip(row, skipped)
		case !p.config.AllDevices && row.Device != newest:
			skip(row, otherDevice)
			targets = append(targets, &target{row: row, app: a, kind: push.Ring, standby: true})
		default:
			targets = append(targets, &target{row: row, app: a, kind: push.Ring, due: now})
		}
	}
	pairAlerts(targets)
	return targets
}

// fallBack is called when a target's push is given up. After a ring, it tries the alert of the same iPhone, or else the
// next device on standby. It wakes no second device while one may ring, because one login would end the other.
func (inv *invitationActor) fallBack(from *target, now time.Time) {
	if inv.end != nil {
		return
	}
	if t := from.alert; t != nil && t.canceled == nil && t.attempts == 0 {
		t.due = now
	}
	first := slices.IndexFunc(inv.targets, func(t *target) bool { return t.standby })
	if first < 0 || len(inv.seen) > 0 || slices.ContainsFunc(inv.targets, (*target).mayRing) {
		return
	}
	for _, t := range inv.targets {
		if t.standby && t.row.Device == inv.targets[first].row.Device {
			t.standby, t.due, t.retry = false, now, true // a retry first checks whether the invitation has moved
		}
	}
	pairAlerts(inv.targets)
}

// pairAlerts sets the alert of each VoIP target, and keeps that alert from ringing.
func pairAlerts(targets []*target) {
	for _, voip := range targets {
		for _, alert := range targets {
			if voip.app.kind == push.ProviderAPNsVoIP && alert.app.kind == push.ProviderAPNsAlert &&
				voip.row.Device == alert.row.Device {
				voip.alert, alert.due = alert, time.Time{}
			}
		}
	}
}
