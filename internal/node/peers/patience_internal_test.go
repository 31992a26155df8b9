package peers

import (
	"context"
	"log/slog"
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/actors/engine"
	"github.com/ringfleet/ringfleet/actors/homes"
	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/cluster/membership"
	"github.com/ringfleet/ringfleet/internal/core/facts"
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

	of   map[string]link.Contact
	gone map[string]link.Contact // an attempt to connect has found these members gone
}

func (lastContacts) Connected(string) bool { return true }

func (lastContacts) Start(link.Receive) error { return nil }

// SetPeers deletes the contacts of removed members, like [link.Stream.SetPeers].
func (l lastContacts) SetPeers(peers []cluster.Member) {
	remaining := cluster.NewView(0, peers...)
	maps.DeleteFunc(l.gone, func(name string, _ link.Contact) bool {
		_, ok := remaining.Member(name)
		return !ok
	})
}

func (l lastContacts) Contact(m cluster.Member) (link.Contact, bool) {
	if c, ok := l.gone[m.Name]; ok {
		return c, false
	}
	c, ok := l.of[m.Name]
	return c, ok
}

// peersOfA returns the peers of node a. Each letter of `expected` is a node of the quorum. The members are a and the
// nodes in l.of.
func peersOfA(t *testing.T, expected string, l lastContacts) *Peers {
	system := engine.New(engine.Options{})
	t.Cleanup(func() {
		if err := system.Stop(context.Background()); err != nil {
			t.Error(err)
		}
	})
	self := facts.NewMember("a", 1)
	p := New(Config{
		Self: self, Homes: homes.New(homes.Options{Self: self, System: system}), Cluster: &Cluster{Link: l},
		Logger: slog.New(slog.DiscardHandler), Receive: func(cluster.Envelope) error { return nil },
		Changed: func([]string) {}, Lost: func(string) {}, CutOff: func(bool) {},
	})
	t.Cleanup(p.config.Homes.Close)
	if err := p.Start(); err != nil {
		t.Fatal(err)
	}
	p.quorum.names = map[string]bool{}
	for name := range strings.SplitSeq(expected, "") {
		p.quorum.names[name] = true
	}
	members := []cluster.Member{{Name: "a"}}
	for name := range l.of {
		members = append(members, cluster.Member{Name: name})
	}
	p.last = cluster.NewView(1, members...)
	p.joined.Store(true)
	time.Sleep(time.Second) // a loss at the time 0 would count as no loss
	return p
}

// lose applies a change of the view in which the named member is removed.
func lose(p *Peers, name string) {
	without := p.last
	p.last = cluster.NewView(0, append([]cluster.Member{{Name: name}}, without.Members...)...)
	p.setView(without)
}

// In each case the gossip of node a has found b dead.
func TestANodeWaitsForALateMemberUnlessItIsIsolated(t *testing.T) {
	type of = map[string]link.Contact
	answers := link.Contact{Connected: true}
	slow := link.Contact{Connected: true, Silence: 4 * time.Second}
	late := link.Contact{Connected: true, Silence: 9500 * time.Millisecond, Patience: 10 * time.Second}
	tooLate := link.Contact{Connected: true, Silence: 10 * time.Second, Patience: 20 * time.Second}
	for name, c := range map[string]struct {
		expected            string
		contacts            of
		lostAgo, timerDelay time.Duration
		want                bool
	}{
		"b alone is late":          {"abc", of{"b": late, "c": answers}, 0, 0, true},
		"b has used its time":      {"abc", of{"b": tooLate, "c": answers}, 0, 0, false},
		"all others are late":      {"abc", of{"b": late, "c": late}, 0, 0, true},
		"c fell silent with b":     {"abc", of{"b": late}, 9 * time.Second, 0, false},
		"c was lost before":        {"abc", of{"b": late}, 20 * time.Second, 0, true},
		"only a new node answers":  {"abc", of{"b": late, "x": answers}, 9 * time.Second, 0, false},
		"half still answer":        {"abcd", of{"b": late, "c": answers}, 9 * time.Second, 0, true},
		"c is slow":                {"abcd", of{"b": late, "c": slow}, 9 * time.Second, 0, false},
		"c is slow, and a is late": {"abcd", of{"b": late, "c": slow}, 9 * time.Second, 100 * time.Millisecond, true},
		"two of five answer":       {"abcde", of{"b": late, "c": answers, "d": late}, 9 * time.Second, 0, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := lastContacts{of: c.contacts, gone: of{"lost": {Silence: 5 * time.Second}}}
			p := peersOfA(t, c.expected, l)
			if c.lostAgo > 0 {
				lose(p, "lost")
				time.Sleep(c.lostAgo)
			}
			p.lateness.add(c.timerDelay)
			p.lateness.add(c.timerDelay)
			p.hearsMinority.Store(c.want) // an earlier check must not matter
			p.checkLinks(l)
			if got := p.spare(cluster.Member{Name: "b"}); got != c.want {
				t.Errorf("%s: b is spared: %t, want %t", name, got, c.want)
			}
		})
	}
}

// A node whose peer drains or is killed still has its network, so it has no reason to give up a late member.
func TestOnlyASilentLossIsASignOfIsolation(t *testing.T) {
	late := link.Contact{Connected: true, Silence: 4 * time.Second, Patience: 20 * time.Second}
	for name, c := range map[string]struct {
		silence, patience, timerDelay time.Duration
		want                          bool
	}{
		"c has answered until its end":   {time.Second, 0, 0, true},
		"c has been silent":              {3 * time.Second, 0, 0, false},
		"c was killed while it was late": {5 * time.Second, 10 * time.Second, 0, true},
		"c was late, and used its time":  {10 * time.Second, 20 * time.Second, 0, false},
		"c was killed while a was late":  {3 * time.Second, 0, 70 * time.Millisecond, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := lastContacts{
				of:   map[string]link.Contact{"b": late},
				gone: map[string]link.Contact{"c": {Silence: c.silence, Patience: c.patience}},
			}
			p := peersOfA(t, "abc", l)
			p.lateness.add(c.timerDelay)
			p.lateness.add(c.timerDelay)
			lose(p, "c")
			p.checkLinks(l)
			if got := p.spare(cluster.Member{Name: "b"}); got != c.want {
				t.Errorf("%s: b is spared: %t, want %t", name, got, c.want)
			}
		})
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

func TestALateMemberStaysWhileItSends(t *testing.T) {
	for _, c := range []struct {
		silence, sentFor time.Duration
		stays            bool
	}{
		{10 * time.Second, time.Second, false}, // it has died between two pongs
		{15 * time.Second, 6 * time.Second, true},
		{16 * time.Second, 6 * time.Second, false},
		{23 * time.Second, 23 * time.Second, false}, // it does not read
	} {
		contact := link.Contact{Connected: true, Patience: maxPatience, Silence: c.silence, SentFor: c.sentFor}
		if got := mayBeAlive(contact, patienceFor(contact)); got != c.stays {
			t.Errorf("%+v: the member stays: %v", contact, got)
		}
	}
}
