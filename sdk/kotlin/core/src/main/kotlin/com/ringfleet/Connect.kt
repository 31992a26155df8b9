@file:JvmName("WebRtc")

package com.ringfleet

import com.ringfleet.internal.Connector
import com.ringfleet.internal.signalOf
import java.util.function.BiConsumer
import java.util.function.Consumer

/**
 * Negotiates WebRTC over the call, restarts ICE when the path is lost, reports the media and its quality to the call,
 * pauses it during a hold, and closes the connection at the hang-up (docs/apps/video.md). Both sides call it once, at
 * any stage of the call.
 *
 * An app that allows groups uses [connectMembers] instead. In a group this function connects no further member, and
 * reports an error with the rule `GROUPS_UNSUPPORTED`.
 *
 * @param onError is called if the negotiation has failed. Without it the error is logged and a call of two is hung up.
 * @param factory is called when the call is answered, so a device that only rings learns no address of the other side.
 * It is called again whenever the other side has restarted or moved, and if the caller's early offer cannot be applied.
 */
@JvmOverloads
public fun connect(call: Call, onError: Consumer<Exception>? = null, factory: MediaConnection.Factory): Unit =
    connect(call, opensEarly = false, onError, factory)

/**
 * Does the same as the function without [opensEarly], and can prepare the connection before the call is answered, so
 * that the users hear each other sooner (docs/apps/video.md, "Early offers").
 *
 * @param opensEarly lets [factory] be called while an outgoing call rings, and while this device accepts an incoming
 * call. That connection stays paused until the call is active, so set it only if a paused connection opens no
 * microphone and no camera. If the early work fails, or the call joins a crossing call, the connection is closed and
 * [factory] is called again.
 */
@JvmOverloads
public fun connect(
    call: Call,
    opensEarly: Boolean,
    onError: Consumer<Exception>? = null,
    factory: MediaConnection.Factory,
) {
    val onPeerError = onError?.let { BiConsumer<String, Exception> { _, error -> it.accept(error) } }
    Connector(call.live, { _, listener -> factory.create(listener) }, onPeerError, pairOnly = true, opensEarly).start()
}

/**
 * Does the same as [connect] with one connection for each member, in a call of two and in a group. A connection is
 * closed when its member leaves.
 *
 * @param onError gets the member and the error. A failure in a group affects only that member's connection.
 * @param factory is called after [Call.members] has listed the user, and again whenever that user has restarted, moved
 * or come back.
 */
@JvmOverloads
public fun connectMembers(
    call: Call,
    onError: BiConsumer<String, Exception>? = null,
    factory: MediaConnection.MemberFactory,
): Unit = connectMembers(call, opensEarly = false, onError, factory)

/**
 * Does the same as the function without [opensEarly].
 *
 * @param opensEarly is the same as for [connect]. It has no effect in a group, or for the caller of a team.
 */
@JvmOverloads
public fun connectMembers(
    call: Call,
    opensEarly: Boolean,
    onError: BiConsumer<String, Exception>? = null,
    factory: MediaConnection.MemberFactory,
): Unit = Connector(call.live, factory, onError, pairOnly = false, opensEarly).start()

/** Returns whether a message of a call belongs to [connect]. The app's own listener of [Call.messages] skips these. */
public fun isSignal(text: String): Boolean = text.startsWith("""{"webrtc":""") || signalOf(text) != null
