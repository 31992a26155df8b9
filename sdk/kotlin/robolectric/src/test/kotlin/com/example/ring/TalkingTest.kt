package com.example.ring

import android.Manifest
import android.app.Notification
import android.content.Intent
import android.content.pm.ServiceInfo.FOREGROUND_SERVICE_TYPE_CAMERA
import android.content.pm.ServiceInfo.FOREGROUND_SERVICE_TYPE_MICROPHONE
import android.content.pm.ServiceInfo.FOREGROUND_SERVICE_TYPE_PHONE_CALL
import android.media.AudioManager
import android.media.ToneGenerator
import android.telecom.CallAudioState
import android.telecom.Connection
import android.telecom.DisconnectCause
import android.telecom.VideoProfile
import android.view.View
import com.ringfleet.CallState
import com.ringfleet.Client
import com.ringfleet.ConnectionState
import com.ringfleet.MicrophoneState
import com.ringfleet.telecom.Telecom
import java.nio.ByteBuffer
import java.util.concurrent.CopyOnWriteArrayList
import org.junit.Assert.assertEquals
import org.junit.Assert.assertFalse
import org.junit.Assert.assertNull
import org.junit.Assert.assertTrue
import org.junit.Test
import org.robolectric.Shadows.shadowOf
import org.robolectric.shadows.ShadowToast
import org.robolectric.util.ReflectionHelpers
import org.webrtc.JavaI420Buffer
import org.webrtc.MediaStream
import org.webrtc.PeerConnection
import org.webrtc.RtpReceiver
import org.webrtc.VideoFrame
import org.webrtc.VideoSink
import org.webrtc.VideoTrack
import org.webrtc.audio.JavaAudioDeviceModule

private const val WITH_MICROPHONE = FOREGROUND_SERVICE_TYPE_PHONE_CALL or FOREGROUND_SERVICE_TYPE_MICROPHONE

class TalkingTest : PhoneTest() {
    private val bob get() = theirs.members.value.single()

    private fun awaitText(text: String) = device.until(text) {
        val found = ArrayList<View>()
        device.screens.single().get().window.decorView.findViewsWithText(found, text, View.FIND_VIEWS_WITH_TEXT)
        found.isNotEmpty()
    }

    /** Adds a video track of the other side, and returns a function that delivers a frame of one brightness. */
    private fun receiveVideo(stream: Long, brightness: Byte): () -> Unit {
        val track = VideoTrack(VIDEO)
        val receiver = object : RtpReceiver(VIDEO) {
            override fun track() = track
        }
        hardware.observer?.onAddTrack(receiver, arrayOf(MediaStream(stream)))
        return { deliverFrame(track, brightness) }
    }

    private fun deliverFrame(track: VideoTrack, brightness: Byte) {
        val plane = ByteBuffer.allocateDirect(9).put(0, brightness)
        val frame = VideoFrame(JavaI420Buffer.wrap(3, 3, plane, 3, plane, 2, plane, 2, null), 0, 0)
        ReflectionHelpers.getField<Map<VideoSink, Long>>(track, "sinks").keys.forEach { it.onFrame(frame) }
    }

    @Test
    fun `the preview turns black while the camera is off`() {
        push(video = true)
        ring()
        answer()
        val seen = CopyOnWriteArrayList<Int>()
        val media = phone.media.getValue(shown)
        media.localVideo = VideoSink { seen += (it.buffer as JavaI420Buffer).dataY[0].toInt() }
        for (isOn in listOf(true, false, true)) {
            media.isCameraOn = isOn
            deliverFrame(checkNotNull(hardware.cameraTrack), brightness = 10)
        }
        assertEquals(listOf(10, 0, 10), seen)
    }

