package peers

import (
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
)

const (
	// goneTime is how long a node remembers a member that has left. It is the period of the recent statistics, which
	// lack that member's counts.
	goneTime = 10 * time.Minute
	// maxGone bounds the remembered members. The oldest entry is dropped first.
	maxGone = 256
)

// Gone is a process of a member that has left the cluster. A new process may have joined under the same name.
type Gone struct {
	Name    string
	Ago     time.Duration
	Stopped bool // it had announced a drain or a shutdown; otherwise it was lost
}

// departure is a member as it was last seen, and the time when it left.
type departure struct {
	member cluster.Member
	at     mono.Time
}

// recordDepartures keeps the latest departure of each name. The caller holds p.mu.
func (p *Peers) recordDepartures(before, after cluster.View) {
	lost := lostMembers(before, after)
	p.departures = slices.DeleteFunc(p.departures, func(d departure) bool {
		member, listed := after.Member(d.member.Name)
		cameBack := listed && member.Boot == d.member.Boot // it was only cut off
		return cameBack || slices.Contains(lost, d.member.Name)
	})
	for _, name := range lost {
		if name != p.config.Self.Name() {
			member, _ := before.Member(name)
			p.departures = append(p.departures, departure{member: member, at: p.config.Homes.Now()})
		}
	}
	p.departures = slices.Delete(p.departures, 0, max(len(p.departures)-maxGone, 0))
}

// Gone returns the members that have left in the last ten minutes, the oldest first.
func (p *Peers) Gone() (gone []Gone) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, d := range p.departures {
		if ago := p.config.Homes.Now().Sub(d.at); ago < goneTime {
			gone = append(gone, Gone{Name: d.member.Name, Ago: ago, Stopped: d.member.Lifecycle == cluster.Draining})
		}
	}
	return gone
}

// Uptime returns how long this node has run.
func (p *Peers) Uptime() time.Duration { return p.config.Homes.Now().Sub(p.began) }
