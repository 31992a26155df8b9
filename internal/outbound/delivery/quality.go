package delivery

import (
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/invitation"
)

// qualityData returns nil for nil.
func qualityData(q *invitation.Quality) *events.QualityData {
	if q == nil {
		return nil
	}
	d := &events.QualityData{
		ConnectMs:        q.Connect.Milliseconds(),
		PacketsReceived:  q.PacketsReceived,
		PacketsLost:      q.PacketsLost,
		RoundTripMs:      q.RoundTrip.Milliseconds(),
		Relayed:          q.Relayed,
		PoorMs:           q.Poor.Milliseconds(),
		PeakIncomingLoss: q.PeakIncomingLoss,
		PeakOutgoingLoss: q.PeakOutgoingLoss,
		PeakRoundTripMs:  q.PeakRoundTrip.Milliseconds(),
	}
	if q.Microphone != invitation.MicrophoneOK {
		d.Microphone = q.Microphone.String()
	}
	if q.MicrophoneSilence != invitation.SilenceNone {
		d.MicrophoneSilence = q.MicrophoneSilence.String()
	}
	return d
}
