/// A user's hold, microphone and camera.
struct Inputs: Hashable {
    var isHeld = false
    var isMuted = false
    var isCameraOff = false
    var microphone = Call.MicrophoneState.ok
    var silence: Call.MicrophoneSilence?
}

/// A message of the node that describes a user's seat.
protocol InputFields {
    var hold: Bool? { get }
    var muted: Bool? { get }
    var cameraOff: Bool? { get }
    var microphone: Scalar? { get }
    var microphoneSilence: Scalar? { get }
}

extension InputFields {
    var inputs: Inputs {
        Inputs(
            isHeld: hold ?? false, isMuted: muted ?? false, isCameraOff: cameraOff ?? false,
            microphone: Call.MicrophoneState(wire: microphone), silence: Call.MicrophoneSilence(wire: microphoneSilence)
        )
    }
}

extension Call.MicrophoneState {
    /// A state of a newer version counts as a missing microphone.
    init(wire: Scalar?) {
        let name = wire?.name == "MICROPHONE_UNSPECIFIED" ? nil : wire?.name
        self = Self.allCases.first { $0.wire == name } ?? .missing
    }

    var wire: String? { self == .ok ? nil : "MICROPHONE_" + rawValue.uppercased() }
}

extension Call.MicrophoneSilence {
    /// A value of a newer version counts as no signal.
    init?(wire: Scalar?) {
        guard let name = wire?.name, name != "MICROPHONE_SILENCE_UNSPECIFIED" else { return nil }
        self = name == Self.systemMuted.wire ? .systemMuted : .noSignal
    }

    var wire: String { self == .systemMuted ? "MICROPHONE_SILENCE_SYSTEM_MUTED" : "MICROPHONE_SILENCE_NO_SIGNAL" }
}
