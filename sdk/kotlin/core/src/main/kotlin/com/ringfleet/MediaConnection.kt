package com.ringfleet

import java.util.concurrent.CompletableFuture

/**
 * The part of a WebRTC connection that [connect] uses. The module ringfleet-webrtc implements it for Android.
 *
 * The methods are called one at a time on [Platform.listenerExecutor], and never after [close]. An exception or a
 * failed future ends the negotiation.
 */
public interface MediaConnection {
    /**
     * Sets the node's servers. It is called before a description, and only if they have changed.
     *
     * If the back end demands the relay for the call, the first configuration has only [IceConfiguration.relayOnly].
     * A connection with servers of the app must apply that one, too.
     */
    public fun setIceConfiguration(configuration: IceConfiguration)

    /** Creates an offer, sets it as the local description, and returns its SDP. */
    public fun offer(): CompletableFuture<String>

    /** Creates an answer, sets it as the local description, and returns its SDP. */
    public fun answer(): CompletableFuture<String>

    public fun setRemoteDescription(sdp: String, isOffer: Boolean): CompletableFuture<*>

    /** An exception is only logged, because a candidate may be out of date while other candidates work. */
    public fun addCandidate(candidate: Candidate)

    /** Makes the next offer restart ICE. The library then calls [Listener.onNegotiationNeeded]. */
    public fun restartIce()

    /**
     * Stops or resumes sending, without changing the user's mute. It is repeated after each negotiation, which may have
     * added a sender. A connection that is opened early is paused until the call is active, and must send nothing once
     * this method has returned.
     */
    public fun setPaused(paused: Boolean)

    /**
     * Returns the result of WebRTC's `getStats`, from which [connect] derives [Call.quality]. It is called every 2 s
     * while the connection is connected. A failure only skips one report. The default has no statistics.
     */
    public fun statsEntries(): CompletableFuture<List<StatsEntry>> = CompletableFuture.completedFuture(emptyList())

    public fun close()

    /** Creates a connection with the tracks of this side. */
    public fun interface Factory {
        public fun create(listener: Listener): MediaConnection
    }

    /** Creates the connection to one member, with the tracks of this side. */
    public fun interface MemberFactory {
        public fun create(user: String, listener: Listener): MediaConnection
    }

    /** The events of a connection. Any thread may report them. */
    public interface Listener {
        public fun onCandidate(candidate: Candidate)

        public fun onNegotiationNeeded()

        public fun onState(state: State)
    }

    /** WebRTC's `connectionState`. Report `new` and `closed` as [CONNECTING]. */
    public enum class State { CONNECTING, CONNECTED, DISCONNECTED, FAILED }

    /** An ICE candidate. [sdpMid] is empty if only the index names the media section. */
    public data class Candidate(val sdp: String, val sdpMid: String, val sdpMLineIndex: Int)

    /**
     * One object of WebRTC's statistics, with the names of https://www.w3.org/TR/webrtc-stats/, such as the type
     * `inbound-rtp`. A number may be of any subclass of [Number].
     */
    public class StatsEntry(public val id: String, public val type: String, public val values: Map<String, Any?>)
}
