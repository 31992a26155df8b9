package com.ringfleet.webrtc

import android.content.Context
import org.webrtc.Camera2Enumerator
import org.webrtc.PeerConnectionFactory
import org.webrtc.SurfaceTextureHelper
import org.webrtc.VideoTrack

/** The video track of this side. It starts with the front camera, and has no frames on a device without a camera. */
internal class Camera(context: Context, factory: PeerConnectionFactory) {
    private val source = factory.createVideoSource(false)
    private val textures: SurfaceTextureHelper? = SurfaceTextureHelper.create("ringfleet-camera", CallMedia.eglContext)
    private val capturer = with(Camera2Enumerator(context)) {
        deviceNames.maxByOrNull(::isFrontFacing)?.let { createCapturer(it, null) }
    }?.apply { initialize(textures, context, source.capturerObserver) }
    private var running = false

    val track: VideoTrack = factory.createVideoTrack("video", source)

    /** A start is repeated, because Android may have refused or taken the camera. An open capturer ignores it. */
    fun setRunning(next: Boolean) {
        if (!next && !running) return
        running = next
        track.setEnabled(next)
        if (next) capturer?.startCapture(WIDTH, HEIGHT, FRAMES_PER_SECOND) else capturer?.stopCapture()
    }

    fun switch() {
        capturer?.switchCamera(null)
    }

    fun close() {
        setRunning(false)
        capturer?.dispose()
        track.dispose()
        source.dispose()
        textures?.dispose()
    }

    private companion object {
        const val WIDTH = 1280
        const val HEIGHT = 720
        const val FRAMES_PER_SECOND = 30
    }
}
