package com.ringfleet.internal

import com.ringfleet.MediaConnection.StatsEntry
import org.junit.Assert.assertEquals
import org.junit.Test

class StatsReaderTest {
    @Test
    fun `a measurement counts once`() {
        val reader = StatsReader()
        val seen = listOf(1, 1, 2).mapIndexed { round, n ->
            val entries = listOf(
                StatsEntry("out", "outbound-rtp", mapOf("packetsSent" to 100 * (round + 1))),
                StatsEntry("theirs", "remote-inbound-rtp", mapOf("fractionLost" to 0.22, "packetsLost" to n)),
                StatsEntry("transport", "transport", mapOf("selectedCandidatePairId" to "pair")),
                StatsEntry("pair", "candidate-pair", mapOf("currentRoundTripTime" to 0.7, "responsesReceived" to n)),
            )
            reader.read(entries).run { isOutgoingLossRepeated to roundTripMs }
        }
        assertEquals(listOf(false to 700L, true to 0L, false to 700L), seen)
    }

    @Test
    fun `late sound counts, but a pause does not`() {
        val seen = listOf(100, 10, 0).map { packets ->
            val values = mapOf(
                "packetsReceived" to packets,
                "totalSamplesReceived" to 1_000,
                "concealedSamples" to 250,
                "silentConcealedSamples" to 200,
                "jitterBufferEmittedCount" to 1_000,
                "jitterBufferDelay" to 1_500,
            )
            StatsReader().read(listOf(StatsEntry("in", "inbound-rtp", values))).run { concealed to roundTripMs }
        }
        assertEquals(listOf(25 to 1_500L, 25 to 0L, 0 to 0L), seen)
    }

    @Test
    fun `a track that has ended is no loss, and hides no loss`() {
        val reader = StatsReader()
        val stats = listOf(1, 2).map { n ->
            val samples = "totalSamplesReceived" to 1_000 * n
            val madeUp = "concealedSamples" to 1_000 * n
            val entries = listOf(
                StatsEntry("old in", "inbound-rtp", mapOf("packetsReceived" to 100, samples, madeUp)),
                StatsEntry("in", "inbound-rtp", mapOf("packetsReceived" to 100 * n, samples)),
                StatsEntry("old out", "outbound-rtp", mapOf("packetsSent" to 100)),
                StatsEntry("out", "outbound-rtp", mapOf("packetsSent" to 100 * n)),
                StatsEntry("old theirs", "remote-inbound-rtp", mapOf("localId" to "old out", "fractionLost" to 0)),
                StatsEntry("theirs", "remote-inbound-rtp", mapOf("localId" to "out", "fractionLost" to 0.2)),
            )
            reader.read(entries)
        }.last()
        assertEquals(0 to 20, stats.concealed to stats.outgoingLoss)
    }
}