    @Test
    fun `a camera that goes off turns black, and a shared screen stays`() {
        push(video = true)
        ring()
        answer()
        val seen = CopyOnWriteArrayList<Int>()
        phone.media.getValue(shown).setMemberVideo("alice") { seen += (it.buffer as JavaI420Buffer).dataY[0].toInt() }
        val camera = receiveVideo(stream = 1, brightness = 10)
        val screen = receiveVideo(stream = 2, brightness = 20)
        camera()
        theirs.sendAsync("""{"webrtc":"devices","screen":"stream 2"}""")
        theirs.setCameraOff(true)
        device.until("a black frame") { 0 in seen }
        camera()
        screen()
        assertEquals(listOf(10, 0, 20), seen)
    }

    @Test
    fun `the screen explains silence and lost packets, and a logout is no hang-up`() {
        hardware.loss = 30
        push()
        val connection = ring()
        answer()
        theirs.mute(true)
        awaitText("Dr. alice is muted")
        awaitText("poor connection")
        val recorder = listOf("audioDeviceModule", "audioInput", "errorCallback")
            .fold<String, Any>(factoryBuilder) { owner, field -> ReflectionHelpers.getField(owner, field) }
        (recorder as JavaAudioDeviceModule.AudioRecordErrorCallback).onWebRtcAudioRecordInitError("no device")
        awaitText("nobody hears you")
        device.until("the report") { bob.microphone == MicrophoneState.MISSING }
        alice.logoutAsync()
        awaitIdle()
        assertEquals(DisconnectCause.ERROR, connection.disconnectCause.code)
    }

    @Test
    fun `the screen names a user whom the peer adds`() {
        push()
        ring()
        answer()
        login("carol").incoming.subscribe { it.accept() }
        device.until("the group") { theirs.canAdd }
        theirs.addAsync("carol")
        awaitText("Dr. carol")
    }

    @Test
    fun `a joined call stays muted, and begins without the camera`() {
        val laptop = login("bob")
        laptop.incoming.subscribe {
            it.mute(true)
            it.accept()
        }
        theirs = alice.call("bob", video = true).also(::negotiate)
        device.until("the mute") { theirs.isJoinable && bob.isMuted }
        startInBackground()
        phone.telecom.coordinator.setForeground(true)
        phone.client.loginAsync().join()
        phone.client.joinAsync(theirs.id).join()
        device.until("Telecom") { device.telecom.allOutgoingCalls.isNotEmpty() }
        device.route(device.telecom.run { allowOutgoingCall(onlyOutgoingCall) })
        awaitMedia()
        device.until("the report") { bob.isCameraOff }
        assertTrue(shown.isMuted)
        assertEquals(false, hardware.enabled[AUDIO])
        assertFalse("startCapture" in hardware.camera)
    }

    @Test
    fun `a call goes from the push to the hang-up, and so does the next call`() = repeat(2) {
        push()
        val connection = ring()
        answer()
        assertEquals(Connection.STATE_ACTIVE, connection.state)
        assertEquals(WITH_MICROPHONE, device.service?.foregroundServiceType)
        assertEquals(mapOf(AUDIO to true), hardware.sending)
        assertEquals(listOf(device.ongoing), device.notifications)
        val settings = checkNotNull(hardware.settings)
        assertEquals(PeerConnection.IceTransportsType.RELAY, settings.iceTransportsType)
        assertTrue(settings.iceServers.single().password.isNotEmpty())

        device.tap(device.ongoing, Notification.EXTRA_HANG_UP_INTENT)
        awaitIdle()
        device.until("the rest") { theirs.end != null && phone.client.connection.value == ConnectionState.SUSPENDED }
        assertEquals(DisconnectCause.LOCAL, connection.disconnectCause.code)
        assertTrue(device.screens.isEmpty() && phone.media.isEmpty())
    }

