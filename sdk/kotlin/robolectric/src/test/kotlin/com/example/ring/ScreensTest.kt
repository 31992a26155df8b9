package com.example.ring

import android.app.Notification
import android.content.Intent
import android.content.pm.ServiceInfo.FOREGROUND_SERVICE_TYPE_MICROPHONE
import android.os.Looper
import android.telecom.Connection
import android.telephony.PhoneNumberUtils
import android.view.View
import android.view.ViewGroup
import com.ringfleet.CallState
import com.ringfleet.Client
import com.ringfleet.ConnectionState
import com.ringfleet.Outcome
import java.io.File
import java.time.Duration
import org.junit.After
import org.junit.Assert.assertFalse
import org.junit.Assert.assertNotNull
import org.junit.Test
import org.junit.runner.RunWith
import org.robolectric.ParameterizedRobolectricTestRunner
import org.robolectric.Shadows.shadowOf

/** Plays the scenarios of sdk/conformance/screens.txt on the example. screens.md explains the steps. */
@RunWith(ParameterizedRobolectricTestRunner::class)
class ScreensTest(private val name: String, private val lines: List<String>) : PhoneTest() {
    private val relay by lazy { Relay(node.url) }
    private val users = mutableMapOf<String, Client>()
    private val steps = mutableMapOf<Regex, (String) -> Unit>()

    /** The connection that Telecom has. */
    private var connection: Connection? = null
    private val hasConnection get() = connection?.let { it.state != Connection.STATE_DISCONNECTED } == true
    private val state get() = phone.client.connection.value
    private val keepsDisplayOn get() = device.screens.any { keepsDisplayOn(it.get().window.decorView) }

    init {
        addProcessSteps()
        addActions()
        addChecks()
    }

    @Test
    fun play() {
        device.app.account.save(relay.url, "bob", "")
        device.app.startPhone()
        device.killProcess()
        for (line in lines) {
            val pattern = steps.keys.singleOrNull { it.matches(line) } ?: error("unknown step: $line")
            val argument = pattern.matchEntire(line)?.groupValues?.getOrNull(1).orEmpty()
            runCatching { steps.getValue(pattern)(argument) }.onFailure { throw AssertionError("$name: $line", it) }
        }
    }

    @After
    fun closeRelay() = relay.close()

    private fun addProcessSteps() {
        step("the user opens the app") { device.open(Intent(device.app, MainActivity::class.java)) }
        step("the app is killed") {
            startInBackground(relay.url)
            device.killProcess()
        }
        step("the user swipes the app away") {
            device.removeTask()
            killIfIdle()
        }
        step("the push arrives") {
            deliverPush(relay)
            acceptInTelecom()
        }
        step("(\\d+) seconds pass") {
            device.until("the login, which takes less time") { state == ConnectionState.CONNECTED }
            shadowOf(Looper.getMainLooper()).idleFor(Duration.ofSeconds(it.toLong()))
            killIfIdle()
        }
        step("the system refuses services") { refusesServices = true }
        step("the system holds the call") { checkNotNull(connection).onHold() }
        step("the system resumes the call") { checkNotNull(connection).onUnhold() }
        step("the next connection fails") { relay.failsNext.set(true) }
        step("the network is down") { relay.isDown = true }
        step("the network returns") { relay.isDown = false }
        step("the decline fails twice") {
            device.until("two requests") { relay.lostRequests.count { line -> "/decline" in line } >= 2 }
            device.settle()
            killIfIdle()
            assertNotNull("Android has ended the process", device.app.phone)
        }
    }

    private fun addActions() {
        step("(\\w+) calls") { callFrom(it, video = false) }
        step("(\\w+) calls with video") { callFrom(it, video = true) }
        step("(\\w+) answers") {
            device.until("the call") { user(it).calls.value.isNotEmpty() }
            theirs = user(it).calls.value.single().apply { accept() }
        }
        step("(\\w+) hangs up") { theirs.hangUp() }
        step("the user answers") { press(Notification.EXTRA_ANSWER_INTENT) { device.incoming } }
        step("the user declines") { press(Notification.EXTRA_DECLINE_INTENT) { device.incoming } }
        step("the user hangs up") { press(Notification.EXTRA_HANG_UP_INTENT) { device.ongoing } }
        step("the user calls (\\w+)", ::dial)
        step("the user turns the camera off") { device.tap("Camera on or off") }
        step("the user signs out and opens the app at once") {
            device.view("Sign out").performClick()
            reopen()
            device.until("the sign-out") { state == ConnectionState.DISCONNECTED }
            reopen() // Android may also deliver the start only now
        }
    }

