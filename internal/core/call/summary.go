package call

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/standing"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// Summary is a call in progress, for the API.
type Summary struct {
	ID            invitation.ID
	CallID        invitation.ID   // the id that is the same for all members
	Side          invitation.Side // the device's side
	Peer          facts.Device    // its name is "" if it is not known
	Talk          time.Duration
	MaxTalk       time.Duration // 0: no limit
	Tag           string
	Dialed        invitation.ID // see [protocol.Direction]
	Connected     bool          // the device is connected
	PeerConnected bool
	Unsupported   bool // the other side uses invitations only
	Dormant       bool // the call may have ended elsewhere, so lists leave it out; see pause.go
	Starting      bool // the call is from [Home.Starting], and can only be ended
	ReportDue     bool // the call is worth a short wait, because a device is about to report the answer

	Hold, PeerHold       bool
	Media, PeerMedia     protocol.Media
	Inputs, PeerInputs   invitation.Inputs
	Quality, PeerQuality *invitation.Quality
	Ongoing              *invitation.OngoingCall // nil: no new leg can take over the call

	Room string // the name of the call's room on a media server; "": no other home has confirmed the seat
	// Roster is set for a group call. Then Peer has only the other user of the device's invitation, and the other fields
	// about that user are not set.
	Roster *invitation.Roster
}

// Calls returns the calls that were answered and have not ended, by id.
func (h *Home) Calls(s *Step) []Summary {
	h.Update(s)
	var calls []Summary
	for _, l := range h.legs {
		if !l.takesOrders(s) {
			continue
		}
		l.noteSignOfLife(s, h.session.Conn)
		c := Summary{
			ID: l.id, Side: l.side, Talk: l.own.clock(s.Now), MaxTalk: l.limit.MaxTalk, Connected: !l.deviceAbsent(),
			Hold: l.own.Hold, Media: l.own.Media, Inputs: l.own.Inputs, Quality: l.own.Quality, Dormant: l.dormant(s.Now),
			CallID: l.callID(), Tag: l.tag(), Dialed: l.dialed(),
		}
		// A device whose login was ended while it was away brings back a call that only its ticket knows.
		onlyTicket := l.stage == vacant && !l.anyPeer((*peer).heard) && !l.may(standing.ListVacant)
		if onlyTicket && s.reached(l.link.openedAt.Add(settleTime)) {
			c.Dormant = true
		}
		if l.group != nil {
			c.Peer.User, c.Roster = l.link.peer, l.roster(s.Now)
			c.ReportDue = l.firstGuest(s.Now) != nil && c.Talk < StartTime
		} else {
			p := l.partner()
			c.Peer = p.address().Device
			c.PeerConnected, c.Unsupported = p.shown == shownConnected, p.shown == shownUnsupported
			c.PeerHold, c.PeerMedia = p.Hold, p.Media
			c.PeerInputs, c.PeerQuality = p.Inputs, p.Quality
		}
		if l.agreed() {
			c.Room = l.charter().Room()
		}
		if l.open(s) {
			c.Ongoing = l.ongoing(s.Now)
		}
		calls = append(calls, c)
	}
	return calls
}
