package invitation

import (
	"cmp"
	"time"
)

// This file has what apps report about their microphones, cameras and connections. See docs/apps/quality.md.

// Inputs is the state of a user's microphone and camera. The zero value also stands for an app that reports nothing.
type Inputs struct {
	Muted      bool // the user has turned the microphone off
	CameraOff  bool // the user sends no picture
	Microphone Microphone

	MicrophoneSilence MicrophoneSilence
}

// Microphone says whether an app can use a microphone.
type Microphone uint8

// The states of a microphone, from the best to the worst.
const (
	MicrophoneOK      Microphone = iota
	MicrophoneWaiting            // the user has not answered the request for permission
	MicrophoneMissing            // the device has no microphone, or cannot open it
	MicrophoneBlocked            // the user or the system has denied the permission
)

// String returns the state's name in events.
func (m Microphone) String() string {
	return name([]string{"ok", "waiting", "missing", "blocked"}, int(m))
}

// MicrophoneSilence says why an open microphone gives no sound.
type MicrophoneSilence uint8

// The causes of silence. A summary keeps the highest.
const (
	SilenceNone        MicrophoneSilence = iota
	SilenceNoSignal                      // the microphone delivers not even the noise of a quiet room
	SilenceSystemMuted                   // the operating system or the browser has muted the microphone
)

// String returns the cause's name in events.
func (s MicrophoneSilence) String() string {
	return name([]string{"none", "no_signal", "system_muted"}, int(s))
}

// Quality is one user's summary of the media of a call. Nodes cannot verify it, and it never changes a talk time. It is
// shared by pointer, so a change needs a copy. Its methods accept nil, which stands for no report.
type Quality struct {
	Connect   time.Duration // from the answer until the media first connected; 0: it has not
	RoundTrip time.Duration // the mean; 0: not measured
	Poor      time.Duration // for how long the quality was poor, for any reason

	PacketsReceived, PacketsLost uint32

	Relayed bool // some media has passed through a TURN server

	// The remaining fields are the worst values that have made the quality poor, or 0 if there was no such trouble.

	Microphone        Microphone
	MicrophoneSilence MicrophoneSilence
	PeakIncomingLoss  uint8 // the percentage of the sound to this user that was lost or late
	PeakOutgoingLoss  uint8 // in percent of the packets from this user
	PeakRoundTrip     time.Duration
}

func (q *Quality) packets() uint64 { return uint64(q.PacketsReceived) + uint64(q.PacketsLost) }

// Loss returns the share of the packets to this user that were lost, from 0 to 1.
func (q *Quality) Loss() float64 {
	if q == nil || q.PacketsLost == 0 {
		return 0
	}
	return float64(q.PacketsLost) / float64(q.packets())
}

// Path returns "direct" or "relayed", or "" if the app has not measured its connection.
func (q *Quality) Path() string {
	switch {
	case q == nil:
	case q.Relayed:
		return "relayed"
	case q.packets() > 0 || q.RoundTrip > 0:
		return "direct"
	}
	return ""
}

// Troubles returns the reasons for which the quality was poor: "microphone_waiting", "microphone_missing",
// "microphone_blocked", "microphone_no_signal", "microphone_system_muted", "incoming_loss", "outgoing_loss" and
// "delay".
func (q *Quality) Troubles() (names []string) {
	if q == nil {
		return nil
	}
	if q.Microphone != MicrophoneOK {
		names = append(names, "microphone_"+q.Microphone.String())
	}
	if q.MicrophoneSilence != SilenceNone {
		names = append(names, "microphone_"+q.MicrophoneSilence.String())
	}
	if q.PeakIncomingLoss != 0 {
		names = append(names, "incoming_loss")
	}
	if q.PeakOutgoingLoss != 0 {
		names = append(names, "outgoing_loss")
	}
	if q.PeakRoundTrip != 0 {
		names = append(names, "delay")
	}
	return names
}

// Merge combines q with a later summary of the same user. The later summary may include q, or may have begun again after
// a reload. So Merge adds nothing up: it keeps the worst values, and the averages of the longer measurement.
func (q *Quality) Merge(later *Quality) *Quality {
	if q == nil || later == nil {
		return cmp.Or(q, later)
	}
	m := *later
	if q.packets() > later.packets() {
		m = *q
	}
	m.Connect = cmp.Or(q.Connect, later.Connect)
	m.Poor = max(q.Poor, later.Poor)
	m.Relayed = q.Relayed || later.Relayed
	m.Microphone = max(q.Microphone, later.Microphone)
	m.MicrophoneSilence = max(q.MicrophoneSilence, later.MicrophoneSilence)
	m.PeakIncomingLoss = max(q.PeakIncomingLoss, later.PeakIncomingLoss)
	m.PeakOutgoingLoss = max(q.PeakOutgoingLoss, later.PeakOutgoingLoss)
	m.PeakRoundTrip = max(q.PeakRoundTrip, later.PeakRoundTrip)
	switch m {
	case *q:
		return q
	case *later:
		return later
	}
	return new(m)
}