    private fun addChecks() {
        expect("the phone rings") { device.rings && connection?.state == Connection.STATE_RINGING }
        expect("the screen is empty") {
            val hasWindow = device.screens.any { it.get() !is MainActivity }
            listOfNotNull(device.incoming, device.ongoing).isEmpty() && !hasConnection && !hasWindow
        }
        expect("the phone shows one missed call") {
            device.notifications.count { it.category == Notification.CATEGORY_MISSED_CALL } == 1
        }
        expect("both talk") { talksThere() && talksHere() }
        expect("\\w+ is declined") { theirs.outcome is Outcome.Refused }
        expect("\\w+'s call has ended") { theirs.end != null }
        expect("\\w+ is on hold") { theirs.isPeerHeld }
        expect("\\w+ sees that the camera is off") { theirs.members.value.single().isCameraOff }
        expect("the display stays on") { keepsDisplayOn }
        expect("the display may sleep") { !keepsDisplayOn }
        expect("the app is online") { state == ConnectionState.CONNECTED }
        expect("the app is offline") { state == ConnectionState.DISCONNECTED }
        expect("the app may sleep") { device.service == null && !hasConnection }
    }

    private fun step(pattern: String, action: (argument: String) -> Unit) {
        steps[Regex(pattern)] = action
    }

    private fun expect(pattern: String, condition: () -> Boolean) = step(pattern) { device.until(pattern, condition) }

    private fun user(name: String) = users.getOrPut(name) { login(name).apply { incoming.subscribe(::negotiate) } }

    /** Telecom binds the app with `BIND_FOREGROUND_SERVICE` while it has a connection, which also keeps the process. */
    private fun killIfIdle() {
        val isKept = device.screens.isNotEmpty() || device.service != null || hasConnection
        if (!isKept) device.killProcess()
    }

    private fun reopen() {
        device.screens.single().pause().stop().restart().resume()
        device.settle()
    }

    private fun acceptInTelecom() {
        if (connection == null && device.telecom.allIncomingCalls.isNotEmpty()) connection = ring()
    }

    private fun callFrom(caller: String, video: Boolean) {
        if (device.screens.isNotEmpty()) device.until("the login") { state == ConnectionState.CONNECTED }
        theirs = user(caller).call("bob", video).also(::negotiate)
    }

    private fun press(button: String, notification: () -> Notification?) {
        device.until("the notification") {
            acceptInTelecom()
            notification() != null
        }
        device.tap(notification(), button)
    }

    private fun dial(callee: String) {
        user(callee)
        device.view("User to call").text = callee
        device.tap("Call")
        device.until("Telecom") { device.telecom.allOutgoingCalls.isNotEmpty() }
        val request = device.telecom.onlyOutgoingCall
        assertFalse("Telecom takes it for an emergency call", isEmergency(request.address.schemeSpecificPart))
        connection = device.route(device.telecom.allowOutgoingCall(request))
    }

    /** It follows Android's `EmergencyNumberTracker.isEmergencyNumber`. */
    private fun isEmergency(number: String) =
        !PhoneNumberUtils.isUriNumber(number) && PhoneNumberUtils.extractNetworkPortionAlt(number) == "112"

    private fun talksThere() = theirs.state.value == CallState.ACTIVE && !theirs.isPeerHeld

    /** Android gives an app in the background only silence, unless its service has the microphone. */
    private fun talksHere(): Boolean {
        val types = device.service?.foregroundServiceType ?: 0
        val mayRecord = types and FOREGROUND_SERVICE_TYPE_MICROPHONE != 0
        return mayRecord && connection?.state == Connection.STATE_ACTIVE && hardware.sending[AUDIO] == true
    }

    private fun keepsDisplayOn(view: View): Boolean {
        val children = if (view is ViewGroup) List(view.childCount, view::getChildAt) else emptyList()
        return view.keepScreenOn || children.any(::keepsDisplayOn)
    }

    companion object {
        @JvmStatic
        @ParameterizedRobolectricTestRunner.Parameters(name = "{0}")
        fun scenarios(): List<Array<Any>> {
            val scenarios = linkedMapOf<String, MutableList<String>>()
            for (line in File(System.getProperty("screens")).readLines()) {
                when {
                    line.isBlank() || line.startsWith("#") -> Unit
                    line.matches(Regex("scenario( on (android|ios))?: .+")) -> scenarios[line] = mutableListOf()
                    else -> scenarios.values.last() += line
                }
            }
            return scenarios.filterKeys { !it.startsWith("scenario on ios:") }.map { arrayOf(it.key, it.value) }
        }
    }
}
