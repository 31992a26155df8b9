package client

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/side"
)

// MediaState is the state of the media from the other side, according to [Call.ReportMedia].
type MediaState uint8

// The states of the media.
const (
	MediaUnreported = MediaState(side.MediaUnreported)
	MediaConnecting = MediaState(side.MediaConnecting)
	// MediaFailed means that the media has not connected within 15 s after the answer. It still may.
	MediaFailed    = MediaState(side.MediaFailed)
	MediaConnected = MediaState(side.MediaConnected)
	// MediaStopped means that the media was connected, and is not now.
	MediaStopped = MediaState(side.MediaStopped)
)

// String returns the name of the state.
func (s MediaState) String() string {
	return [...]string{"unreported", "connecting", "failed", "connected", "stopped"}[s]
}

// ReportMedia says whether the media from the other side is connected, which it also is during mute and hold. Report
// false when you begin to connect, and then each change. While the apps of both sides report true, the call outlasts
// the loss of all nodes for 30 minutes.
func (call *Call) ReportMedia(connected bool) {
	call.changeLegs(func(l *side.Leg, s *side.Step) { l.ReportMedia(s, connected) })
}

// Media returns the state of the media.
func (call *Call) Media() MediaState {
	return read(call, func() MediaState { return MediaState(call.main.leg.Media()) })
}

// Hold tells the other side whether the user has put the call on hold. The application pauses its media itself. The user
// stays busy, and the time counts as talk.
func (call *Call) Hold(hold bool) {
	call.changeLegs(func(l *side.Leg, s *side.Step) { l.SetHold(s, hold) })
}

// Held reports whether this side and the other one have put the call on hold.
func (call *Call) Held() (own, peer bool) {
	call.c.mu.Lock()
	defer call.c.mu.Unlock()
	return call.main.leg.Hold()
}

// EndsAt returns when the call reaches the time limit that the back end has set. It is zero if there is none, and before
// the answer.
func (call *Call) EndsAt() time.Time {
	return read(call, func() time.Time {
		if at := call.main.leg.EndsAt(); at != 0 {
			return time.Now().Add(at.Sub(call.phone().now()))
		}
		return time.Time{}
	})
}

// OnChange sets the function that is called after [Call.Media], [Call.Held], [Call.Inputs], [Call.Quality],
// [Call.EndsAt], [Call.Joinable], [Call.PeerJoins], [Call.CanAdd] or [Call.Room] has changed. It is called like the
// other callbacks, and once for several changes if it is slow.
func (call *Call) OnChange(f func()) {
	call.c.mu.Lock()
	defer call.c.unlockAndFlush()
	call.onChange = f
	call.queueChange()
}

// changeLegs gives an input to each leg that may carry the call.
func (call *Call) changeLegs(input func(*side.Leg, *side.Step)) {
	call.c.mu.Lock()
	defer call.c.unlockAndFlush()
	if call.c.phase == closed {
		return
	}
	p := call.phone()
	s := p.newStep()
	for _, b := range call.branches {
		input(b.leg, s)
	}
	if call.crossing != nil {
		input(call.crossing.leg, s)
	}
	p.apply(s)
}
