package com.ringfleet.internal

import com.ringfleet.MediaState
import com.ringfleet.MicrophoneSilence
import com.ringfleet.MicrophoneState

/** What the app has reported about the media of a call. All legs of the call share it. */
internal class Media {
    var state: MediaState? = null
        private set

    /** When the app reported the state. */
    var since = 0L
        private set

    /** How long the device has slept without a connection after [since]. */
    var sleptMs = 0L
    var inputs = Inputs()
    var cameraStopped = false
    var reportedSilence: MicrophoneSilence? = null

    /** A silent microphone is no trouble while the user does not want to be heard, or while it has a worse trouble. */
    val silence: MicrophoneSilence?
        get() = reportedSilence.takeUnless { inputs.muted || inputs.held || inputs.microphone != MicrophoneState.OK }

    /** The inputs that the others see. */
    val sentInputs: Inputs get() = inputs.copy(cameraOff = inputs.cameraOff || cameraStopped, silence = silence)

    val hasConnected: Boolean get() = state == MediaState.CONNECTED || state == MediaState.STOPPED
    val wireName: String? get() = state?.let { "MEDIA_${if (hasConnected) it else MediaState.CONNECTING}" }

    fun report(connected: Boolean, now: Long) {
        val next = when {
            connected -> MediaState.CONNECTED
            hasConnected -> MediaState.STOPPED
            else -> state ?: MediaState.CONNECTING
        }
        if (next == state) return
        state = next
        since = now
        sleptMs = 0
    }

    /** Lets media fail that has not connected in time, and returns the next deadline. */
    fun advance(answeredAt: Long, now: Long): Long {
        if (state != MediaState.CONNECTING) return NEVER
        val failsAt = maxOf(answeredAt, since) + CONNECT_MS
        if (now < failsAt) return failsAt
        state = MediaState.FAILED
        return NEVER
    }

    private companion object {
        const val CONNECT_MS = 15_000L
    }
}
