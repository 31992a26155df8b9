/// How loud the two sides of a connection are, from 0 to 1. A level is nil if it is not known.
struct SoundLevels {
    /// The id of this side's audio track.
    let track: String?
    let own: Double?
    let peer: Double?
}

/// Reports an open microphone that gives no sound (docs/apps/quality.md, "A silent microphone").
@MainActor
final class MicrophoneWatcher {
    private let call: Call
    /// The last levels of each connection that carries sound.
    private var levels: [ObjectIdentifier: SoundLevels] = [:]
    /// All connections send the same microphone, so only the readings of this connection count.
    private var source: ObjectIdentifier?
    private var signal: TrackSignal?
    /// Only a change is reported, so that the app's own reports stay.
    private var isReported = false

    init(_ call: Call) {
        self.call = call
    }

    private var isWatching: Bool {
        let status = call.status
        let isSilentOnPurpose = status.isMuted || status.isHeld || status.isPeerHeld
        return status.state == .active && status.media == .connected && !isSilentOnPurpose
    }

    /// Takes the levels of a link's connection, or nil if that connection carries no sound.
    func note(_ reading: SoundLevels?, of link: Link) {
        let key = ObjectIdentifier(link)
        levels[key] = reading
        guard source == nil || source == key else { return }
        source = reading?.own == nil ? nil : key
        if let reading, let level = reading.own, isWatching { add(level, of: reading.track) }
        followCall()
    }

    func followCall() {
        if !isWatching { signal?.zeroReadings = 0 }
        let isMissing = signal?.isMissing ?? false
        if isMissing != isReported { call.reportMicrophoneSilence(isMissing ? .noSignal : nil) }
        isReported = isMissing
    }

    private func add(_ level: Double, of track: String?) {
        // A user whose sound begins later, for example after a move, may have said hello already.
        let isFirst = signal == nil && call.talkTime < .seconds(30)
        if signal == nil || signal?.track != track { signal = TrackSignal(track: track, isFirst: isFirst) }
        // A transfer makes a call of two that has a group's id.
        let isGroup = call.isOpen || call.members.filter(\.isInCall).count > 1
        signal?.add(level, others: levels.values.compactMap(\.peer).max(), isGroup: isGroup)
    }
}

/// Judges the levels of one track. A headset with a noise gate delivers zeros while its owner listens, like a dead
/// microphone. So zeros count only if the track has passed on the room's noise before, or has never given any signal
/// although its user is expected to speak.
private struct TrackSignal {
    private static let readingsUntilSilent = 5
    private static let readingsUntilUngated = 3
    private static let minSignal = 1e-7
    /// The levels of a room's noise. Speech is louder.
    private static let noise = 0.0001..<0.03

    let track: String?
    /// Whether the call has begun with this track.
    let isFirst: Bool
    var zeroReadings = 0
    var noiseReadings = 0
    var isUngated = false
    var wasHeard = false

    var isMissing: Bool { zeroReadings >= Self.readingsUntilSilent }

    mutating func add(_ level: Double, others: Double?, isGroup: Bool) {
        noiseReadings = Self.noise.contains(level) ? noiseReadings + 1 : 0
        if level >= Self.minSignal {
            if zeroReadings > 0 { isUngated = false }  // The zeros may have come from a gate after all.
            if noiseReadings >= Self.readingsUntilUngated { isUngated = true }
            wasHeard = true
            zeroReadings = 0
            return
        }
        // Everybody says hello in a call of two. Otherwise a user may only listen, for as long as another user speaks.
        let owesGreeting = isFirst && !isGroup
        let areOthersQuiet = others.map { $0 < Self.noise.upperBound } ?? false
        let isSuspect = wasHeard ? isUngated : owesGreeting || areOthersQuiet
        zeroReadings = isSuspect || isMissing ? zeroReadings + 1 : 0
    }
}
