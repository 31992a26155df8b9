package call

import (
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/facts"
)

// Summary is a call in progress, for the API.
type Summary struct {
	ID            invitation.ID
	Side          invitation.Side // the device's side
	Peer          facts.Device    // its name is "" if it is not known
	Talk          time.Duration
	MaxTalk       time.Duration // 0: no limit
	Connected     bool          // the device is connected
	PeerConnected bool
	Unsupported   bool // the other side uses invitations only

	Hold, PeerHold   bool
	Media, PeerMedia invitation.Media
	Ongoing          *invitation.OngoingCall // nil: no new leg can take over the call
}

// Calls returns the calls that were answered and have not ended, by id.
func (h *Home) Calls(s *Step) []Summary {
	var calls []Summary
	for _, l := range h.legs {
		if !l.stage.seated() {
			continue
		}
		l.noteSignOfLife(s, h.session.Conn)
		p := l.partner()
		c := Summary{
			ID: l.id, Side: l.side, Peer: p.address().Device, Talk: l.own.clock(s.Now), MaxTalk: l.limit.MaxTalk,
			Connected: l.link.awayAt == 0, PeerConnected: p.shown >= shownConnected, Unsupported: p.shown == shownUnsupported,
			Hold: l.own.Hold, PeerHold: p.Hold, Media: l.own.Media, PeerMedia: p.Media,
		}
		if l.open(s) {
			c.Ongoing = l.ongoing(s.Now)
		}
		calls = append(calls, c)
	}
	return calls
}
