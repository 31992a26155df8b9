package com.ringfleet.internal

import com.ringfleet.Call
import com.ringfleet.CallState
import com.ringfleet.MediaState
import com.ringfleet.MicrophoneSilence

/**
 * How loud the two sides of a connection are, from 0 to 1. A level is null if it is not known.
 *
 * @property track the id of this side's audio track.
 */
internal class SoundLevels(val track: Any?, val own: Double?, val peer: Double?)

/**
 * Reports an open microphone that gives no sound (docs/apps/quality.md, "A silent microphone"). It runs on the queue of
 * the listeners.
 */
internal class MicrophoneWatcher(private val call: Call) {
    /** The last levels of each connection that carries sound. */
    private val levels = LinkedHashMap<Link, SoundLevels>()
    private var signal: TrackSignal? = null

    /** Only a change is reported, so that the app's own reports stay. */
    private var reported: MicrophoneSilence? = null

    private val isWatching: Boolean
        get() {
            val silentOnPurpose = call.isMuted || call.isHeld || call.isPeerHeld
            return call.state.value == CallState.ACTIVE && call.media == MediaState.CONNECTED && !silentOnPurpose
        }

    /** Takes the levels of a link's connection, or null if that connection carries no sound. */
    fun note(link: Link, reading: SoundLevels?) {
        if (reading == null) levels.remove(link) else levels[link] = reading
        // All connections send the same microphone, so only the readings of one connection count.
        val counts = reading === levels.values.find { it.own != null }
        if (reading?.own != null && counts && isWatching) add(reading.track, reading.own)
        followCall()
    }

    fun followCall() {
        if (!isWatching) signal?.zeroReadings = 0
        val silence = MicrophoneSilence.NO_SIGNAL.takeIf { signal?.isMissing == true }
        if (silence == reported) return
        reported = silence
        call.reportMicrophoneSilence(silence)
    }

    private fun add(track: Any?, level: Double) {
        val isFirst = signal == null && call.talkMs < GREETING_MS
        signal = signal?.takeIf { it.track == track } ?: TrackSignal(track, isFirst)
        val others = levels.values.mapNotNull { it.peer }.maxOrNull()
        // A transfer makes a call of two that has a group's id.
        signal?.add(level, others, isGroup = call.isOpen || call.members.value.count { it.isInCall } > 1)
    }
}

/**
 * Judges the levels of one track. A headset with a noise gate delivers zeros while its owner listens, like a dead
 * microphone. So zeros count only if the track has passed on the room's noise before, or has never given any signal
 * although its user is expected to speak.
 *
 * @param isFirst whether the call has begun with this track.
 */
private class TrackSignal(val track: Any?, private val isFirst: Boolean) {
    var zeroReadings = 0
    private var noiseReadings = 0
    private var ungated = false
    private var heard = false

    val isMissing: Boolean get() = zeroReadings >= READINGS_UNTIL_SILENT

    fun add(level: Double, others: Double?, isGroup: Boolean) {
        noiseReadings = if (level >= MIN_NOISE && level < MIN_SPEECH) noiseReadings + 1 else 0
        if (level >= MIN_SIGNAL) {
            if (zeroReadings > 0) ungated = false // the zeros may have come from a gate after all
            if (noiseReadings >= READINGS_UNTIL_UNGATED) ungated = true
            heard = true
            zeroReadings = 0
            return
        }
        // Everybody says hello in a call of two. Otherwise a user may only listen, for as long as another user speaks.
        val owesGreeting = isFirst && !isGroup
        val othersQuiet = others != null && others < MIN_SPEECH
        val suspect = if (heard) ungated else owesGreeting || othersQuiet
        zeroReadings = if (suspect || isMissing) zeroReadings + 1 else 0
    }

    private companion object {
        const val READINGS_UNTIL_SILENT = 5
        const val READINGS_UNTIL_UNGATED = 3
        const val MIN_SIGNAL = 1e-7

        /** The noise of a room lies between this level and [MIN_SPEECH]. */
        const val MIN_NOISE = 0.0001
        const val MIN_SPEECH = 0.03
    }
}

/** A user whose sound begins later, for example after a move, may have said hello already. */
private const val GREETING_MS = 30_000
