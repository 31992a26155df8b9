package events

import "github.com/ringfleet/ringfleet/invitation"

// QualityData is one user's summary of the media of a call. [invitation.Quality] describes the fields.
type QualityData struct {
	ConnectMs       int64  `json:"connect_ms,omitempty"`
	PacketsReceived uint32 `json:"packets_received,omitempty"`
	PacketsLost     uint32 `json:"packets_lost,omitempty"`
	RoundTripMs     int64  `json:"round_trip_ms,omitempty"`
	Relayed         bool   `json:"relayed,omitempty"`
	PoorMs          int64  `json:"poor_ms,omitempty"`

	Microphone        string `json:"microphone,omitempty"`         // "waiting", "missing" or "blocked"
	MicrophoneSilence string `json:"microphone_silence,omitempty"` // "no_signal" or "system_muted"
	PeakIncomingLoss  uint8  `json:"peak_incoming_loss,omitempty"`
	PeakOutgoingLoss  uint8  `json:"peak_outgoing_loss,omitempty"`
	PeakRoundTripMs   int64  `json:"peak_round_trip_ms,omitempty"`
}

// qualityData returns nil for nil.
func qualityData(q *invitation.Quality) *QualityData {
	if q == nil {
		return nil
	}
	d := &QualityData{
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
