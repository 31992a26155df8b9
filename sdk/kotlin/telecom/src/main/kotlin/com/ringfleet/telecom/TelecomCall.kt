package com.ringfleet.telecom

import com.ringfleet.Call
import com.ringfleet.CallState
import com.ringfleet.Direction
import com.ringfleet.internal.logFailure
import java.util.function.Consumer

/** A call that the system shows, with the controls of a call screen. Use it on the main thread. */
public class TelecomCall internal constructor(public val call: Call, private val system: AndroidCalls) {
    private val muteListeners = mutableListOf<Consumer<Boolean>>()
    private var wasMuted = call.isMuted
    internal val connection = CallConnection(this, system)

    /** Whether the user has started, answered or joined the call. Only then may it use the microphone. */
    internal var isTaken = false

    /** Whether the other side's phone rings. */
    internal val ringsThere: Boolean
        get() = call.direction == Direction.OUTGOING && call.state.value == CallState.RINGING

    internal val isAnswered: Boolean get() = call.state.value in CallState.ACCEPTING..CallState.ACTIVE

    /** The call's [Call.displayName]. */
    public val name: String get() = call.displayName

    /** Whether the call waits for this user's answer. */
    public val isRinging: Boolean get() = !isTaken

    /** False for a joined call, and after an answer with audio only, which is how a headset or a car answers. */
    public var startsWithCamera: Boolean = !call.isJoined
        internal set

    /** The same as [Call.isMuted] and [Call.mute]. The mute button of a headset or a car sets it too. */
    public var isMuted: Boolean
        get() = call.isMuted
        set(value) {
            call.mute(value)
            followMute()
        }

    /** It changes when the system has changed the route. A video call without a headset starts on the speaker. */
    public var isSpeakerOn: Boolean
        get() = connection.audio.isSpeakerOn
        set(value) = connection.audio.requestSpeaker(value)

    public var isHeld: Boolean
        get() = call.isHeld
        set(value) = system.coordinator.hold(call.key, value)

    public fun answer(): Unit = system.coordinator.answer(call.key)

    /** Declines, cancels or hangs up. */
    public fun end(): Unit = system.coordinator.end(call.key)

    /** Calls the listener with [isMuted] now, and after each change. Only media other than `CallMedia` needs it. */
    public fun onMute(listener: Consumer<Boolean>) {
        muteListeners += listener
        listener.accept(isMuted)
    }

    internal fun followMute() {
        val muted = isMuted
        if (muted == wasMuted) return
        wasMuted = muted
        if (!muted && connection.audio.state?.isMuted == true) system.unmuteMicrophone()
        muteListeners.forEach { logFailure("a listener of mute") { it.accept(muted) } }
        system.post()
    }
}
