package side_test

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/side"
	"github.com/ringfleet/ringfleet/invitation"
)

func TestDeviceWithMediaHurriesBeforeTheGraceEnds(t *testing.T) {
	d, s := side.New(1), &side.Step{Now: 1}
	d.Welcome(s, time.Minute, invitation.MaxAbsence, 0, false)
	l := d.NewLeg(1, invitation.Caller, "bob")
	l.Open(s, invitation.NewID("alice", "phone", "key"))
	l.Accepted(s, "phone", true)
	l.ReportMedia(s, true)
	d.Disconnected(s)
	for away, want := range map[time.Duration]time.Duration{58 * time.Second: 2 * time.Second, time.Minute: time.Minute} {
		if got := d.GraceLeft(s.Now.Add(away)); got != want {
			t.Errorf("after %v the grace left is %v, want %v", away, got, want)
		}
	}
}
