package com.ringfleet.internal

import com.ringfleet.MediaConnection.StatsEntry
import com.ringfleet.MediaStats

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
        val sends = growth("outbound-rtp", "packetsSent") >= MIN_SENT
        val remote = streams("remote-inbound-rtp").firstOrNull().takeIf { sends }
        val roundTrip = pair?.number("currentRoundTripTime") ?: remote?.number("roundTripTime")
        return MediaStats(
            received = growth("inbound-rtp", "packetsReceived"),
            lost = growth("inbound-rtp", "packetsLost"),
            outgoingLoss = Math.round(100 * (remote?.number("fractionLost") ?: 0.0)).toInt(),
            roundTripMs = roundTrip?.let { maxOf(Math.round(SECOND_MS * it), 1) } ?: 0,
            isRelayed = ends.any { it.values["candidateType"] == "relay" || it.values["relayProtocol"] != null },
        )
    }

    /** Video repeats its lost packets, which blurs its counters. So it counts only if there is no audio. */
    private fun streams(type: String): List<StatsEntry> {
        val all = current.values.filter { it.type == type }
        return all.filter { it.values["kind"] == "audio" }.ifEmpty { all }
    }

    private fun growth(type: String, counter: String) =
        streams(type).sumOf { (it.number(counter) ?: 0.0) - (earlier[it.id]?.number(counter) ?: 0.0) }.toLong()

    private fun StatsEntry.number(name: String) = (values[name] as? Number)?.toDouble()

    private fun StatsEntry.linked(name: String) = (values[name] as? String)?.let(current::get)

    private companion object {
        /** While this side sends fewer packets between two reports, the other side's figure for them is unreliable. */
        const val MIN_SENT = 25
    }
}
