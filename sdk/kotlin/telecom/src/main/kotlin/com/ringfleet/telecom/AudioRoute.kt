package com.ringfleet.telecom

import android.telecom.CallAudioState
import android.telecom.Connection

/** The speaker of a call. Telecom owns the route, so the app must not change it through `AudioManager`. */
internal class AudioRoute(private val connection: Connection) {
    private var started = false

    /** The user's choice from before the call had audio. */
    private var earlyChoice: Boolean? = null
    var state: CallAudioState? = null

    val isSpeakerOn: Boolean get() = state?.route == CallAudioState.ROUTE_SPEAKER

    /** Chooses the first route of a call that the user has taken, once Telecom has reported the routes. */
    fun update(isVideo: Boolean) {
        val first = state?.takeUnless { started } ?: return
        started = true
        val speaker = earlyChoice ?: (isSpeakerOn || (isVideo && first.route == CallAudioState.ROUTE_EARPIECE))
        if (speaker != isSpeakerOn) requestSpeaker(speaker)
    }

    @Suppress("DEPRECATION") // the successor of setAudioRoute needs Android 14
    fun requestSpeaker(on: Boolean) {
        val hasBluetooth = (state?.supportedRouteMask ?: 0) and CallAudioState.ROUTE_BLUETOOTH != 0
        when {
            !started -> earlyChoice = on
            on -> connection.setAudioRoute(CallAudioState.ROUTE_SPEAKER)
            hasBluetooth -> connection.setAudioRoute(CallAudioState.ROUTE_BLUETOOTH)
            else -> connection.setAudioRoute(CallAudioState.ROUTE_WIRED_OR_EARPIECE)
        }
    }
}
