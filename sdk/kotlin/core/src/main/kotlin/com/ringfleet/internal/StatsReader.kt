package com.ringfleet.internal

import com.ringfleet.MediaConnection.StatsEntry
import com.ringfleet.MediaStats
import kotlin.math.sqrt

/** Turns the statistics of one WebRTC connection into reports for `Call.reportStats`. */
internal class StatsReader {
    private var earlier = emptyMap<String, StatsEntry>()
    private var current = emptyMap<String, StatsEntry>()

    /** Returns what has happened on the connection since the last entries. */
    fun read(entries: List<StatsEntry>): MediaStats {
        earlier = current
        current = entries.associateBy { it.id }
        val pair = entries.firstNotNullOfOrNull { it.linked("selectedCandidatePairId") }
        val ends = listOfNotNull(pair?.linked("localCandidateId"), pair?.linked("remoteCandidateId"))
        val remote = streams("remote-inbound-rtp").firstOrNull(::isCurrent)
        val fractionLost = remote?.number("fractionLost") ?: 0.0
        val packets = inbound("packetsReceived") + inbound("packetsLost")
        val plays = inbound("totalSamplesReceived") > 0
        return MediaStats(
            received = inbound("packetsReceived").toLong(),
            lost = inbound("packetsLost").toLong(),
            concealed = if (plays) concealedPercent() else 0,
            outgoingLoss = Math.round(100 * fractionLost).toInt(),
            isOutgoingLossRepeated = if (fractionLost > 0) isRepeated(remote, "packetsLost") else remote == null,
            roundTripMs = roundTripMs(pair, remote, lateMs = if (plays && packets >= MIN_SENT) lateMs() else 0),
            isRelayed = ends.any { it.values["candidateType"] == "relay" || it.values["relayProtocol"] != null },
        )
    }

    /** Returns how loud both sides were between the last two entries. */
    fun levels(): SoundLevels {
        val source = streams("media-source").firstOrNull()
        val peer = streams("inbound-rtp").mapNotNull(::levelOf).maxOrNull()
        return SoundLevels(source?.values?.get("trackIdentifier"), source?.let(::levelOf), peer)
    }

    private fun levelOf(stream: StatsEntry): Double? {
        val energy = stream.growth("totalAudioEnergy") ?: return null
        val seconds = stream.growth("totalSamplesDuration") ?: return null
        return if (seconds > 0 && energy >= 0) sqrt(energy / seconds) else null
    }

    private fun concealedPercent(): Int {
        val share = inbound("concealedSamples") / inbound("totalSamplesReceived")
        return Math.round(100 * share).toInt()
    }

    /** Returns how long the sound has waited in the jitter buffer if that was too long, and otherwise 0. */
    private fun lateMs(): Long {
        val emitted = inbound("jitterBufferEmittedCount")
        val waitMs = if (emitted > 0) Math.round(SECOND_MS * inbound("jitterBufferDelay") / emitted) else 0
        return if (waitMs >= MIN_LATE_MS) waitMs else 0
    }

    private fun roundTripMs(pair: StatsEntry?, remote: StatsEntry?, lateMs: Long): Long {
        val ofPair = pair?.number("currentRoundTripTime")
        val seconds = ofPair ?: remote?.number("roundTripTime") ?: return lateMs
        val repeated = when (ofPair) {
            null -> isRepeated(remote, "roundTripTimeMeasurements")
            else -> isRepeated(pair, "responsesReceived")
        }
        return if (repeated && lateMs == 0L) 0 else maxOf(Math.round(SECOND_MS * seconds), 1) + lateMs
    }

    /** WebRTC shows a measurement until it has the next one, which takes several reports. */
    private fun isRepeated(entry: StatsEntry?, counter: String): Boolean {
        val count = entry?.number(counter) ?: return false
        return count == earlier[entry.id]?.number(counter)
    }

    /** Video repeats its lost packets, which blurs its counters. So it counts only if there is no audio. */
    private fun streams(type: String): List<StatsEntry> {
        val all = current.values.filter { it.type == type }
        return all.filter { it.values["kind"] == "audio" }.ifEmpty { all }
    }

    /** Whether the outgoing stream that the peer reports on is still being sent. */
    private fun isCurrent(remote: StatsEntry): Boolean {
        val localId = remote.values["localId"]
        val outbound = streams("outbound-rtp").filter { localId == null || it.id == localId }
        return growth(outbound, "packetsSent") >= MIN_SENT
    }

    /** A track that has ended keeps its entry, and WebRTC conceals all of its sound. With DTX a few packets come. */
    private fun flows(stream: StatsEntry): Boolean {
        val packets = listOf("packetsReceived", "packetsLost").sumOf { stream.growth(it) ?: 0.0 }
        return packets > 0
    }

    private fun inbound(counter: String) = growth(streams("inbound-rtp").filter(::flows), counter)

    private fun growth(streams: List<StatsEntry>, counter: String): Double = streams.sumOf { it.growth(counter) ?: 0.0 }

    private fun StatsEntry.growth(counter: String) = number(counter)?.minus(earlier[id]?.number(counter) ?: 0.0)

    private fun StatsEntry.number(name: String) = (values[name] as? Number)?.toDouble()

    private fun StatsEntry.linked(name: String) = (values[name] as? String)?.let(current::get)

    private companion object {
        /** While a side sends fewer packets between two reports, the figures for them are unreliable. */
        const val MIN_SENT = 25

        /** A shorter wait in the jitter buffer may be left over from one short gap. */
        const val MIN_LATE_MS = 1_000
    }
}
