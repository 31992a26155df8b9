package call

import (
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
)

// silentAfter is how long the other side's home may take to answer before its device is shown as not connected.
const silentAfter = 5 * time.Second

// peer is what a home knows about one leg of the other side.
type peer struct {
	device  invitation.Device // "": any device of the user
	node    facts.Member      // where its home is; zero: unknown
	legID   uint32            // 0: its home has not been heard yet
	version Version

	answered bool
	end      *invitation.CallEnd // nil: the leg goes on
	done     bool                // its device no longer has to learn of this side's end
	emitted  bool                // see Sync.Emitted

	// The other side can be missing in three ways. Each field is the time when that began, or 0 if it does not apply.
	awayAt     Time // its home has said that the device is not connected
	nodeLostAt Time // its node has left the members
	askedAt    Time // a question to its home is unanswered

	heardAt Time
	sentAt  Time // when the last question was sent
	tries   int32
	acked   bool // its home has the current version of this leg
	sendNow bool
	shown   shown // what the device knows
}

// shown is how a leg of the other side appears in the device's view.
type shown uint8

const (
	notShown shown = iota
	shownConnected
	shownAway
)

// newPeer returns the entry for a leg that has not been found yet.
func newPeer(now Time, device invitation.Device) peer {
	return peer{device: device, askedAt: now, sendNow: true}
}

func (p *peer) heard() bool { return p.legID != 0 }

// missingSince returns the time since which the device is not known to be connected, or 0 if it is connected.
func (p *peer) missingSince(now Time) Time {
	since := invitation.Earliest(p.awayAt, p.nodeLostAt)
	if p.askedAt != 0 && now >= p.askedAt.Add(silentAfter) {
		since = invitation.Earliest(since, p.askedAt)
	}
	return since
}

// toShow returns how the leg appears in a view. expected is set if the device already knows the leg from an earlier
// home.
func (p *peer) toShow(now Time, expected bool) shown {
	missing := p.missingSince(now) != 0
	switch {
	case p.end != nil && !expected, !p.heard() && !(expected && missing):
		return notShown
	case missing || p.end != nil:
		return shownAway
	}
	return shownConnected
}

// membersChanged notes that the node of the other side's home is lost, or is back.
func (p *peer) membersChanged(s *Step) {
	switch member := s.View.Members.Has(p.node); {
	case !p.heard():
	case !member && p.nodeLostAt == 0:
		p.nodeLostAt = s.Now
	case member && p.nodeLostAt != 0:
		p.sendNow = true
	}
}

// merge copies the state from a Sync into p. The Sync must not be older than p's state.
func (p *peer) merge(now Time, from facts.Member, in *Sync) {
	p.node, p.legID, p.version = from, in.LegID, in.Version
	p.awayAt, p.nodeLostAt, p.askedAt, p.heardAt, p.tries = 0, 0, 0, now, 0
	if in.Away {
		p.awayAt = max(now.Add(-in.AwayFor), 1)
	}
	p.answered, p.done, p.emitted = p.answered || in.Answered, p.done || in.Done, p.emitted || in.Emitted
	if p.end == nil {
		p.end = in.End
	}
}
