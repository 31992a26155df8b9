package com.ringfleet.webrtc

import android.content.Context
import org.webrtc.AudioTrack
import org.webrtc.DefaultVideoDecoderFactory
import org.webrtc.DefaultVideoEncoderFactory
import org.webrtc.MediaConstraints
import org.webrtc.PeerConnectionFactory
import org.webrtc.audio.JavaAudioDeviceModule

/**
 * The tracks of one call. They outlive a connection, because the other side may restart or move.
 *
 * @param onChange is called on a thread of libwebrtc when a device has failed or has recovered.
 */
internal class Devices(context: Context, video: Boolean, onChange: () -> Unit) {
    val factory = shared(context)
    private val source = factory.createAudioSource(MediaConstraints())
    val microphone: AudioTrack = factory.createAudioTrack("audio", source)
    val camera = if (video) Camera(context, factory, onChange) else null

    @Volatile
    var canRecord = true
        private set
    private val onRecording = { works: Boolean ->
        canRecord = works
        onChange()
    }

    init {
        Recorder.listeners += onRecording
    }

    fun close() {
        Recorder.listeners -= onRecording
        camera?.close()
        microphone.dispose()
        source.dispose()
    }

    private companion object {
        private var instance: PeerConnectionFactory? = null

        /** All calls share one factory, because it owns the audio device and three threads. */
        @Synchronized
        fun shared(context: Context) = instance ?: create(context).also { instance = it }

        private fun create(context: Context): PeerConnectionFactory {
            val options = PeerConnectionFactory.InitializationOptions.builder(context).createInitializationOptions()
            PeerConnectionFactory.initialize(options)
            val audio = JavaAudioDeviceModule.builder(context)
                .setAudioRecordErrorCallback(Recorder)
                .setAudioRecordStateCallback(Recorder)
                .createAudioDeviceModule()
            return PeerConnectionFactory.builder()
                .setAudioDeviceModule(audio)
                .setVideoEncoderFactory(DefaultVideoEncoderFactory(CallMedia.eglContext, true, true))
                .setVideoDecoderFactory(DefaultVideoDecoderFactory(CallMedia.eglContext))
                .createPeerConnectionFactory()
        }
    }
}
