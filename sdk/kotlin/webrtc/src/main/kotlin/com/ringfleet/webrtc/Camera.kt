package com.ringfleet.webrtc

import android.content.Context
import org.webrtc.Camera2Enumerator
import org.webrtc.CameraVideoCapturer
import org.webrtc.PeerConnectionFactory
import org.webrtc.SurfaceTextureHelper
import org.webrtc.VideoTrack

/** The video track of this side. It starts with the front camera, and has no frames on a device without a camera. */
internal class Camera(context: Context, factory: PeerConnectionFactory, private val onChange: () -> Unit) {
    private val source = factory.createVideoSource(false)
    private val textures: SurfaceTextureHelper? = SurfaceTextureHelper.create("ringfleet-camera", CallMedia.eglContext)
    private val capturer = with(Camera2Enumerator(context)) {
        deviceNames.maxByOrNull(::isFrontFacing)?.let { createCapturer(it, Events()) }
    }?.apply { initialize(textures, context, source.capturerObserver) }
    private var running = false

    /** Whether the camera is missing, or Android has refused or taken it. A change calls [onChange]. */
    @Volatile
    var hasFailed = capturer == null
        private set

    val track: VideoTrack = factory.createVideoTrack("video", source)

    init {
        track.addSink { setFailed(false) } // no event tells of the end of a freeze
    }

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

    private fun setFailed(failed: Boolean) {
        if (failed == hasFailed) return
        hasFailed = failed
        onChange()
    }

    private inner class Events : CameraVideoCapturer.CameraEventsHandler {
        override fun onCameraError(description: String?) = setFailed(true)

        override fun onCameraDisconnected() = setFailed(true)

        override fun onCameraFreezed(description: String?) = setFailed(true)

        override fun onFirstFrameAvailable() = setFailed(false)

        override fun onCameraOpening(name: String?) = Unit

        override fun onCameraClosed() = Unit
    }

    private companion object {
        const val WIDTH = 1280
        const val HEIGHT = 720
        const val FRAMES_PER_SECOND = 30
    }
}
