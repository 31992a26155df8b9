package explain

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// side is a user with the summary that the user's app has reported. The summary is zero if there is none.
type side struct {
	invitation.Quality

	user string
}

func newSide(user string, m *clientpb.Quality) side {
	return side{*cmp.Or(wire.ParseQuality(m), new(invitation.Quality)), user}
}

// addQuality adds the troubles of two users to the summary of a report, and their measurements to its steps. In a
// group, a summary does not say which of the user's connections had the trouble.
func addQuality(r *apipb.CallReport, a, b side, group bool, timeMs uint64) {
	troubles := a.microphone() + a.microphoneSilence() + b.microphone() + b.microphoneSilence()
	if group {
		other := side{user: "another member"}
		troubles += between(a, other) + between(b, other)
	} else {
		troubles += between(a, b)
	}
	r.Summary += troubles
	for _, s := range []side{a, b} {
		if text := s.measurements(); text != "" {
			r.Steps = append(r.Steps, &apipb.CallStep{TimeMs: timeMs, Text: text})
		}
	}
}

// between returns the sentences about the connection between two users.
func between(a, b side) string {
	text := loss(a, b) + loss(b, a)
	if peak := max(a.PeakRoundTrip, b.PeakRoundTrip); peak != 0 {
		text += fmt.Sprintf(" The sound between %s and %s was delayed: a round trip took up to %v.", a.user, b.user, peak)
	}
	return text
}

// loss returns the sentence about one direction. Both of its ends measure it, and the receiver knows best.
func loss(from, to side) string {
	percent := cmp.Or(to.PeakIncomingLoss, from.PeakOutgoingLoss)
	if percent == 0 {
		return ""
	}
	return fmt.Sprintf(" The sound from %s to %s broke up: up to %d %% of it was lost or late.",
		from.user, to.user, percent)
}

func (s side) microphone() string {
	switch s.Microphone {
	case invitation.MicrophoneWaiting:
		return " Nobody heard " + s.user + " while the app waited for permission to use the microphone."
	case invitation.MicrophoneMissing:
		return " Nobody heard " + s.user + " while the device had no working microphone."
	case invitation.MicrophoneBlocked:
		return " Nobody heard " + s.user + " while the microphone was blocked."
	default:
		return ""
	}
}

func (s side) microphoneSilence() string {
	switch s.MicrophoneSilence {
	case invitation.SilenceNoSignal:
		return " Nobody heard " + s.user + " while the microphone gave no signal."
	case invitation.SilenceSystemMuted:
		return " Nobody heard " + s.user + " while the system had muted the microphone."
	default:
		return ""
	}
}

func (s side) measurements() string {
	var parts []string
	if s.Connect != 0 {
		parts = append(parts, fmt.Sprint("media after ", s.Connect))
	}
	if path := s.Path(); path != "" {
		parts = append(parts, "a "+path+" path")
	}
	if s.RoundTrip != 0 {
		parts = append(parts, fmt.Sprint("a round trip of ", s.RoundTrip))
	}
	if s.PacketsReceived != 0 {
		parts = append(parts, fmt.Sprintf("%.1f %% of the incoming packets lost", 100*s.Loss()))
	}
	if poor := s.Poor.Round(time.Second); poor != 0 {
		parts = append(parts, fmt.Sprint("poor quality for at least ", poor))
	}
	if len(parts) == 0 {
		return ""
	}
	return "The app of " + s.user + " reported: " + strings.Join(parts, ", ") + "."
}

// silence says why a user in a call sends no sound now.
func silence(user string, hold, muted bool, cause clientpb.MicrophoneSilence) string {
	switch {
	case hold:
		return " " + user + " has put the call on hold."
	case muted:
		return " " + user + " is muted."
	case cause == clientpb.MicrophoneSilence_MICROPHONE_SILENCE_SYSTEM_MUTED:
		return " The microphone of " + user + " is muted by the system now."
	case cause != clientpb.MicrophoneSilence_MICROPHONE_SILENCE_UNSPECIFIED:
		return " The microphone of " + user + " gives no signal now."
	}
	return ""
}
