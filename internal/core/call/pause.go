package call

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// While a node is paused, its devices move to other nodes and end their calls there. The node that wakes up sees only
// closed connections and later logins, and would conclude that the calls were lost. So it doubts each leg until the
// device shows that it is still here. The home of a doubted leg behaves like a home that was lost with its node: it
// leaves the event to the other side, unless somebody has hung up or logged out here.
//
// Most calls outlast a short pause, so a doubted leg keeps working until its device is found absent (probe.go), and
// after that while a home without doubts confirms the call. Otherwise the leg is dormant. It makes nobody busy, is in no
// list, cannot be joined and tells the directory nothing.

// wakeTime is how long a node may take after a pause to notice which connections were closed meanwhile.
const wakeTime = time.Second

// followPause doubts all legs if the process was paused since the last input. It reports whether it did.
func (h *Home) followPause(s *Step) bool {
	paused := s.PausedAt > h.pausedAt && len(h.view.Members) > 1 // the devices of a single node cannot move
	h.pausedAt = max(h.pausedAt, s.PausedAt)
	if paused {
		h.wokeAt = s.Now
		h.probe = probe{nextAt: s.Now.Add(wakeTime), silent: h.probe.silent}
		for _, l := range h.legs {
			l.doubt(s.PausedAt)
		}
	}
	return paused
}

// doubt notes that the call may have ended elsewhere since the given time.
func (l *leg) doubt(since Time) {
	l.link.doubtedSince = mono.Earliest(l.link.doubtedSince, since)
	l.forgetConfirmations()
	if l.deviceAbsent() { // a Sync that has waited during the pause cannot acknowledge a new version
		l.changed()
	}
}

// deviceAbsent reports whether the device is disconnected, or does not answer after a pause.
func (l *leg) deviceAbsent() bool { return l.link.awayAt != 0 || l.home.probe.silent }

func (l *leg) forgetConfirmations() {
	for i := range l.peers {
		l.peers[i].confirmsCall = false
	}
}

// dormant reports whether nothing shows that the call of a doubted leg still exists.
func (l *leg) dormant(now Time) bool {
	if l.link.doubtedSince == 0 || !l.deviceAbsent() {
		return false
	}
	if l.stage.over() {
		return l.guessed()
	}
	return !l.anyPeer(func(p *peer) bool { return p.confirmsCall && p.connected(now) })
}

// takesOrders reports whether the back end may change the leg's call. A dormant call may still have media without any
// signaling, and then the back end must be able to limit or stop it.
func (l *leg) takesOrders(s *Step) bool {
	if !l.stage.seated() {
		return false
	}
	mayHaveMedia := l.own.Media == protocol.MediaConnected || s.Room != nil
	return mayHaveMedia || !l.dormant(s.Now)
}

// mayPublish reports whether the leg may send listings and claims. They outlive the leg, so they wait for wakeTime.
func (l *leg) mayPublish(now Time) bool { return now >= l.awakeAt() && !l.dormant(now) }

// awakeAt returns when wakeTime is over for a doubted leg that has a seat; 0: this is no such leg.
func (l *leg) awakeAt() Time {
	if l.link.doubtedSince == 0 || !l.stage.seated() {
		return 0
	}
	return after(l.home.wokeAt, wakeTime)
}

// updateDoubt doubts the leg while the node is cut off, because such a node sends its devices to other nodes. It trusts
// the leg again if its device has stayed connected.
func (l *leg) updateDoubt(s *Step) {
	switch {
	case s.View.CutOff:
		if l.link.doubtedSince == 0 {
			l.doubt(s.Now)
		}
	case l.link.doubtedSince != 0 && l.deviceStayed():
		l.link.doubtedSince = 0
		if l.anyPeer(func(p *peer) bool { return p.seatKept() && !p.connected(s.Now) }) {
			l.changed() // that leg may be dormant until this home confirms the call
		}
	}
}

// deviceStayed reports whether the device is logged in here, and has answered the pings after the last pause.
func (l *leg) deviceStayed() bool {
	return l.link.awayAt == 0 && !l.home.session.LoggedOut && !l.home.probe.running()
}

// guessed reports whether the leg's end is a conclusion that another node may know to be wrong.
func (l *leg) guessed() bool {
	onPurpose := l.finale.end.Reason == invitation.CallHungUp && !byLimit(l.finale.end)
	return l.link.doubtedSince != 0 && !onPurpose
}
