package wire

import (
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// The bounds of what a device can report. A larger value is cut, because a wrong statistic must not end a call.
const (
	maxRoundTrip = time.Minute
	maxPeriod    = 24 * time.Hour
	maxPercent   = 100
)

// hasInputs is a message with the fields of [invitation.Inputs].
type hasInputs interface {
	GetMuted() bool
	GetCameraOff() bool
	GetMicrophone() clientpb.Microphone
	GetMicrophoneSilence() clientpb.MicrophoneSilence
}

// parseInputs decodes the state of a microphone and a camera.
func parseInputs(m hasInputs) invitation.Inputs {
	return invitation.Inputs{
		Muted: m.GetMuted(), CameraOff: m.GetCameraOff(), Microphone: parseMicrophone(m.GetMicrophone()),
		MicrophoneSilence: parseSilence(m.GetMicrophoneSilence()),
	}
}

// parseMicrophone reads a state that this version does not know as missing.
func parseMicrophone(m clientpb.Microphone) invitation.Microphone {
	if m < 0 || m > clientpb.Microphone_MICROPHONE_BLOCKED {
		return invitation.MicrophoneMissing
	}
	return invitation.Microphone(m)
}

// parseSilence reads a cause that this version does not know as no signal.
func parseSilence(s clientpb.MicrophoneSilence) invitation.MicrophoneSilence {
	if s < 0 || s > clientpb.MicrophoneSilence_MICROPHONE_SILENCE_SYSTEM_MUTED {
		return invitation.SilenceNoSignal
	}
	return invitation.MicrophoneSilence(s)
}

// QualityMessage encodes a summary. It returns nil for nil.
func QualityMessage(q *invitation.Quality) *clientpb.Quality {
	if q == nil {
		return nil
	}
	return &clientpb.Quality{
		ConnectMs:         milliseconds(q.Connect),
		PacketsReceived:   q.PacketsReceived,
		PacketsLost:       q.PacketsLost,
		RoundTripMs:       milliseconds(q.RoundTrip),
		Relayed:           q.Relayed,
		PoorMs:            milliseconds(q.Poor),
		Microphone:        clientpb.Microphone(q.Microphone),
		MicrophoneSilence: clientpb.MicrophoneSilence(q.MicrophoneSilence),
		PeakIncomingLoss:  uint32(q.PeakIncomingLoss),
		PeakOutgoingLoss:  uint32(q.PeakOutgoingLoss),
		PeakRoundTripMs:   milliseconds(q.PeakRoundTrip),
	}
}

// ParseQuality is the inverse of [QualityMessage].
func ParseQuality(m *clientpb.Quality) *invitation.Quality {
	if m == nil {
		return nil
	}
	return &invitation.Quality{
		Connect:           min(duration(m.GetConnectMs()), maxPeriod),
		PacketsReceived:   m.GetPacketsReceived(),
		PacketsLost:       m.GetPacketsLost(),
		RoundTrip:         min(duration(m.GetRoundTripMs()), maxRoundTrip),
		Relayed:           m.GetRelayed(),
		Poor:              min(duration(m.GetPoorMs()), maxPeriod),
		Microphone:        parseMicrophone(m.GetMicrophone()),
		MicrophoneSilence: parseSilence(m.GetMicrophoneSilence()),
		PeakIncomingLoss:  uint8(min(m.GetPeakIncomingLoss(), maxPercent)),
		PeakOutgoingLoss:  uint8(min(m.GetPeakOutgoingLoss(), maxPercent)),
		PeakRoundTrip:     min(duration(m.GetPeakRoundTripMs()), maxRoundTrip),
	}
}

// EncodeQuality returns a summary as the bytes of its message, for other nodes and the store.
func EncodeQuality(q *invitation.Quality) []byte {
	encoded, _ := QualityMessage(q).MarshalVT() // a message of numbers cannot be invalid
	return encoded
}

// DecodeQuality is the inverse of [EncodeQuality]. It returns nil for an empty or damaged summary, because the record
// around it is still valid.
func DecodeQuality(encoded []byte) *invitation.Quality {
	var m clientpb.Quality
	if len(encoded) == 0 || m.UnmarshalVT(encoded) != nil {
		return nil
	}
	return ParseQuality(&m)
}
