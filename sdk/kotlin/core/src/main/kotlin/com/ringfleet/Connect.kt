@file:JvmName("WebRtc")

package com.ringfleet

import com.ringfleet.internal.Connector
import com.ringfleet.internal.signalOf
import java.util.function.Consumer

/**
 * Negotiates WebRTC over the call, restarts ICE when the path is lost, reports the media to the call, pauses it during
 * a hold, and closes the connection at the hang-up (docs/video.md). Both sides call it once, at any stage of the call.
 *
 * @param onError is called if the negotiation has failed. Without it the error is logged and the call is hung up.
 * @param factory is called when the call is answered, so a device that only rings learns no address of the other side.
 * It is called again whenever the other side has restarted or moved.
 */
@JvmOverloads
public fun connect(call: Call, onError: Consumer<Exception>? = null, factory: MediaConnection.Factory): Unit =
    Connector(call.live, factory, onError).start()

/** Returns whether a message of a call belongs to [connect]. The app's own listener of [Call.messages] skips these. */
public fun isSignal(text: String): Boolean = text.startsWith("""{"webrtc":""") || signalOf(text) != null
