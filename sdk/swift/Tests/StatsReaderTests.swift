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

    @Test func aTrackThatHasEndedIsNoLossAndHidesNoLoss() {
        var reader = StatsReader()
        let entry = WebRTCStatsEntry.init
        var stats = Call.Stats()
        for round in 1...2 {
            let (packets, samples) = (100 * round, 1000 * round)
            let ended: [String: Any] = [
                "packetsReceived": 100, "totalSamplesReceived": samples, "concealedSamples": samples,
            ]
            stats = reader.read([
                entry("old in", "inbound-rtp", ended),
                entry("in", "inbound-rtp", ["packetsReceived": packets, "totalSamplesReceived": samples]),
                entry("old out", "outbound-rtp", ["packetsSent": 100]),
                entry("out", "outbound-rtp", ["packetsSent": packets]),
                entry("old theirs", "remote-inbound-rtp", ["localId": "old out", "fractionLost": 0]),
                entry("theirs", "remote-inbound-rtp", ["localId": "out", "fractionLost": 0.2]),
            ])
        }
        #expect(stats.concealed == 0)
        #expect(stats.outgoingLoss == 20)
    }
}
