/// Judges the statistics that the app reports, and sums them up for the call's record (docs/clients/protocol-calls.md,
/// "Quality"). It reads no clock.
final class QualityMeter {
    private typealias Troubles = [Call.QualityReason: UInt32]

    /// The quality of the connection to one user.
    private typealias Path = [Call.QualityReason: Streak]

    /// A run of bad values of one trouble on one connection.
    private struct Streak {
        var bad = 0
        var reportsSinceBad = 0
        /// Whether a good value has followed the last bad value.
        var hasImproved = false

        var isPoor: Bool { bad >= reportsUntilPoor }

        /// Applies a value of `troubles(of:)`.
        mutating func follow(_ value: UInt32?) {
            if let value, value > 0 {
                self = Streak(bad: bad + 1)
                return
            }
            if value != nil { hasImproved = true }
            reportsSinceBad += 1
            if reportsSinceBad >= (hasImproved ? reportsUntilGood : reportsUntilExpired) { self = Streak() }
        }
    }

    private static let lossPercent = 8
    /// Fewer lost packets in one report prove nothing.
    private static let minLostPackets = 3
    private static let longRoundTrip = Duration.milliseconds(600)
    /// One short gap can spoil two reports, so it takes three.
    private static let reportsUntilPoor = 3
    private static let reportsUntilGood = 3
    /// A bad value expires if nothing is measured for this many reports. RTCP reports are up to 7.5 s apart.
    private static let reportsUntilExpired = 5

    private(set) var reason: Call.QualityReason?
    /// When the leg answered or joined the call.
    private let seatedAt: Duration
    private var paths: [String: Path] = [:]
    private var peaks = Troubles()
    private var summary = LegFrame.Quality()
    private var microphoneStates: Set<Call.MicrophoneState> = []
    private var silences: Set<Call.MicrophoneSilence> = []
    private var roundTripSumMs = 0
    private var roundTrips = 0
    private var poorTime = Duration.zero
    /// The time up to which `poorTime` is counted.
    private var updatedAt: Duration

    init(at now: Duration) {
        (seatedAt, updatedAt) = (now, now)
    }

    /// Follows a change of the microphone, of a path, or of the users whose media is connected.
    func update(heard: [String], microphone: Call.MicrophoneState, silence: Call.MicrophoneSilence?, at now: Duration) {
        if !heard.isEmpty && summary.connectMs == nil { summary.connectMs = max((now - seatedAt).wire, 1) }
        if reason != nil { poorTime += now - updatedAt }
        updatedAt = now
        microphoneStates.insert(microphone)
        if let silence { silences.insert(silence) }
        paths = paths.filter { heard.contains($0.key) }
        let worst = Call.QualityReason.allCases.first { trouble in
            paths.values.contains { $0[trouble]?.isPoor == true }
        }
        reason = microphone == .ok && silence == nil ? worst : .microphone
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
        for trouble in [Call.QualityReason.incomingLoss, .outgoingLoss, .delay] {
            var streak = paths[user]?[trouble] ?? Streak()
            streak.follow(troubles[trouble])
            paths[user, default: Path()][trouble] = streak
            if streak.isPoor { peaks[trouble] = max(peaks[trouble] ?? 0, troubles[trouble] ?? 0) }
        }
    }

    /// Returns the field `quality` of a Leg, for the call up to a time.
    func frame(until time: Duration) -> LegFrame.Quality? {
        var frame = summary
        frame.microphone = Call.MicrophoneState.allCases.last { microphoneStates.contains($0) }?.wire
        frame.microphoneSilence = Call.MicrophoneSilence.allCases.last { silences.contains($0) }?.wire
        guard frame.connectMs != nil || frame.microphone != nil || !silences.isEmpty else { return nil }
        let poor = reason == nil ? poorTime : poorTime + (time - updatedAt)
        if poor > .zero { frame.poorMs = poor.wire }
        frame.peakIncomingLoss = peaks[.incomingLoss]
        frame.peakOutgoingLoss = peaks[.outgoingLoss]
        frame.peakRoundTripMs = peaks[.delay]
        return frame
    }

    /// Returns each value of a report that has reached its limit, 0 for a good value, and nothing for no new value.
    private static func troubles(of stats: Call.Stats) -> Troubles {
        let lost = fit(stats.lost)
        let lostPercent = lost < minLostPackets ? 0 : 100 * lost / (lost + fit(stats.received))
        // A lost packet is concealed too, so a sum would count it twice.
        var troubles: Troubles = [.incomingLoss: badLoss(max(lostPercent, stats.concealed))]
        if !stats.isOutgoingLossRepeated { troubles[.outgoingLoss] = badLoss(stats.outgoingLoss) }
        if let roundTrip = stats.roundTrip, roundTrip > .zero {
            troubles[.delay] = roundTrip >= longRoundTrip ? roundTrip.wire : 0
        }
        return troubles
    }

    private static func badLoss(_ percent: Int) -> UInt32 { percent >= lossPercent ? UInt32(min(percent, 100)) : 0 }

    /// Limits a count of the app, so that no sum or product overflows.
    private static func fit(_ count: Int) -> Int { Int(UInt32(clamping: count)) }
}
