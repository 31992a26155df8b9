// Mute, the camera, the microphone and the quality of a call (docs/apps/quality.md).

extension Call {
    /// Whether an app can use a microphone, from the best state to the worst.
    public enum MicrophoneState: String, Sendable, CaseIterable {
        case ok
        /// The user has not answered the request for permission.
        case waiting
        /// No microphone can be opened.
        case missing
        /// The permission is denied.
        case blocked
    }

    /// Why an open microphone gives no sound.
    public enum MicrophoneSilence: String, Sendable, CaseIterable {
        /// The microphone delivers only zeros.
        case noSignal = "no-signal"
        case systemMuted = "system-muted"
    }

    public enum Quality: String, Sendable {
        case good, poor
    }

    /// Why the quality is poor, the worst reason first.
    public enum QualityReason: String, Sendable, CaseIterable {
        case microphone
        /// This user hears badly.
        case incomingLoss = "incoming-loss"
        /// Another user hears this user badly.
        case outgoingLoss = "outgoing-loss"
        case delay
    }

    /// The statistics of the connection to one user since the last report.
    public struct Stats: Sendable, Hashable {
        /// How many audio packets have arrived from that user.
        public var received: Int
        /// How many audio packets from that user were lost.
        public var lost: Int
        /// The percentage of this side's packets that the user has last reported as lost.
        public var outgoingLoss: Int
        /// Whether `outgoingLoss` is no new measurement. It is then ignored.
        public var isOutgoingLossRepeated = false
        /// The percentage of the played sound that the decoder has made up, because packets were lost or late.
        public var concealed = 0
        /// Nil unless it was measured since the last report.
        public var roundTrip: Duration?
        /// Whether the media passes through a TURN server.
        public var isRelayed: Bool

        public init(
            received: Int = 0, lost: Int = 0, outgoingLoss: Int = 0, roundTrip: Duration? = nil, isRelayed: Bool = false
        ) {
            self.received = received
            self.lost = lost
            self.outgoingLoss = outgoingLoss
            self.roundTrip = roundTrip
            self.isRelayed = isRelayed
        }
    }

    /// Tells the others whether the user is muted. Without `CallMedia`, the app silences its track itself.
    public func mute(_ isMuted: Bool) {
        core.run { record.changeMedia { $0.inputs.isMuted = isMuted } }
    }

    /// Tells the others whether the user has turned the camera off. Without `CallMedia`, the app stops it itself.
    public func setCameraOff(_ isOff: Bool) {
        core.run { record.changeMedia { $0.inputs.isCameraOff = isOff } }
    }

    /// Says whether the system has refused or stopped the camera. The others then see the camera as off, but
    /// ``Status/isCameraOff`` remains the user's choice.
    public func reportCameraStopped(_ isStopped: Bool) {
        core.run { record.changeMedia { $0.isCameraStopped = isStopped } }
    }

    /// Tells the others and the call's record whether the app can use a microphone.
    public func reportMicrophone(_ state: MicrophoneState) {
        core.run { record.changeMedia { $0.inputs.microphone = state } }
    }

    /// Tells the others and the call's record that the open microphone gives no sound, or with nil that it works again.
    /// `connect` reports ``MicrophoneSilence/noSignal`` by itself.
    public func reportMicrophoneSilence(_ silence: MicrophoneSilence?) {
        core.run { record.changeMedia { $0.reportedSilence = silence } }
    }

    /// Reports the connection to a user, who is the peer by default. Call it about every 2 seconds while that user's
    /// media is reported as connected. The reports decide ``Status/quality``. `connect` reports by itself.
    public func reportStats(_ stats: Stats, from user: String? = nil) {
        core.run { record.changeMedia { _ in record.main.report(stats, from: user ?? record.status.peer) } }
    }
}
