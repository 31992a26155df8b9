package com.example.ring

import android.Manifest
import android.app.Notification
import android.os.Bundle
import android.telecom.CallAudioState
import android.telecom.Connection
import com.google.firebase.messaging.RemoteMessage
import com.ringfleet.Call
import com.ringfleet.Client
import com.ringfleet.IceConfiguration
import com.ringfleet.MediaConnection
import com.ringfleet.MediaState
import com.ringfleet.connect
import java.util.concurrent.CompletableFuture
import kotlin.concurrent.thread
import org.junit.After
import org.junit.Before
import org.junit.Rule
import org.junit.runner.RunWith
import org.robolectric.Robolectric
import org.robolectric.RobolectricTestRunner
import org.robolectric.Shadows.shadowOf
import org.robolectric.annotation.Config

/** The example is bob's phone. Alice is a plain client of the same node. */
@RunWith(RobolectricTestRunner::class)
@Config(
    sdk = [35],
    instrumentedPackages = ["org.webrtc"],
    shadows = [
        NativeBuilder::class, NativeFactory::class, NativeConnection::class, NativeSender::class, NativeTrack::class,
        NativeCameras::class, NativeTextures::class, NativeRenderer::class, NativeTone::class, RoutedConnection::class,
        NativeStream::class, RefusingContext::class,
    ],
)
abstract class PhoneTest {
    @get:Rule
    val node = PushNode()
    val device = Device()
    val phone get() = checkNotNull(device.app.phone)
    val shown get() = phone.telecom.calls.single()
    val clients = mutableListOf<Client>()
    val alice by lazy { login("alice") }
    lateinit var theirs: Call

    @Before
    fun reset() {
        hardware = Hardware()
        refusesServices = false
        shadowOf(device.app).grantPermissions(Manifest.permission.RECORD_AUDIO, Manifest.permission.CAMERA)
    }

    @After
    fun logOut() {
        (clients + listOfNotNull(device.app.phone?.client)).forEach { it.logoutAsync().join() }
        awaitIdle()
    }

    fun login(user: String) = Client(node.url, user).apply {
        clients += this
        setProfile("Dr. $user")
        loginAsync().join()
    }

    /** Starts the process for a new FCM token. It has no activity and no session. */
    fun startInBackground(url: String = node.url) {
        device.app.account.save(url, "bob", "")
        device.app.startPhone()
        firebase { onNewToken("fcm-token") }
    }

    fun deliverPush(relay: Relay? = null) {
        device.until("a push") { node.pushes.isNotEmpty() }
        val extras = Bundle()
        node.pushes.remove().forEach { (name, value) -> extras.putString(name, relay?.reroute(value) ?: value) }
        device.startProcess()
        firebase { onMessageReceived(RemoteMessage(extras)) }
        device.settle()
    }

    fun push(video: Boolean = false) {
        if (device.app.phone == null) startInBackground()
        theirs = alice.call("bob", video).also(::negotiate)
        deliverPush()
    }

    /** Telecom accepts the last incoming call. */
    fun ring(route: Int = CallAudioState.ROUTE_EARPIECE): Connection =
        device.route(device.telecom.run { allowIncomingCall(lastIncomingCall) }, route).apply {
            onShowIncomingCallUi()
            device.settle()
        }

    fun answer() {
        device.tap(device.incoming, Notification.EXTRA_ANSWER_INTENT)
        awaitMedia()
    }

    fun awaitMedia() = device.until("the media") { shown.call.media == MediaState.CONNECTED }

    fun awaitIdle() = device.until("the end of the service, the notifications and the media") {
        listOfNotNull(device.service, device.incoming, device.ongoing).isEmpty() && hardware.sending.isEmpty()
    }

    fun negotiate(call: Call) = connect(call) { PeerWithoutMedia }

    private fun firebase(event: PushService.() -> Unit) {
        val service = Robolectric.setupService(PushService::class.java)
        thread { service.event() }.join()
    }
}

private object PeerWithoutMedia : MediaConnection {
    override fun setIceConfiguration(configuration: IceConfiguration) = Unit

    override fun offer() = CompletableFuture.completedFuture("OFFER")

    override fun answer() = CompletableFuture.completedFuture("ANSWER")

    override fun setRemoteDescription(sdp: String, isOffer: Boolean) = CompletableFuture.completedFuture(Unit)

    override fun addCandidate(candidate: MediaConnection.Candidate) = Unit

    override fun restartIce() = Unit

    override fun setPaused(paused: Boolean) = Unit

    override fun close() = Unit
}
