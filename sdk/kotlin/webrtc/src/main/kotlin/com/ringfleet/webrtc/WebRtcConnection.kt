package com.ringfleet.webrtc

import com.ringfleet.IceConfiguration
import com.ringfleet.IceServer
import com.ringfleet.MediaConnection
import com.ringfleet.MediaConnection.Candidate
import com.ringfleet.MediaConnection.StatsEntry
import java.util.concurrent.CompletableFuture
import java.util.function.Consumer
import org.webrtc.IceCandidate
import org.webrtc.MediaStreamTrack
import org.webrtc.PeerConnection
import org.webrtc.PeerConnectionFactory
import org.webrtc.SessionDescription
import org.webrtc.VideoTrack

/**
 * A [MediaConnection] on Android's libwebrtc, for an app that captures its own tracks. Other apps use [CallMedia].
 *
 * @param tracks are sent. Their owner applies the call's mute and camera-off, and disposes of them after the call.
 * @param iceServers the app's own servers. If there are any, the node's servers are not used.
 * @param onTrack gets each track of the other side on a thread of libwebrtc. [close] disposes of these tracks.
 */
public class WebRtcConnection @JvmOverloads constructor(
    factory: PeerConnectionFactory,
    tracks: List<MediaStreamTrack>,
    listener: MediaConnection.Listener,
    private val iceServers: List<IceServer> = emptyList(),
    onTrack: Consumer<MediaStreamTrack> = Consumer {},
) : MediaConnection {
    /** Gets each video track of the other side with the id of its stream, on a thread of libwebrtc. */
    @Volatile
    internal var onVideo: (VideoTrack, String?) -> Unit = { _, _ -> }
    private val observer = Observer(listener) { track, streamId ->
        onTrack.accept(track)
        if (track is VideoTrack) onVideo(track, streamId)
    }
    private val settings = PeerConnection.RTCConfiguration(iceServers.map(::serverOf)).apply {
        sdpSemantics = PeerConnection.SdpSemantics.UNIFIED_PLAN
        continualGatheringPolicy = PeerConnection.ContinualGatheringPolicy.GATHER_CONTINUALLY
    }
    private val connection = checkNotNull(factory.createPeerConnection(settings, observer)) {
        "libwebrtc has not created a connection: check the ICE servers $iceServers"
    }

    /** They are kept because each call of `getSenders` disposes of the senders that it has returned before. */
    private val senders = tracks.associateWith { connection.addTrack(it, listOf("ringfleet")) }

    override fun setIceConfiguration(configuration: IceConfiguration) {
        if (iceServers.isNotEmpty() && configuration.servers.isNotEmpty()) return
        settings.iceServers = iceServers.ifEmpty { configuration.servers }.map(::serverOf)
        settings.iceTransportsType = when {
            configuration.relayOnly -> PeerConnection.IceTransportsType.RELAY
            else -> PeerConnection.IceTransportsType.ALL
        }
        check(connection.setConfiguration(settings)) { "libwebrtc has rejected $configuration" }
    }

    override fun offer(): CompletableFuture<String> = describe()

    override fun answer(): CompletableFuture<String> = describe()

    override fun setRemoteDescription(sdp: String, isOffer: Boolean): CompletableFuture<*> {
        val type = if (isOffer) SessionDescription.Type.OFFER else SessionDescription.Type.ANSWER
        return SdpResult().also { connection.setRemoteDescription(it, SessionDescription(type, sdp)) }
    }

    override fun addCandidate(candidate: Candidate) {
        connection.addIceCandidate(IceCandidate(candidate.sdpMid, candidate.sdpMLineIndex, candidate.sdp))
    }

    override fun restartIce(): Unit = connection.restartIce()

    override fun setPaused(paused: Boolean): Unit = sendOnly { !paused }

    override fun statsEntries(): CompletableFuture<List<StatsEntry>> {
        val entries = CompletableFuture<List<StatsEntry>>()
        connection.getStats { report ->
            entries.complete(report.statsMap.values.map { StatsEntry(it.id, it.type, it.members) })
        }
        return entries
    }

    override fun close(): Unit = connection.dispose()

    /** An inactive audio sender also releases the microphone, which a disabled track does not. */
    internal fun sendOnly(sends: (MediaStreamTrack) -> Boolean) = senders.forEach { (track, sender) ->
        val parameters = sender.parameters
        val changed = parameters.encodings.filter { it.active != sends(track) }.onEach { it.active = !it.active }
        if (changed.isNotEmpty()) check(sender.setParameters(parameters)) { "libwebrtc has rejected a hold or its end" }
    }

    /** libwebrtc knows from its state whether an offer or an answer is due. */
    private fun describe() =
        SdpResult().also(connection::setLocalDescription).thenApply { connection.localDescription.description }

    private fun serverOf(server: IceServer) = PeerConnection.IceServer.builder(server.urls)
        .setUsername(server.username)
        .setPassword(server.credential)
        .createIceServer()
}
