import Foundation

/// One object of WebRTC's statistics, with the names of https://www.w3.org/TR/webrtc-stats/.
public struct WebRTCStatsEntry: Sendable {
    let id: String
    let type: String
    let numbers: [String: Double]
    let texts: [String: String]

    /// It keeps the values that are numbers or strings. The type is, for example, `inbound-rtp`.
    public init(id: String, type: String, values: [String: Any]) {
        self.id = id
        self.type = type
        numbers = values.compactMapValues { ($0 as? NSNumber)?.doubleValue }
        texts = values.compactMapValues { $0 as? String }
    }
}

/// Turns the statistics of one WebRTC connection into reports for `Call.reportStats`.
struct StatsReader {
    /// While a side sends fewer packets between two reports, the figures for them are unreliable.
    private static let minSent = 25.0
    /// A shorter wait in the jitter buffer may be left over from one short gap.
    private static let minLateMs = 1000

    private var earlier: [WebRTCStatsEntry] = []
    private var current: [WebRTCStatsEntry] = []

    /// Returns what has happened on the connection since the last entries.
    mutating func read(_ entries: [WebRTCStatsEntry]) -> Call.Stats {
        (earlier, current) = (current, entries)
        let pair = entry(entries.compactMap { $0.texts["selectedCandidatePairId"] }.first)
        let ends = ["localCandidateId", "remoteCandidateId"].compactMap { entry(pair?.texts[$0]) }
        let remote = streams("remote-inbound-rtp").first { isCurrent($0) }
        let fractionLost = remote?.numbers["fractionLost"] ?? 0
        let (concealed, lateMs) = playout

        var stats = Call.Stats()
        stats.received = whole(growth(of: "packetsReceived"))
        stats.lost = whole(growth(of: "packetsLost"))
        stats.concealed = concealed
        stats.outgoingLoss = whole(100 * fractionLost)
        stats.isOutgoingLossRepeated = fractionLost > 0 ? isRepeated("packetsLost", in: remote) : remote == nil
        stats.roundTrip = roundTrip(pair: pair, remote: remote, lateMs: lateMs)
        stats.isRelayed = ends.contains { $0.texts["candidateType"] == "relay" || $0.texts["relayProtocol"] != nil }
        return stats
    }

    /// How loud both sides were between the last two entries.
    var levels: SoundLevels {
        let source = streams("media-source").first
        let peer = streams("inbound-rtp").compactMap(level).max()
        return SoundLevels(track: source?.texts["trackIdentifier"], own: source.flatMap(level), peer: peer)
    }

    private func level(of stream: WebRTCStatsEntry) -> Double? {
        let energy = growth(of: "totalAudioEnergy", in: stream)
        let seconds = growth(of: "totalSamplesDuration", in: stream)
        guard stream.numbers["totalAudioEnergy"] != nil, seconds > 0, energy >= 0 else { return nil }
        return (energy / seconds).squareRoot()
    }

    /// Which percentage of the played sound was made up, and how long the sound has waited if that was too long.
    private var playout: (concealed: Int, lateMs: Int) {
        let samples = growth(of: "totalSamplesReceived")
        let packets = growth(of: "packetsReceived") + growth(of: "packetsLost")
        guard samples > 0 else { return (0, 0) }
        let concealed = growth(of: "concealedSamples")
        let emitted = growth(of: "jitterBufferEmittedCount")
        let isSteady = emitted > 0 && packets >= Self.minSent
        let waitMs = isSteady ? whole(1000 * growth(of: "jitterBufferDelay") / emitted) : 0
        return (whole(100 * concealed / samples), waitMs >= Self.minLateMs ? waitMs : 0)
    }

    private func roundTrip(pair: WebRTCStatsEntry?, remote: WebRTCStatsEntry?, lateMs: Int) -> Duration? {
        let ofPair = pair?.numbers["currentRoundTripTime"]
        let (source, counter) = ofPair == nil ? (remote, "roundTripTimeMeasurements") : (pair, "responsesReceived")
        let seconds = ofPair ?? remote?.numbers["roundTripTime"]
        let isNew = seconds != nil && !isRepeated(counter, in: source)
        guard isNew || lateMs > 0 else { return nil }
        let networkMs = seconds.map { max(whole(1000 * $0), 1) } ?? 0
        return .milliseconds(networkMs) + .milliseconds(lateMs)
    }

    /// WebRTC shows a measurement until it has the next one, which takes several reports.
    private func isRepeated(_ counter: String, in entry: WebRTCStatsEntry?) -> Bool {
        guard let entry, let count = entry.numbers[counter] else { return false }
        return count == earlierValue(of: counter, in: entry)
    }

    private func entry(_ id: String?) -> WebRTCStatsEntry? { current.first { $0.id == id } }

    /// Video repeats its lost packets, which blurs its counters. So it counts only if there is no audio.
    private func streams(_ type: String) -> [WebRTCStatsEntry] {
        let all = current.filter { $0.type == type }
        let audio = all.filter { $0.texts["kind"] == "audio" }
        return audio.isEmpty ? all : audio
    }

    /// Whether the outgoing stream that the peer reports on is still being sent.
    private func isCurrent(_ remote: WebRTCStatsEntry) -> Bool {
        let localID = remote.texts["localId"]
        let outbound = streams("outbound-rtp").filter { localID == nil || $0.id == localID }
        let sent: Double = outbound.map { growth(of: "packetsSent", in: $0) }.reduce(0, +)
        return sent >= Self.minSent
    }

    /// A track that has ended keeps its entry, and WebRTC conceals all of its sound. With DTX a few packets come.
    private func flows(_ stream: WebRTCStatsEntry) -> Bool {
        growth(of: "packetsReceived", in: stream) + growth(of: "packetsLost", in: stream) > 0
    }

    /// The growth of a counter in the incoming streams that flow.
    private func growth(of counter: String) -> Double {
        streams("inbound-rtp").filter { flows($0) }.map { growth(of: counter, in: $0) }.reduce(0, +)
    }

    private func growth(of counter: String, in entry: WebRTCStatsEntry) -> Double {
        entry.numbers[counter, default: 0] - (earlierValue(of: counter, in: entry) ?? 0)
    }

    private func earlierValue(of counter: String, in entry: WebRTCStatsEntry) -> Double? {
        earlier.first { $0.id == entry.id }?.numbers[counter]
    }

    private func whole(_ value: Double) -> Int { Int(exactly: value.rounded()) ?? 0 }
}
