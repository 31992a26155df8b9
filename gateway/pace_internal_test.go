package gateway

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

func TestPace(t *testing.T) {
	var p pace
	now := invitation.Time(time.Hour)
	for _, step := range []struct {
		name          string
		wakes, events int
		every         time.Duration
		want          bool
	}{
		{"1,000 events a second", 300, 1, time.Millisecond, false},
		{"3,000 a second", 300, 3, time.Millisecond, true},
		{"none any more", 300, 0, time.Millisecond, false},
		{"a burst each second", 3, 1_000, time.Second, false},
	} {
		paced := false
		for range step.wakes {
			now = now.Add(step.every)
			paced = p.add(now, step.events)
		}
		if paced != step.want {
			t.Errorf("%s: paced is %v", step.name, paced)
		}
	}
}
