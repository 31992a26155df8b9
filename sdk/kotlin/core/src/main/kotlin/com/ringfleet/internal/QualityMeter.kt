package com.ringfleet.internal

import com.ringfleet.MediaStats
import com.ringfleet.MicrophoneSilence
import com.ringfleet.MicrophoneState
import com.ringfleet.QualityReason

/**
 * Judges the statistics that the app reports, and sums them up for the call's record (docs/clients/protocol-calls.md,
 * "Quality"). It reads no clock.
 *
 * @param seatedAt when the leg answered or joined the call.
 */
internal class QualityMeter(private val seatedAt: Long) {
    /** A run of bad values of one trouble on one connection. */
    private class Streak {
        private var bad = 0
        private var reportsSinceBad = 0

        /** Whether a good value has followed the last bad value. */
        private var improved = false

        val isPoor: Boolean get() = bad >= REPORTS_UNTIL_POOR

        /** Applies a value of [troublesOf]. */
        fun follow(value: Long?) {
            if (value != null) improved = value == 0L
            if (value != null && value > 0) {
                bad++
                reportsSinceBad = 0
            } else {
                val needed = if (improved) REPORTS_UNTIL_GOOD else REPORTS_UNTIL_EXPIRED
                if (++reportsSinceBad >= needed) bad = 0
            }
        }
    }

    var reason: QualityReason? = null
        private set
    private val paths = mutableMapOf<String, MutableMap<QualityReason, Streak>>()
    private val peaks = mutableMapOf<QualityReason, Long>()
    private var connectMs = 0L
    private var received = 0L
    private var lost = 0L
    private var roundTripSum = 0L
    private var roundTrips = 0L
    private var relayed = false
    private var worstMicrophone = MicrophoneState.OK
    private var worstSilence: MicrophoneSilence? = null
    private var poorMs = 0L

    /** The time up to which [poorMs] is counted. */
    private var updatedAt = seatedAt

    /** Follows a change of the microphone, of a path, or of the users whose media is connected. */
    fun update(heard: Set<String>, microphone: MicrophoneState, silence: MicrophoneSilence?, now: Long) {
        if (heard.isNotEmpty() && connectMs == 0L) connectMs = (now - seatedAt).coerceIn(1, MAX_UINT32)
        poorMs = poorMsUntil(now)
        updatedAt = now
        worstMicrophone = maxOf(worstMicrophone, microphone)
        worstSilence = listOfNotNull(worstSilence, silence).maxOrNull()
        paths.keys.retainAll(heard)
        val worst = paths.values.flatMap { path -> path.filterValues { it.isPoor }.keys }.minOrNull()
        reason = if (microphone == MicrophoneState.OK && silence == null) worst else QualityReason.MICROPHONE
    }

    /** Applies a report about the connection to a user. [update] follows. */
    fun add(user: String, stats: MediaStats, paused: Boolean) {
        received = fit(received + fit(stats.received))
        lost = fit(lost + fit(stats.lost))
        if (stats.isRelayed) relayed = true
        if (stats.roundTripMs > 0) roundTrips++
        roundTripSum += fit(stats.roundTripMs)

        val path = paths.getOrPut(user) { mutableMapOf() }
        for ((trouble, value) in troublesOf(stats, paused)) {
            val streak = path.getOrPut(trouble, ::Streak)
            streak.follow(value)
            if (streak.isPoor) peaks[trouble] = maxOf(peaks[trouble] ?: 0, value ?: 0)
        }
    }

    /** Returns the field `quality` of a Leg, for the call up to a time. */
    fun toJson(until: Long): Json? {
        if (connectMs == 0L && worstMicrophone == MicrophoneState.OK && worstSilence == null) return null
        return Json.of(
            "connectMs" to connectMs,
            "packetsReceived" to received,
            "packetsLost" to lost,
            "roundTripMs" to (roundTripSum + roundTrips / 2) / maxOf(roundTrips, 1),
            "relayed" to relayed,
            "poorMs" to poorMsUntil(until),
            "microphone" to worstMicrophone.wireName,
            "microphoneSilence" to worstSilence?.wireName,
            "peakIncomingLoss" to peaks[QualityReason.INCOMING_LOSS],
            "peakOutgoingLoss" to peaks[QualityReason.OUTGOING_LOSS],
            "peakRoundTripMs" to peaks[QualityReason.DELAY],
        )
    }

    private fun poorMsUntil(time: Long) = if (reason == null) poorMs else fit(poorMs + time - updatedAt)

    /** Returns each value of a report that has reached its limit, 0 for a good value, and null for no new value. */
    private fun troublesOf(stats: MediaStats, paused: Boolean): Map<QualityReason, Long?> {
        val missing = fit(stats.lost)
        val lostPercent = if (missing < MIN_LOST_PACKETS) 0 else 100 * missing / (missing + fit(stats.received))
        // A decoder also makes up sound when the sender pauses on purpose.
        val concealed = if (paused) 0 else stats.concealed.toLong()
        val outgoingLoss = badLoss(stats.outgoingLoss.toLong())
        val delay = if (stats.roundTripMs >= ROUND_TRIP_MS) fit(stats.roundTripMs) else 0
        return mapOf(
            // A lost packet is concealed too, so a sum would count it twice.
            QualityReason.INCOMING_LOSS to badLoss(maxOf(lostPercent, concealed)),
            QualityReason.OUTGOING_LOSS to outgoingLoss.takeUnless { stats.isOutgoingLossRepeated },
            QualityReason.DELAY to delay.takeIf { stats.roundTripMs > 0 },
        )
    }

    private fun badLoss(percent: Long): Long = if (percent >= LOSS_PERCENT) minOf(percent, 100) else 0

    /** A node closes the connection for a number that does not fit into its field. */
    private fun fit(value: Long) = value.coerceIn(0, MAX_UINT32)

    private companion object {
        const val LOSS_PERCENT = 8

        /** Fewer lost packets in one report prove nothing. */
        const val MIN_LOST_PACKETS = 3
        const val ROUND_TRIP_MS = 600

        /** One short gap can spoil two reports, so it takes three. */
        const val REPORTS_UNTIL_POOR = 3
        const val REPORTS_UNTIL_GOOD = 3

        /** A bad value expires if nothing is measured for this many reports. RTCP reports are up to 7.5 s apart. */
        const val REPORTS_UNTIL_EXPIRED = 5
    }
}
