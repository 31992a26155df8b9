package call_test

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

const noMediaTimeout = 10 * time.Minute

func (d *device) reportMedia(m protocol.Media, until time.Duration) {
	d.leg.Media, d.leg.MediaUntil = m, until
	d.report()
}

// withMedia returns a resting call whose media has connected at 2 min, and has lasted for one more minute.
func (c *cluster) withMedia() (alice, bob *device) {
	c.config.NoMediaTimeout = noMediaTimeout
	alice, bob = c.resting()
	alice.reportMedia(protocol.MediaConnected, 0)
	bob.reportMedia(protocol.MediaConnected, 0)
	c.wait(time.Minute)
	return alice, bob
}

func TestAnInventedStopDoesNotShortenTheWait(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.withMedia()
	alice.reportMedia(protocol.MediaStopped, time.Millisecond)
	bob.reportMedia(protocol.MediaStopped, 3*time.Minute)
	c.wait(noMediaTimeout - moment)
	alice.wantNoEnd()
	c.wait(moment)
	alice.acknowledge()
	bob.acknowledge()
	c.wantEvent(protocol.CallEnd{Reason: hungUp, Talk: 13 * time.Minute, NoMedia: true})
	if e := c.events[0]; *e.CallerMediaTime != time.Millisecond || *e.CalleeMediaTime != time.Minute || e.Estimated {
		t.Errorf("the times with media are %v and %v in %+v", e.CallerMediaTime, e.CalleeMediaTime, e)
	}
	c.wantNoState()
}

func TestOneMemberKeepsACallWithoutMediaAlive(t *testing.T) {
	for name, change := range map[string]func(*cluster, *device){
		"has media":       func(_ *cluster, bob *device) { bob.leg.Media = protocol.MediaConnected },
		"holds":           func(_ *cluster, bob *device) { bob.leg.Hold = true },
		"reports nothing": func(_ *cluster, bob *device) { bob.leg.Media = protocol.MediaUnreported },
		"is on an older node": func(c *cluster, _ *device) {
			c.lose = func(e *call.Envelope) bool {
				if e.Sync != nil { // the previous release neither writes nor reads this field
					e.Sync.Own.ReportsStop = false
				}
				return false
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			alice, bob := c.withMedia()
			bob.leg.Media, bob.leg.MediaUntil = protocol.MediaStopped, 3*time.Minute
			change(c, bob)
			bob.report()
			alice.reportMedia(protocol.MediaStopped, 3*time.Minute)
			c.wait(3 * noMediaTimeout)
			alice.wantNoEnd()
			bob.wantNoEnd()
		})
	}
}

func TestADeviceCannotClaimTheEndForLackOfMedia(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.withMedia()
	alice.leg.End = &protocol.CallEnd{Reason: hungUp, NoMedia: true}
	alice.report()
	if end := bob.view().End; end == nil || end.NoMedia || end.Reason != invitation.CallLost {
		t.Errorf("bob has the end %+v", end)
	}
}

func TestTheNoMediaTimeoutCostsAnUndisturbedCallNothing(t *testing.T) {
	cost := func(timeout time.Duration, media protocol.Media) (envelopes, frames int, deadline call.Time) {
		c := newCluster(t)
		c.config.NoMediaTimeout = timeout
		alice, bob := c.resting()
		alice.reportMedia(media, 0)
		bob.reportMedia(media, 0)
		c.wait(time.Minute)
		c.envelopes, alice.got = nil, nil
		c.wait(time.Hour)
		return len(c.envelopes), len(alice.got), alice.node.Home(alice.Device).Calls.Deadline()
	}
	envelopes, frames, deadline := cost(time.Second, protocol.MediaConnected)
	wantEnvelopes, wantFrames, wantDeadline := cost(0, protocol.MediaConnecting)
	if envelopes != wantEnvelopes || frames != wantFrames || deadline != wantDeadline {
		t.Errorf("got %d envelopes, %d frames and the deadline %v, want %d, %d and %v",
			envelopes, frames, deadline, wantEnvelopes, wantFrames, wantDeadline)
	}
}

func TestMediaReportsCannotFloodTheOtherDevice(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.withMedia()
	alice.got = nil
	for range 1000 {
		bob.reportMedia(protocol.MediaStopped, time.Hour)
		bob.reportMedia(protocol.MediaConnected, 0)
		c.wait(time.Millisecond)
	}
	if c.wait(10 * time.Second); len(alice.got) > 3 {
		t.Errorf("alice got %d views", len(alice.got))
	}
	alice.hangUp()
	bob.acknowledge()
	if e := c.events[0]; *e.CalleeMediaTime > 71*time.Second {
		t.Errorf("bob has had media for %v, although it has connected only 71 s ago", e.CalleeMediaTime)
	}
}
