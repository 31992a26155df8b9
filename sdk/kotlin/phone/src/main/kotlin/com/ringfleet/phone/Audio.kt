package com.ringfleet.phone

import dev.onvoid.webrtc.PeerConnectionFactory
import dev.onvoid.webrtc.RTCPeerConnection
import dev.onvoid.webrtc.RTCStatsReport
import dev.onvoid.webrtc.RTCStatsType
import dev.onvoid.webrtc.media.audio.AudioTrack
import dev.onvoid.webrtc.media.audio.AudioTrackSink
import dev.onvoid.webrtc.media.audio.CustomAudioSource
import dev.onvoid.webrtc.media.audio.HeadlessAudioDeviceModule
import java.nio.ByteBuffer
import java.nio.ByteOrder
import java.util.concurrent.CompletableFuture
import kotlin.concurrent.fixedRateTimer
import kotlin.math.PI
import kotlin.math.abs
import kotlin.math.sin

private const val RATE = 48_000
private const val FRAMES = RATE / 100
private const val TONE_HZ = 440

/**
 * A microphone that hears a tone. libwebrtc starts the device's own recording when it begins to send, and aborts if the
 * device and the tone deliver audio at the same time. So the tone waits until that recording has started and stopped.
 */
class Audio {
    private val device = HeadlessAudioDeviceModule()
    val factory = PeerConnectionFactory(device)
    private val source = CustomAudioSource()
    val track: AudioTrack = factory.createAudioTrack("tone", source)
    private var position = 0L
    private var connection: RTCPeerConnection? = null
    private var playing = false

    init {
        fixedRateTimer(daemon = true, period = 10) { push() }
    }

    /** Sends the tone on this connection from its first packet on. Null stops the tone. */
    @Synchronized
    fun sendOn(next: RTCPeerConnection?) {
        connection = next
        playing = false
    }

    /** Makes a change that may start the device's own recording, and stops that recording again. */
    @Synchronized
    fun <T> change(block: () -> T): T = block().also { if (playing) device.stopRecording() }

    @Synchronized
    private fun push() {
        if (!playing) {
            if (connection?.let(::hasSent) != true) return
            device.stopRecording()
            playing = true
        }
        val samples = ByteBuffer.allocate(FRAMES * 2).order(ByteOrder.LITTLE_ENDIAN)
        repeat(FRAMES) { samples.putShort((10_000 * sin(2 * PI * TONE_HZ * position++ / RATE)).toInt().toShort()) }
        source.pushAudio(samples.array(), 16, RATE, 1, FRAMES)
    }

    private fun hasSent(connection: RTCPeerConnection): Boolean {
        val report = CompletableFuture<RTCStatsReport>().apply { connection.getStats { complete(it) } }.join()
        val outbound = report.stats.values.find { it.type == RTCStatsType.OUTBOUND_RTP }
        return ((outbound?.attributes?.get("packetsSent") as? Number)?.toLong() ?: 0) > 0
    }
}

/** Prints the frequency that it hears four times a second. It counts the swings between loud samples. */
class Ear : AudioTrackSink {
    private var heard = 0
    private var swings = 0
    private var positive = false

    override fun onData(data: ByteArray, bitsPerSample: Int, sampleRate: Int, channels: Int, frames: Int) {
        val samples = ByteBuffer.wrap(data).order(ByteOrder.LITTLE_ENDIAN).asShortBuffer()
        repeat(frames) {
            val sample = samples[it * channels].toInt()
            if (abs(sample) > 500 && (sample > 0) != positive) {
                positive = !positive
                swings++
            }
        }
        heard += frames
        if (heard < sampleRate / 4) return
        println("hears ${swings * sampleRate / heard / 2}")
        heard = 0
        swings = 0
    }
}