    @Test
    fun `mute survives the speaker and a hold, and follows a headset`() {
        push()
        val connection = ring()
        answer()
        device.tap("Mute")
        device.tap("Speaker")
        assertTrue(shown.isSpeakerOn)
        device.tap("Speaker off")
        assertFalse(shown.isSpeakerOn)
        connection.onHold()
        device.until("the hold") {
            theirs.isPeerHeld && hardware.sending[AUDIO] == false && connection.state == Connection.STATE_HOLDING
        }
        device.tap("Resume")
        device.until("audio") { hardware.sending[AUDIO] == true && connection.state == Connection.STATE_ACTIVE }
        assertEquals(false, hardware.enabled[AUDIO])
        device.tap("Unmute")
        device.until("the unmute") { hardware.enabled[AUDIO] == true }
        device.report(connection, CallAudioState(true, CallAudioState.ROUTE_EARPIECE, CallAudioState.ROUTE_ALL))
        device.view("Unmute")
        device.until("the mute") { hardware.enabled[AUDIO] == false && bob.isMuted }
        val audio = checkNotNull(device.app.getSystemService(AudioManager::class.java))
        audio.isMicrophoneMute = true
        shown.call.mute(false)
        device.until("the phone's microphone") { !audio.isMicrophoneMute && hardware.enabled[AUDIO] == true }
    }

    @Test
    fun `a video call uses the speaker and the front camera, which stops during a hold`() {
        push(video = true)
        ring()
        answer()
        assertTrue(shown.isSpeakerOn)
        assertEquals(WITH_MICROPHONE or FOREGROUND_SERVICE_TYPE_CAMERA, device.service?.foregroundServiceType)
        device.tap("Switch camera")
        repeat(2) { device.tap("Camera on or off") }
        theirs.hold(true)
        device.until("the hold") { hardware.sending[VIDEO] == false }
        val expected = "front initialize startCapture switchCamera stopCapture startCapture stopCapture"
        assertEquals(expected, hardware.camera.joinToString(" "))
        theirs.hangUp()
        device.until("the release of the camera") { hardware.camera.last() == "dispose" }
    }

    @Test
    fun `a video call that is answered with audio only leaves the camera off until the user turns it on`() {
        push(video = true)
        ring(CallAudioState.ROUTE_BLUETOOTH).onAnswer(VideoProfile.STATE_AUDIO_ONLY)
        awaitMedia()
        assertFalse("startCapture" in hardware.camera)
        checkNotNull(device.ongoing).contentIntent.send()
        device.tap("Camera on or off")
        assertTrue(hardware.isCameraOpen)
    }

    @Test
    fun `a camera that another app has taken opens again when the user returns`() {
        push(video = true)
        ring()
        answer()
        val screen = device.screens.single().pause()
        hardware.isCameraOpen = false
        hardware.cameraEvents?.onCameraDisconnected()
        device.until("the report") { bob.isCameraOff }
        screen.resume()
        assertTrue(hardware.isCameraOpen)
        hardware.cameraEvents?.onFirstFrameAvailable()
        device.until("the next report") { !bob.isCameraOff }
    }

    @Test
    fun `a headset answers in the background, and the service gets the microphone when Android allows it`() {
        push(video = true)
        val connection = ring(CallAudioState.ROUTE_BLUETOOTH)
        shadowOf(device.service).setThrowInStartForeground(SecurityException("this exception is part of the test"))
        connection.onAnswer(connection.videoState)
        awaitMedia()
        assertFalse(shown.isSpeakerOn)
        assertEquals(FOREGROUND_SERVICE_TYPE_PHONE_CALL, device.service?.foregroundServiceType)
        shadowOf(device.service).setThrowInStartForeground(null)
        checkNotNull(device.ongoing).contentIntent.send()
        device.settle()
        assertEquals(WITH_MICROPHONE or FOREGROUND_SERVICE_TYPE_CAMERA, device.service?.foregroundServiceType)
    }

