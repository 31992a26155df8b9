package client

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/side"
	"github.com/ringfleet/ringfleet/invitation"
)

// QualityReason is why the quality of a call is poor.
type QualityReason uint8

// The reasons. If several apply, [Call.Quality] returns the last of them.
const (
	QualityGood         = QualityReason(side.NoTrouble)
	QualityDelay        = QualityReason(side.Delay)
	QualityOutgoingLoss = QualityReason(side.OutgoingLoss)
	QualityIncomingLoss = QualityReason(side.IncomingLoss)
	QualityMicrophone   = QualityReason(side.NoMicrophone)
)

// String returns the name of the reason.
func (r QualityReason) String() string {
	return [...]string{"good", "delay", "outgoing-loss", "incoming-loss", "microphone"}[r]
}

// Stats describes the connection to one user since the last report.
type Stats struct {
	Received, Lost uint32        // audio packets from that user
	OutgoingLoss   uint8         // the percentage of this side's packets that the user has last reported as lost
	RoundTrip      time.Duration // 0: not measured since the last report
	Relayed        bool          // the media passes through a TURN server

	// Concealed is the percentage of the played sound that the decoder had to make up, because packets were lost or late.
	Concealed uint8
	// OutgoingLossRepeated says that the user has reported no new OutgoingLoss, so that it does not count again.
	OutgoingLossRepeated bool
}

// Mute tells the others whether the user has turned the microphone off. The application silences its media itself.
func (call *Call) Mute(muted bool) {
	call.changeInputs(func(in *invitation.Inputs) { in.Muted = muted })
}

// SetCameraOff tells the others whether the user has turned the camera off, so that they show no frozen picture.
func (call *Call) SetCameraOff(off bool) {
	call.changeInputs(func(in *invitation.Inputs) { in.CameraOff = off })
}

// ReportMicrophone tells the others and the call's record whether the application can use a microphone.
func (call *Call) ReportMicrophone(state invitation.Microphone) {
	call.changeInputs(func(in *invitation.Inputs) { in.Microphone = state })
}

// ReportMicrophoneSilence tells the others and the call's record why the open microphone gives no sound. The cause does
// not apply during this user's mute or hold, or while [Call.ReportMicrophone] has reported a trouble.
func (call *Call) ReportMicrophoneSilence(cause invitation.MicrophoneSilence) {
	call.changeInputs(func(in *invitation.Inputs) { in.MicrophoneSilence = cause })
}

// Inputs returns the state of this user's microphone and camera. [Call.Members] has the same for the other users. A call
// from [Client.Join] begins with the mute and the camera of the device that had it.
func (call *Call) Inputs() invitation.Inputs {
	return read(call, func() invitation.Inputs {
		own, _ := call.main.leg.Inputs()
		return own
	})
}

// ReportStats reports the connection to a member, or with "" to the other side. Call it about every 2 s while that
// user's media is reported as connected. The reports decide [Call.Quality], and the call's record has their summary.
func (call *Call) ReportStats(user invitation.User, stats Stats) {
	call.changeLegs(func(l *side.Leg, s *side.Step) { l.ReportStats(s, user, side.Stats(stats)) })
}

// Quality returns [QualityGood], or why the quality is poor.
func (call *Call) Quality() QualityReason {
	return read(call, func() QualityReason { return QualityReason(call.main.leg.Trouble()) })
}

func (call *Call) changeInputs(change func(*invitation.Inputs)) {
	call.changeLegs(func(l *side.Leg, s *side.Step) { l.ChangeInputs(s, change) })
}
