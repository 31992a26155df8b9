package events

// QualityData is one user's summary of the media of a call. It is the JSON form of [invitation.Quality].
type QualityData struct {
	// ConnectMs is the time from the answer until the media first connected.
	ConnectMs int64 `json:"connect_ms,omitempty"`
	// PacketsReceived is the number of audio packets that this user has received.
	PacketsReceived uint32 `json:"packets_received,omitempty"`
	// PacketsLost is the number of audio packets to this user that were lost.
	PacketsLost uint32 `json:"packets_lost,omitempty"`
	// RoundTripMs is the mean round trip. It includes a wait of 1 s or more in the jitter buffer.
	RoundTripMs int64 `json:"round_trip_ms,omitempty"`
	// Relayed is set if some media has passed through a TURN server.
	Relayed bool `json:"relayed,omitempty"`
	// PoorMs is the time for which the quality was poor.
	PoorMs int64 `json:"poor_ms,omitempty"`
	// Microphone is the worst state of the microphone since the answer: `waiting`, `missing` or `blocked`.
	Microphone string `json:"microphone,omitempty"`
	// MicrophoneSilence is `system_muted` if the system has muted the microphone since the answer. Otherwise it is
	// `no_signal` if the microphone has delivered no signal.
	MicrophoneSilence string `json:"microphone_silence,omitempty"`
	// PeakIncomingLoss is the highest percentage of the sound to this user that was lost or late, if it has made the
	// quality poor.
	PeakIncomingLoss uint8 `json:"peak_incoming_loss,omitempty"`
	// PeakOutgoingLoss is the highest percentage of the packets from this user that were lost, if it has made the
	// quality poor.
	PeakOutgoingLoss uint8 `json:"peak_outgoing_loss,omitempty"`
	// PeakRoundTripMs is the longest round trip, if it has made the quality poor.
	PeakRoundTripMs int64 `json:"peak_round_trip_ms,omitempty"`
}