    @Test
    fun `the microphone starts when the user allows it during the call`() {
        shadowOf(device.app).denyPermissions(Manifest.permission.RECORD_AUDIO)
        push()
        ring()
        answer()
        assertEquals(false, hardware.sending[AUDIO])
        device.until("the report") { bob.microphone == MicrophoneState.BLOCKED }
        assertEquals(FOREGROUND_SERVICE_TYPE_PHONE_CALL, device.service?.foregroundServiceType)
        val screen = device.screens.single().pause()
        val request = shadowOf(screen.get()).lastRequestedPermission
        request.requestedPermissions.forEach { shadowOf(device.app).grantPermissions(it) }
        screen.resume()
        device.settle()
        assertEquals(true, hardware.sending[AUDIO])
        device.until("the next report") { bob.microphone == MicrophoneState.OK }
        assertEquals(WITH_MICROPHONE, device.service?.foregroundServiceType)
    }

    @Test
    fun `the user signs in, dials, and hears the ringback until the answer`() {
        device.open(Intent(device.app, MainActivity::class.java))
        val asked = shadowOf(device.screens.single().get()).lastRequestedPermission.requestedPermissions
        assertTrue("android.permission.ACCESS_LOCAL_NETWORK" in asked)
        device.view("Node").text = node.url
        device.tap("Sign in")
        device.until("an error for the empty user") { ShadowToast.shownToastCount() == 1 }
        device.view("Your user").text = "bob"
        device.tap("Sign in")
        device.view("User to call").text = alice.user
        device.tap("Call")
        device.until("Telecom") { device.telecom.allOutgoingCalls.isNotEmpty() }
        val connection = device.route(device.telecom.run { allowOutgoingCall(onlyOutgoingCall) })
        assertNull(hardware.tone)
        alice.incoming.subscribe(::negotiate)
        device.until("the ringback") { hardware.tone == ToneGenerator.TONE_SUP_RINGTONE }
        assertEquals(Connection.STATE_DIALING, connection.state)
        device.until("the name") { connection.callerDisplayName == "Dr. alice" && alice.calls.value.isNotEmpty() }
        device.until("the early connection, which is paused") { hardware.sending[AUDIO] == false }
        alice.calls.value.single().accept()
        awaitMedia()
        device.until("the microphone") { hardware.sending[AUDIO] == true }
        device.until("the end of the ringback") { hardware.tone == null }
        device.tap("Hang up")
        awaitIdle()
    }

    @Test
    fun `a sign-in that reaches no node gives up`() = Relay(node.url).use { relay ->
        relay.isDown = true
        device.open(Intent(device.app, MainActivity::class.java))
        device.view("Node").text = relay.url
        device.view("Your user").text = "bob"
        device.tap("Sign in")
        device.until("the toast") { ShadowToast.getTextOfLatestToast() == "No connection" }
        assertFalse(device.app.account.isSignedIn)
    }

    @Test
    fun `a sign-in waits for a sign-out that has no network`() = Relay(node.url).use { relay ->
        fun isOnline() = phone.client.connection.value == ConnectionState.CONNECTED
        startInBackground(relay.url)
        device.open(Intent(device.app, MainActivity::class.java))
        device.until("the login", ::isOnline)
        relay.isDown = true
        device.until("the outage") { !isOnline() }
        device.tap("Sign out")
        device.screens.single().recreate()
        device.tap("Sign in")
        assertNull("the sign-in has not waited", device.app.signedInPhone)
        relay.isDown = false
        device.until("the new session") { device.app.account.isSignedIn && isOnline() }
    }

    @Test
    fun `with call waiting only the call that was chosen last is not on hold`() {
        val client = Client(node.url, "bob", callWaiting = true).also(clients::add)
        val telecom = Telecom(device.app, client, CallActivity::class.java) {}
        telecom.coordinator.setForeground(true)
        client.loginAsync().join()
        val (first, second) = listOf(alice, login("carol")).map { caller ->
            caller.call("bob").also { call ->
                device.until("the call") { telecom.calls.any { it.isRinging } }
                ring().onAnswer(0)
                device.until("the answer") { call.state.value == CallState.ACTIVE && device.incoming == null }
            }
        }
        device.until("the hold") { first.isPeerHeld && !second.isPeerHeld }
        telecom.calls.first().isHeld = false
        device.until("the swap") { !first.isPeerHeld && second.isPeerHeld }
    }
}
