package com.ringfleet.phone

import com.ringfleet.IceConfiguration
import com.ringfleet.MediaConnection
import com.ringfleet.MediaConnection.Candidate
import com.ringfleet.MediaConnection.State
import com.ringfleet.MediaConnection.StatsEntry
import dev.onvoid.webrtc.CreateSessionDescriptionObserver
import dev.onvoid.webrtc.PeerConnectionObserver
import dev.onvoid.webrtc.RTCAnswerOptions
import dev.onvoid.webrtc.RTCConfiguration
import dev.onvoid.webrtc.RTCIceCandidate
import dev.onvoid.webrtc.RTCIceServer
import dev.onvoid.webrtc.RTCIceTransportPolicy
import dev.onvoid.webrtc.RTCOfferOptions
import dev.onvoid.webrtc.RTCPeerConnectionState
import dev.onvoid.webrtc.RTCRtpTransceiver
import dev.onvoid.webrtc.RTCSdpType
import dev.onvoid.webrtc.RTCSessionDescription
import dev.onvoid.webrtc.RTCStats
import dev.onvoid.webrtc.SetSessionDescriptionObserver
import dev.onvoid.webrtc.media.audio.AudioTrack
import java.util.concurrent.CompletableFuture

/** A connection on webrtc-java, which is libwebrtc for desktops. */
class ToneConnection(private val audio: Audio, private val listener: MediaConnection.Listener) :
    MediaConnection,
    PeerConnectionObserver {
    private val settings = RTCConfiguration()
    private val connection = audio.factory.createPeerConnection(settings, this).also(audio::sendOn)
    private val sender = connection.addTrack(audio.track, listOf("phone"))

    override fun setIceConfiguration(configuration: IceConfiguration) {
        settings.iceServers = configuration.servers.map {
            RTCIceServer().apply {
                urls = it.urls
                username = it.username
                password = it.credential
            }
        }
        if (configuration.relayOnly) settings.iceTransportPolicy = RTCIceTransportPolicy.RELAY
        connection.configuration = settings
    }

    override fun offer() = describe { connection.createOffer(RTCOfferOptions(), it) }

    override fun answer() = describe { connection.createAnswer(RTCAnswerOptions(), it) }

    override fun setRemoteDescription(sdp: String, isOffer: Boolean): CompletableFuture<*> {
        val description = RTCSessionDescription(if (isOffer) RTCSdpType.OFFER else RTCSdpType.ANSWER, sdp)
        return finish { connection.setRemoteDescription(description, it) }
    }

    override fun addCandidate(candidate: Candidate) =
        connection.addIceCandidate(RTCIceCandidate(candidate.sdpMid, candidate.sdpMLineIndex, candidate.sdp))

    override fun restartIce() = connection.restartIce()

    override fun setPaused(paused: Boolean) = audio.change {
        val parameters = sender.parameters
        val changed = parameters.encodings.filter { it.active == paused }.onEach { it.active = !paused }
        if (changed.isNotEmpty()) sender.parameters = parameters
    }

    override fun statsEntries() = CompletableFuture<List<StatsEntry>>().also { entries ->
        connection.getStats { report -> entries.complete(report.stats.values.map(::entryOf)) }
    }

    override fun close() {
        audio.sendOn(null)
        connection.close()
    }

    override fun onIceCandidate(candidate: RTCIceCandidate) =
        listener.onCandidate(Candidate(candidate.sdp, candidate.sdpMid, candidate.sdpMLineIndex))

    override fun onRenegotiationNeeded() = listener.onNegotiationNeeded()

    override fun onConnectionChange(state: RTCPeerConnectionState) =
        listener.onState(State.entries.find { it.name == state.name } ?: State.CONNECTING)

    override fun onTrack(transceiver: RTCRtpTransceiver) {
        (transceiver.receiver.track as? AudioTrack)?.addSink(Ear())
    }

    /** webrtc-java has an enumeration for the types, and null for a type that it does not know. */
    private fun entryOf(stats: RTCStats) =
        StatsEntry(stats.id, stats.type?.name.orEmpty().lowercase().replace('_', '-'), stats.attributes)

    private fun describe(create: (Result) -> Unit): CompletableFuture<String> {
        val description = checkNotNull(finish(create).join())
        return finish { connection.setLocalDescription(description, it) }.thenApply { description.sdp }
    }

    private fun finish(operation: (Result) -> Unit) = audio.change { Result().also(operation).apply { join() } }

    private class Result :
        CompletableFuture<RTCSessionDescription?>(),
        CreateSessionDescriptionObserver,
        SetSessionDescriptionObserver {
        override fun onSuccess() = onSuccess(null)

        override fun onSuccess(description: RTCSessionDescription?) {
            complete(description)
        }

        override fun onFailure(error: String) {
            completeExceptionally(IllegalStateException(error))
        }
    }
}
