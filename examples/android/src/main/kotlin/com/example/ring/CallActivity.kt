package com.example.ring

import android.Manifest
import android.app.Activity
import android.content.pm.PackageManager
import android.os.Bundle
import android.widget.LinearLayout
import android.widget.TextView
import com.ringfleet.Call
import com.ringfleet.MemberState
import com.ringfleet.MicrophoneState
import com.ringfleet.QualityReason
import com.ringfleet.Subscription
import com.ringfleet.telecom.TelecomCall
import com.ringfleet.webrtc.CallMedia
import org.webrtc.SurfaceViewRenderer

/** Shows the newest call, and closes when there is none. */
class CallActivity : Activity() {
    private val status by lazy { TextView(this) }
    private val videos by lazy { LinearLayout(this).apply { layoutParams = LinearLayout.LayoutParams(FILL, 0, 1f) } }
    private val controls by lazy { LinearLayout(this).apply { orientation = LinearLayout.VERTICAL } }
    private var renderers = emptyList<SurfaceViewRenderer>()
    private var subscription: Subscription? = null
    private var media: CallMedia? = null

    override fun onCreate(savedInstanceState: Bundle?) {
        super.onCreate(savedInstanceState)
        showColumn(status, videos, controls)
        subscription = ringApp.phone?.telecom?.subscribe(::update) ?: return finish()
    }

    override fun onResume() {
        super.onResume()
        media?.permissionsChanged()
    }

    override fun onDestroy() {
        subscription?.close()
        showMedia(null, video = false)
        super.onDestroy()
    }

    private fun update() {
        val shown = ringApp.phone?.telecom?.calls?.lastOrNull() ?: return finish()
        val call = shown.call
        status.text = listOfNotNull(namesOf(shown), call.state.value, call.media, "held".takeIf { call.isPeerHeld })
            .plus(noticesOf(call))
            .joinToString()
        showMedia(ringApp.phone?.media?.get(shown), call.isVideo)
        controls.removeAllViews()
        buttonsOf(shown).forEach(controls::addView)
    }

    /** The other side can add users, who then get the camera and the microphone, so the screen names all members. */
    private fun namesOf(shown: TelecomCall) = shown.call.members.value
        .filter { it.state != MemberState.LEFT }
        .joinToString { it.name.ifEmpty { it.user } }
        .ifEmpty { shown.name }

    private fun noticesOf(call: Call) = buildList {
        for (member in call.members.value) {
            val name = member.name.ifEmpty { member.user }
            if (member.isMuted) add("$name is muted")
            if (member.microphone != MicrophoneState.OK) add("$name has no microphone")
        }
        call.qualityReason?.let { add(if (it == QualityReason.MICROPHONE) "nobody hears you" else "poor connection") }
    }

    private fun buttonsOf(shown: TelecomCall) = with(shown) {
        if (isRinging) return@with listOf(button("Answer", ::answer), button("Decline", ::end))
        val camera = media?.takeIf { call.isVideo }
        listOfNotNull(
            button(if (isMuted) "Unmute" else "Mute") { isMuted = !isMuted },
            button(if (isSpeakerOn) "Speaker off" else "Speaker") { isSpeakerOn = !isSpeakerOn },
            button(if (isHeld) "Resume" else "Hold") { isHeld = !isHeld },
            camera?.run { button("Camera on or off") { isCameraOn = !isCameraOn } },
            camera?.run { button("Switch camera", ::switchCamera) },
            button("Hang up", ::end),
        )
    }

    private fun showMedia(next: CallMedia?, video: Boolean) {
        if (next === media) return
        media?.remoteVideo = null
        media?.localVideo = null
        renderers.forEach { it.release() }
        videos.removeAllViews()
        media = next
        renderers = List(if (next != null && video) 2 else 0) { addRenderer() }
        if (next == null) return
        next.remoteVideo = renderers.firstOrNull()
        next.localVideo = renderers.lastOrNull()
        val needed = listOfNotNull(Manifest.permission.RECORD_AUDIO, Manifest.permission.CAMERA.takeIf { video })
        val missing = needed.filter { checkSelfPermission(it) != PackageManager.PERMISSION_GRANTED }
        if (missing.isNotEmpty()) requestPermissions(missing.toTypedArray(), 0)
    }

    private fun addRenderer() = SurfaceViewRenderer(this).apply {
        init(CallMedia.eglContext, null)
        keepScreenOn = true
        videos.addView(this, LinearLayout.LayoutParams(0, FILL, 1f))
    }

    private companion object {
        const val FILL = LinearLayout.LayoutParams.MATCH_PARENT
    }
}
