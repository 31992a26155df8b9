package com.ringfleet.internal

import com.ringfleet.MediaStats
import com.ringfleet.MicrophoneState
import com.ringfleet.QualityReason

/**
 * Judges the statistics that the app reports, and sums them up for the call's record (docs/clients/protocol-calls.md,
 * "Quality"). It reads no clock.
 *
 * @param seatedAt when the leg answered or joined the call.
 */
internal class QualityMeter(private val seatedAt: Long) {
    /** The quality of the connection to one user. */
    private class Path {
        var reason: QualityReason? = null

        /** How many reports in a row have contradicted whether the path is poor. */
        private var against = 0

        fun follow(trouble: QualityReason?) {
            val agrees = (reason == null) == (trouble == null)
            val needed = if (reason == null) REPORTS_UNTIL_POOR else REPORTS_UNTIL_GOOD
            against++
            if (agrees || against >= needed) {
                reason = trouble
                against = 0
            }
        }
    }

    var reason: QualityReason? = null
        private set
    private val paths = mutableMapOf<String, Path>()
    private val peaks = mutableMapOf<QualityReason, Long>()
    private var connectMs = 0L
    private var received = 0L
    private var lost = 0L
    private var roundTripSum = 0L
    private var roundTrips = 0L
    private var relayed = false
    private var worstMicrophone = MicrophoneState.OK
    private var poorMs = 0L

    /** The time up to which [poorMs] is counted. */
    private var updatedAt = seatedAt

    /** Follows a change of the microphone, of a path, or of the users whose media is connected. */
    fun update(heard: Set<String>, microphone: MicrophoneState, now: Long) {
        if (heard.isNotEmpty() && connectMs == 0L) connectMs = (now - seatedAt).coerceIn(1, MAX_UINT32)
        poorMs = poorMsUntil(now)
        updatedAt = now
        worstMicrophone = maxOf(worstMicrophone, microphone)
        paths.keys.retainAll(heard)
        reason = when (microphone) {
            MicrophoneState.OK -> paths.values.mapNotNull { it.reason }.minOrNull()
            else -> QualityReason.MICROPHONE
        }
    }

    /** Applies a report about the connection to a user. [update] follows. */
    fun add(user: String, stats: MediaStats) {
        received = fit(received + fit(stats.received))
        lost = fit(lost + fit(stats.lost))
        if (stats.isRelayed) relayed = true
        if (stats.roundTripMs > 0) roundTrips++
        roundTripSum += fit(stats.roundTripMs)

        val troubles = troublesOf(stats)
        val path = paths.getOrPut(user, ::Path)
        path.follow(troubles.keys.minOrNull())
        if (path.reason == null) return
        for ((trouble, value) in troubles) peaks[trouble] = maxOf(peaks[trouble] ?: 0, value)
    }

    /** Returns the field `quality` of a Leg, for the call up to a time. */
    fun toJson(until: Long): Json? {
        if (connectMs == 0L && worstMicrophone == MicrophoneState.OK) return null
        return Json.of(
            "connectMs" to connectMs,
            "packetsReceived" to received,
            "packetsLost" to lost,
            "roundTripMs" to (roundTripSum + roundTrips / 2) / maxOf(roundTrips, 1),
            "relayed" to relayed,
            "poorMs" to poorMsUntil(until),
            "microphone" to worstMicrophone.wireName,
            "peakIncomingLoss" to peaks[QualityReason.INCOMING_LOSS],
            "peakOutgoingLoss" to peaks[QualityReason.OUTGOING_LOSS],
            "peakRoundTripMs" to peaks[QualityReason.DELAY],
        )
    }

    private fun poorMsUntil(time: Long) = if (reason == null) poorMs else fit(poorMs + time - updatedAt)

    /** Returns the values of a report that have reached their limits. */
    private fun troublesOf(stats: MediaStats): Map<QualityReason, Long> = buildMap {
        val missing = fit(stats.lost)
        val incomingLoss = if (missing < MIN_LOST_PACKETS) 0 else 100 * missing / (missing + fit(stats.received))
        val outgoingLoss = minOf(stats.outgoingLoss, 100).toLong()
        if (incomingLoss >= LOSS_PERCENT) put(QualityReason.INCOMING_LOSS, incomingLoss)
        if (outgoingLoss >= LOSS_PERCENT) put(QualityReason.OUTGOING_LOSS, outgoingLoss)
        if (stats.roundTripMs >= ROUND_TRIP_MS) put(QualityReason.DELAY, fit(stats.roundTripMs))
    }

    /** A node closes the connection for a number that does not fit into its field. */
    private fun fit(value: Long) = value.coerceIn(0, MAX_UINT32)

    private companion object {
        const val LOSS_PERCENT = 8

        /** Fewer lost packets in one report prove nothing. */
        const val MIN_LOST_PACKETS = 3
        const val ROUND_TRIP_MS = 600
        const val REPORTS_UNTIL_POOR = 2
        const val REPORTS_UNTIL_GOOD = 3
    }
}
