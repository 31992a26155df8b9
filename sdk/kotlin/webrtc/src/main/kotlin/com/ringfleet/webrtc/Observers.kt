package com.ringfleet.webrtc

import com.ringfleet.MediaConnection
import com.ringfleet.MediaConnection.State
import java.util.concurrent.CompletableFuture
import org.webrtc.DataChannel
import org.webrtc.IceCandidate
import org.webrtc.MediaStream
import org.webrtc.MediaStreamTrack
import org.webrtc.PeerConnection
import org.webrtc.RtpReceiver
import org.webrtc.SdpObserver
import org.webrtc.SessionDescription

/** Translates the events of a connection. */
internal class Observer(
    private val listener: MediaConnection.Listener,
    private val onTrack: (track: MediaStreamTrack, streamId: String?) -> Unit,
) : PeerConnection.Observer {
    override fun onIceCandidate(candidate: IceCandidate) =
        listener.onCandidate(with(candidate) { MediaConnection.Candidate(sdp, sdpMid.orEmpty(), sdpMLineIndex) })

    override fun onRenegotiationNeeded() = listener.onNegotiationNeeded()

    override fun onConnectionChange(state: PeerConnection.PeerConnectionState) = listener.onState(
        when (state) {
            PeerConnection.PeerConnectionState.CONNECTED -> State.CONNECTED
            PeerConnection.PeerConnectionState.DISCONNECTED -> State.DISCONNECTED
            PeerConnection.PeerConnectionState.FAILED -> State.FAILED
            else -> State.CONNECTING
        },
    )

    override fun onAddTrack(receiver: RtpReceiver, streams: Array<MediaStream>?) {
        receiver.track()?.let { onTrack(it, streams?.firstOrNull()?.id) }
    }

    override fun onSignalingChange(state: PeerConnection.SignalingState?) = Unit

    override fun onIceConnectionChange(state: PeerConnection.IceConnectionState?) = Unit

    override fun onIceConnectionReceivingChange(receiving: Boolean) = Unit

    override fun onIceGatheringChange(state: PeerConnection.IceGatheringState?) = Unit

    override fun onIceCandidatesRemoved(candidates: Array<IceCandidate>?) = Unit

    override fun onAddStream(stream: MediaStream?) = Unit

    override fun onRemoveStream(stream: MediaStream?) = Unit

    override fun onDataChannel(channel: DataChannel?) = Unit
}

/** Completes when a description is set. */
internal class SdpResult :
    CompletableFuture<Unit>(),
    SdpObserver {
    override fun onSetSuccess() {
        complete(Unit)
    }

    override fun onSetFailure(error: String?) {
        completeExceptionally(IllegalStateException(error))
    }

    override fun onCreateSuccess(description: SessionDescription?) = Unit

    override fun onCreateFailure(error: String?) = onSetFailure(error)
}
