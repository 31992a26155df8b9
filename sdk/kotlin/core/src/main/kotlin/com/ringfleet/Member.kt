package com.ringfleet

/** Whether a member is in the call. */
public enum class MemberState { RINGING, CONNECTED, RECONNECTING, LEFT }

/**
 * Another user of a call.
 *
 * @property name is plain text, or empty.
 * @property picture is a URL, or empty.
 * @property isHeld whether the member has put the call on hold.
 * @property isMuted whether the member has turned the microphone off.
 * @property isCameraOff whether the member's camera is off or has stopped. Its video is then black or frozen.
 * @property isCancelable whether the member rings, and [Call.cancelAdd] can stop that.
 * @property microphoneSilence is set while the member's open microphone gives no sound.
 */
public data class Member @JvmOverloads constructor(
    val user: String,
    val state: MemberState,
    val name: String = "",
    val picture: String = "",
    val isHeld: Boolean = false,
    val isMuted: Boolean = false,
    val isCameraOff: Boolean = false,
    val microphone: MicrophoneState = MicrophoneState.OK,
    val isCancelable: Boolean = false,
    val microphoneSilence: MicrophoneSilence? = null,
) {
    /** Whether the member is connected or reconnecting. */
    val isInCall: Boolean get() = state == MemberState.CONNECTED || state == MemberState.RECONNECTING
}

/** What a LiveKit client needs to join the room of a call. */
public data class CallRoom(val url: String, val token: String) {
    /** Omits the token, because the text may be logged. */
    override fun toString(): String = "CallRoom($url)"
}
