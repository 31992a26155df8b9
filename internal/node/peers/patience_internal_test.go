package peers

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/cluster/membership"
	"github.com/ringfleet/ringfleet/invitation/facts"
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

// lastContacts is a link whose connections stay open, with a fixed contact for each member.
type lastContacts struct {
	*link.Memory

	of map[string]link.Contact
}

func (lastContacts) Connected(string) bool { return true }

func (l lastContacts) Contact(m cluster.Member) (link.Contact, bool) {
	c, ok := l.of[m.Name]
	return c, ok
}

// Node a is healthy, and the gossip has found b dead. The members that a case does not list have been removed.
func TestANodeWaitsForALateMemberUnlessItIsIsolated(t *testing.T) {
	answers := link.Contact{Connected: true}
	late := link.Contact{Connected: true, Silence: 12 * time.Second, Patience: 10 * time.Second}
	tooLate := link.Contact{Connected: true, Silence: 13 * time.Second, Patience: 10 * time.Second}
	for name, c := range map[string]struct {
		cluster  string
		contacts map[string]link.Contact
		want     bool
	}{
		"b alone is late":        {"abc", map[string]link.Contact{"b": late, "c": answers}, true},
		"b has used its time":    {"abc", map[string]link.Contact{"b": tooLate, "c": answers}, false},
		"all others are late":    {"abc", map[string]link.Contact{"b": late, "c": late}, true},
		"the only other is lost": {"abc", map[string]link.Contact{"b": late}, false},
		"half still answer":      {"abcd", map[string]link.Contact{"b": late, "c": answers}, true},
		"fewer than half answer": {"abcde", map[string]link.Contact{"b": late, "c": answers, "d": late}, false},
	} {
		l := lastContacts{of: c.contacts}
		p := &Peers{link: l, config: Config{Self: facts.NewMember("a", 1)}, quorum: quorum{map[string]bool{}}}
		var members []cluster.Member
		for _, node := range strings.Split(c.cluster, "") {
			p.quorum.names[node] = true
			if _, ok := c.contacts[node]; ok || node == "a" {
				members = append(members, cluster.Member{Name: node})
			}
		}
		p.last = cluster.NewView(1, members...)
		p.joined.Store(true)
		p.checkLinks(l)
		if got := p.spare(cluster.Member{Name: "b"}); got != c.want {
			t.Errorf("%s: b is spared: %t, want %t", name, got, c.want)
		}
	}
}

func TestTheLinkLearnsHowLateTheNodeIs(t *testing.T) {
	p := &Peers{cluster: &Cluster{}}
	config := p.streamConfig()
	p.lateness.add(300 * time.Millisecond)
	p.lateness.add(300 * time.Millisecond)
	if got := config.Patience(); got != 10*time.Second {
		t.Errorf("the link has a patience of %v, want 10 s", got)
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

// fallingSilent is a link whose connections stay open, and whose last pong arrives at a given time.
type fallingSilent struct {
	*link.Memory

	lastPong time.Time
}

func (fallingSilent) Connected(string) bool { return true }

func (l fallingSilent) Contact(cluster.Member) (link.Contact, bool) {
	return link.Contact{Connected: true, Silence: max(time.Since(l.lastPong), 0)}, true
}

// Timers are never late on a fake clock, so the test reports their delays itself.
func TestALateNodeKeepsASilentMemberUpToTheMaximum(t *testing.T) {
	for _, c := range []struct{ timerDelay, stays, gone time.Duration }{
		{0, time.Second, 6 * time.Second},
		{300 * time.Millisecond, 12 * time.Second, 13 * time.Second},
		{time.Minute, 22 * time.Second, 23 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			const addressA, addressB = "10.0.0.1:7946", "10.0.0.2:7946"
			unplugAt := time.Now().Add(10 * time.Second)
			p := &Peers{link: fallingSilent{lastPong: unplugAt}}
			p.lateness.add(c.timerDelay)
			p.lateness.add(c.timerDelay)
			network := membership.NewNetwork()
			start := func(config membership.Config) *membership.Membership {
				config.Network, config.Lifecycle = network, cluster.Serving
				m, err := membership.Start(config)
				if err != nil {
					t.Fatal(err)
				}
				return m
			}
			defer time.Sleep(time.Minute) // until the last probes have timed out
			a := start(membership.Config{Name: "a", Bind: addressA, Spare: p.spare})
			defer a.Stop()
			b := start(membership.Config{Name: "b", Bind: addressB, Seeds: []string{addressA}})
			defer b.Stop()
			time.Sleep(time.Until(unplugAt))
			network.Cut(addressA, addressB)
			network.Cut(addressB, addressA)
			expect := func(after time.Duration, want bool) {
				time.Sleep(time.Until(unplugAt.Add(after)))
				if _, got := a.View().Member("b"); got != want {
					t.Errorf("timers %v late, after %v: b is a member: %v, want %v", c.timerDelay, after, got, want)
				}
			}
			expect(c.stays, true)
			expect(c.gone, false)
		})
	}
}
