package com.ringfleet.webrtc

import java.util.concurrent.CopyOnWriteArraySet
import org.webrtc.audio.JavaAudioDeviceModule

/** Knows whether libwebrtc can record. All calls share it, because they share the audio device. */
internal object Recorder :
    JavaAudioDeviceModule.AudioRecordErrorCallback,
    JavaAudioDeviceModule.AudioRecordStateCallback {
    /** Each gets whether the recording works, on a thread of libwebrtc. */
    val listeners = CopyOnWriteArraySet<(Boolean) -> Unit>()

    override fun onWebRtcAudioRecordInitError(message: String?) = tell(works = false)

    override fun onWebRtcAudioRecordStartError(
        code: JavaAudioDeviceModule.AudioRecordStartErrorCode?,
        message: String?,
    ) = tell(works = false)

    override fun onWebRtcAudioRecordError(message: String?) = tell(works = false)

    override fun onWebRtcAudioRecordStart() = tell(works = true)

    override fun onWebRtcAudioRecordStop() = Unit

    private fun tell(works: Boolean) = listeners.forEach { it(works) }
}
