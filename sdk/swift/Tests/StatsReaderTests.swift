import Testing

@testable import Ringfleet

struct StatsReaderTests {
    @Test func aMeasurementCountsOnce() {
        var reader = StatsReader()
        let entry = WebRTCStatsEntry.init
        for (round, count) in [(1, 1), (2, 1), (3, 2)] {
            let stats = reader.read([
                entry("out", "outbound-rtp", ["packetsSent": 100 * round]),
                entry("theirs", "remote-inbound-rtp", ["fractionLost": 0.22, "packetsLost": count]),
                entry("transport", "transport", ["selectedCandidatePairId": "pair"]),
                entry("pair", "candidate-pair", ["currentRoundTripTime": 0.7, "responsesReceived": count]),
            ])
            let isRepeated = round == 2
            #expect(stats.isOutgoingLossRepeated == isRepeated)
            #expect(stats.roundTrip == (isRepeated ? nil : Duration.milliseconds(700)))
        }
    }

    @Test(arguments: [(100, 25, 1500), (10, 25, 0), (0, 0, 0)])
    func lateSoundCountsButAPauseDoesNot(packets: Int, concealed: Int, lateMs: Int) {
        let values: [String: Any] = [
            "packetsReceived": packets, "totalSamplesReceived": 1000, "concealedSamples": 250,
            "silentConcealedSamples": 200, "jitterBufferEmittedCount": 1000, "jitterBufferDelay": 1500,
        ]
        var reader = StatsReader()
        let stats = reader.read([WebRTCStatsEntry(id: "in", type: "inbound-rtp", values: values)])
        let late = stats.roundTrip ?? .zero
        #expect(stats.concealed == concealed)
        #expect(late == .milliseconds(lateMs))
    }
}
