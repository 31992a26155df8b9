package com.ringfleet.telecom

import android.media.AudioManager
import android.media.ToneGenerator
import com.ringfleet.internal.logFailure

/** The tone that a caller hears while the other side's phone rings. */
internal class Ringback {
    private var tone: ToneGenerator? = null

    fun setPlaying(playing: Boolean) {
        if (playing == (tone != null)) return
        tone?.release()
        tone = null
        if (!playing) return
        // The constructor throws if the device has no free audio track.
        logFailure("ToneGenerator") { tone = ToneGenerator(AudioManager.STREAM_VOICE_CALL, VOLUME_PERCENT) }
        tone?.startTone(ToneGenerator.TONE_SUP_RINGTONE)
    }

    private companion object {
        const val VOLUME_PERCENT = 80
    }
}
