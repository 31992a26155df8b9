package com.ringfleet.webrtc

import java.nio.ByteBuffer
import org.webrtc.JavaI420Buffer
import org.webrtc.VideoFrame
import org.webrtc.VideoSink

/** The frames of a member's track. */
internal class RemoteVideo(val user: String, val streamId: String?, target: VideoSink) : HidableVideo(target)

/** Passes on the frames of a track. A renderer keeps its last frame, so hiding ends with a black frame. */
internal open class HidableVideo(private val target: VideoSink) : VideoSink {
    private var hidden = false

    /** The size of the last frame. The black frame has the same size, so that the app's layout stays. */
    private var width = 0
    private var height = 0

    @Synchronized
    override fun onFrame(frame: VideoFrame) {
        if (hidden) return
        width = frame.rotatedWidth
        height = frame.rotatedHeight
        target.onFrame(frame)
    }

    @Synchronized
    fun setHidden(next: Boolean) {
        if (next == hidden) return
        hidden = next
        if (hidden && width > 0) blackFrame().also(target::onFrame).release()
    }

    private fun blackFrame(): VideoFrame {
        val stride = (width + 1) / 2
        val luma = plane(width * height, 0)
        val chroma = plane(stride * ((height + 1) / 2), 128)
        val buffer = JavaI420Buffer.wrap(width, height, luma, width, chroma, stride, chroma, stride, null)
        return VideoFrame(buffer, 0, System.nanoTime())
    }

    private fun plane(size: Int, value: Int) =
        ByteBuffer.allocateDirect(size).apply { duplicate().put(ByteArray(size) { value.toByte() }) }
}
