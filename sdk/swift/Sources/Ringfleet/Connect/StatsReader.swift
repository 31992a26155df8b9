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
    /// While this side sends fewer packets between two reports, the other side's figure for them is unreliable.
    private static let minSent = 25

    private var earlier: [WebRTCStatsEntry] = []
    private var current: [WebRTCStatsEntry] = []

    /// Returns what has happened on the connection since the last entries.
    mutating func read(_ entries: [WebRTCStatsEntry]) -> Call.Stats {
        (earlier, current) = (current, entries)
        let pair = entry(entries.compactMap { $0.texts["selectedCandidatePairId"] }.first)
        let ends = ["localCandidateId", "remoteCandidateId"].compactMap { entry(pair?.texts[$0]) }
        let sends = growth(of: "packetsSent", in: "outbound-rtp") >= Self.minSent
        let remote = sends ? streams("remote-inbound-rtp").first : nil
        let roundTrip = pair?.numbers["currentRoundTripTime"] ?? remote?.numbers["roundTripTime"]

        var stats = Call.Stats()
        stats.received = growth(of: "packetsReceived", in: "inbound-rtp")
        stats.lost = growth(of: "packetsLost", in: "inbound-rtp")
        stats.outgoingLoss = whole(100 * (remote?.numbers["fractionLost"] ?? 0))
        if let roundTrip { stats.roundTrip = .milliseconds(max(whole(1000 * roundTrip), 1)) }
        stats.isRelayed = ends.contains { $0.texts["candidateType"] == "relay" || $0.texts["relayProtocol"] != nil }
        return stats
    }

    private func entry(_ id: String?) -> WebRTCStatsEntry? { current.first { $0.id == id } }

    /// Video repeats its lost packets, which blurs its counters. So it counts only if there is no audio.
    private func streams(_ type: String) -> [WebRTCStatsEntry] {
        let all = current.filter { $0.type == type }
        let audio = all.filter { $0.texts["kind"] == "audio" }
        return audio.isEmpty ? all : audio
    }

    private func growth(of counter: String, in type: String) -> Int {
        var sum = 0.0
        for stream in streams(type) {
            let before = earlier.first { $0.id == stream.id }?.numbers[counter] ?? 0
            sum += stream.numbers[counter, default: 0] - before
        }
        return whole(sum)
    }

    private func whole(_ value: Double) -> Int { Int(exactly: value.rounded()) ?? 0 }
}
