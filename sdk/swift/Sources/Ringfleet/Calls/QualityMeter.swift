/// Judges the statistics that the app reports, and sums them up for the call's record (docs/clients/protocol-calls.md,
/// "Quality"). It reads no clock.
final class QualityMeter {
    private typealias Troubles = [Call.QualityReason: UInt32]

    /// The quality of the connection to one user.
    private struct Path {
        var reason: Call.QualityReason?
        /// How many reports in a row have contradicted whether the path is poor.
        var against = 0

        mutating func follow(_ trouble: Call.QualityReason?) {
            let agrees = (reason == nil) == (trouble == nil)
            let needed = reason == nil ? reportsUntilPoor : reportsUntilGood
            against += 1
            if agrees || against >= needed { self = Path(reason: trouble) }
        }
    }

    private static let lossPercent = 8
    /// Fewer lost packets in one report prove nothing.
    private static let minLostPackets = 3
    private static let longRoundTrip = Duration.milliseconds(600)
    private static let reportsUntilPoor = 2
    private static let reportsUntilGood = 3

    private(set) var reason: Call.QualityReason?
    /// When the leg answered or joined the call.
    private let seatedAt: Duration
    private var paths: [String: Path] = [:]
    private var peaks = Troubles()
    private var summary = LegFrame.Quality()
    private var microphoneStates: Set<Call.MicrophoneState> = []
    private var roundTripSumMs = 0
    private var roundTrips = 0
    private var poorTime = Duration.zero
    /// The time up to which `poorTime` is counted.
    private var updatedAt: Duration

    init(at now: Duration) {
        (seatedAt, updatedAt) = (now, now)
    }

    /// Follows a change of the microphone, of a path, or of the users whose media is connected.
    func update(heard: [String], microphone: Call.MicrophoneState, at now: Duration) {
        if !heard.isEmpty && summary.connectMs == nil { summary.connectMs = max((now - seatedAt).wire, 1) }
        if reason != nil { poorTime += now - updatedAt }
        updatedAt = now
        microphoneStates.insert(microphone)
        paths = paths.filter { heard.contains($0.key) }
        reason = microphone == .ok ? Self.worst(of: paths.values.compactMap(\.reason)) : .microphone
    }

    /// Applies a report about the connection to a user. `update` follows.
    func add(_ stats: Call.Stats, from user: String) {
        summary.packetsReceived = UInt32(clamping: Int(summary.packetsReceived ?? 0) + Self.fit(stats.received))
        summary.packetsLost = UInt32(clamping: Int(summary.packetsLost ?? 0) + Self.fit(stats.lost))
        if stats.isRelayed { summary.relayed = true }
        if let roundTrip = stats.roundTrip, roundTrip > .zero {
            roundTripSumMs += Int(roundTrip.wire)
            roundTrips += 1
            summary.roundTripMs = UInt32(clamping: (roundTripSumMs + roundTrips / 2) / roundTrips)
        }
        let troubles = Self.troubles(of: stats)
        paths[user, default: Path()].follow(Self.worst(of: Array(troubles.keys)))
        if paths[user]?.reason != nil { peaks.merge(troubles) { max($0, $1) } }
    }

    /// Returns the field `quality` of a Leg, for the call up to a time.
    func frame(until time: Duration) -> LegFrame.Quality? {
        var frame = summary
        frame.microphone = Call.MicrophoneState.allCases.last { microphoneStates.contains($0) }?.wire
        guard frame.connectMs != nil || frame.microphone != nil else { return nil }
        let poor = reason == nil ? poorTime : poorTime + (time - updatedAt)
        if poor > .zero { frame.poorMs = poor.wire }
        frame.peakIncomingLoss = peaks[.incomingLoss]
        frame.peakOutgoingLoss = peaks[.outgoingLoss]
        frame.peakRoundTripMs = peaks[.delay]
        return frame
    }

    /// Returns the values of a report that have reached their limits.
    private static func troubles(of stats: Call.Stats) -> Troubles {
        var troubles = Troubles()
        let lost = fit(stats.lost)
        let incomingLoss = lost < minLostPackets ? 0 : 100 * lost / (lost + fit(stats.received))
        if incomingLoss >= lossPercent { troubles[.incomingLoss] = UInt32(incomingLoss) }
        if stats.outgoingLoss >= lossPercent { troubles[.outgoingLoss] = UInt32(min(stats.outgoingLoss, 100)) }
        if let roundTrip = stats.roundTrip, roundTrip >= longRoundTrip { troubles[.delay] = roundTrip.wire }
        return troubles
    }

    private static func worst(of reasons: [Call.QualityReason]) -> Call.QualityReason? {
        Call.QualityReason.allCases.first { reasons.contains($0) }
    }

    /// Limits a count of the app, so that no sum or product overflows.
    private static func fit(_ count: Int) -> Int { Int(UInt32(clamping: count)) }
}
