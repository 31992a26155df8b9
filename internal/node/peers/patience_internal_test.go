package peers

import (
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/cluster/link"
)

func TestPatience(t *testing.T) {
	const ms = time.Millisecond
	onTime := make([]time.Duration, lateSamples)
	for name, c := range map[string]struct {
		delays []time.Duration
		want   time.Duration
	}{
		"a healthy machine": {[]time.Duration{ms, 50 * ms, 20 * ms, 50 * ms}, 0},
		"one long pause":    {[]time.Duration{ms, time.Minute, ms}, 0},
		"a CPU limit":       {[]time.Duration{350 * ms, ms, 300 * ms}, 10 * time.Second},
		"the maximum":       {[]time.Duration{5 * time.Second, 3 * time.Second}, 20 * time.Second},
		"after a shortage":  {append([]time.Duration{time.Second, time.Second}, onTime...), 0},
	} {
		var l lateness
		for _, delay := range c.delays {
			l.add(delay)
		}
		if got := l.patience(); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestWhoMayBeAlive(t *testing.T) {
	for _, c := range []struct {
		connected         bool
		silence, patience time.Duration
		want              bool
	}{
		{true, 2 * time.Second, 0, true},
		{true, 3 * time.Second, 0, false},
		{false, time.Millisecond, 0, false},
		{true, 12 * time.Second, 10 * time.Second, true},
		{true, 13 * time.Second, 10 * time.Second, false},
		{false, 9 * time.Second, 10 * time.Second, true},
	} {
		if mayBeAlive(link.Contact{Connected: c.connected, Silence: c.silence}, c.patience) != c.want {
			t.Errorf("%+v: got the opposite", c)
		}
	}
}

func TestALateNodeWaitsLongerForItsLinks(t *testing.T) {
	other := cluster.Member{Name: "b"}
	view := cluster.NewView(1, cluster.Member{Name: "a"}, other)
	for patience, want := range map[time.Duration]int{0: 7, 10 * time.Second: 17} {
		var u unlinked
		checks := 0
		for ; !u.has(other); checks++ {
			u = u.check("a", view, func(string) bool { return false }, patience)
		}
		if checks != want {
			t.Errorf("with a patience of %v the member is missing after %d checks, want %d", patience, checks, want)
		}
		if !u.check("a", view, func(string) bool { return false }, maxPatience).has(other) {
			t.Error("more patience has brought a missing member back")
		}
	}
}
