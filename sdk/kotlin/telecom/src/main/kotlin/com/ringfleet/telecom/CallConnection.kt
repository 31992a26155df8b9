package com.ringfleet.telecom

import android.telecom.CallAudioState
import android.telecom.Connection
import android.telecom.DisconnectCause
import android.telecom.TelecomManager
import android.telecom.VideoProfile
import com.ringfleet.SystemCalls.EndCause

/** A call as Telecom sees it. It passes on what the user does on a headset, on a watch or in a car. */
internal class CallConnection(private val shown: TelecomCall, private val system: AndroidCalls) : Connection() {
    private val call = shown.call
    val audio = AudioRoute(this)

    /** Whether Telecom has the connection. */
    var isAttached = false

    /** If the user has denied notifications, Android shows a ringing notification only once Telecom has the call. */
    var mayRing = false
        private set
    var isSilenced = false
        private set

    init {
        connectionProperties = PROPERTY_SELF_MANAGED
        connectionCapabilities = CAPABILITY_SUPPORT_HOLD or CAPABILITY_HOLD or CAPABILITY_MUTE
        audioModeIsVoip = true
    }

    fun update() {
        if (address != call.telecomAddress) setAddress(call.telecomAddress, TelecomManager.PRESENTATION_ALLOWED)
        if (callerDisplayName != shown.name) setCallerDisplayName(shown.name, TelecomManager.PRESENTATION_ALLOWED)
        if (videoState != call.videoState) videoState = call.videoState
        if (!isAttached || !shown.isTaken) return
        if (call.isHeld) {
            setOnHold()
        } else if (shown.isAnswered) {
            setActive()
        } else if (state == STATE_HOLDING) {
            setDialing()
        }
        audio.update(call.isVideo)
    }

    fun finish(cause: EndCause) {
        val code = when (cause) {
            EndCause.LOCAL -> DisconnectCause.LOCAL
            EndCause.REMOTE -> DisconnectCause.REMOTE
            EndCause.REJECTED -> DisconnectCause.REJECTED
            EndCause.MISSED -> DisconnectCause.MISSED
            EndCause.BUSY -> DisconnectCause.BUSY
            EndCause.ANSWERED_ELSEWHERE -> DisconnectCause.ANSWERED_ELSEWHERE
            EndCause.ERROR -> DisconnectCause.ERROR
        }
        setDisconnected(DisconnectCause(code))
        destroy()
    }

    override fun onShowIncomingCallUi() = system.post { mayRing = true }

    override fun onSilence() = system.post { isSilenced = true }

    override fun onAnswer(videoState: Int) {
        shown.startsWithCamera = VideoProfile.isTransmissionEnabled(videoState)
        shown.answer()
    }

    override fun onHold() = system.coordinator.hold(call.key, true)

    override fun onUnhold() = system.coordinator.hold(call.key, false)

    override fun onReject() = shown.end()

    override fun onReject(rejectReason: Int) = shown.end()

    override fun onReject(replyMessage: String?) = shown.end()

    override fun onAbort() = shown.end()

    override fun onDisconnect() = shown.end()

    @Suppress("OVERRIDE_DEPRECATION") // its successor needs Android 14
    override fun onCallAudioStateChanged(state: CallAudioState) = system.post {
        // Telecom does not know the call's mute, so neither its first state nor a new route may undo it.
        if (state.isMuted != (audio.state?.isMuted == true)) shown.isMuted = state.isMuted
        audio.state = state
    }
}
