package com.ringfleet

import org.junit.Assert.assertEquals
import org.junit.Assert.assertTrue

/** Android, as far as its rules concern calls. It notes each broken rule, because the coordinator logs exceptions. */
class FakeSystem(private val world: FakeWorld) : SystemCalls {
    private val violations = mutableListOf<String>()
    private val reported = mutableSetOf<String>()
    private val onScreen = mutableSetOf<String>()

    /** A push or a touch on a notification lets an app in the background start its service. */
    private var mayStartService = false
    private var shownInPush = false

    val log = mutableListOf<String>()
    var visible = false
    var allowsCalls = true
    var allowsService = true
    var awake = false
        private set

    /** Delivers a push. A push with a high priority must leave something on the screen before its handler returns. */
    fun push(coordinator: CallCoordinator, push: Push, mustShow: Boolean = true) {
        mayStartService = true
        shownInPush = false
        coordinator.onPush(push)
        mayStartService = false
        rule(!mustShow || shownInPush || onScreen.isNotEmpty(), "a push has shown nothing")
        advance()
    }

    /** The user presses a button of the call's notification. */
    fun touch(button: () -> Unit) {
        mayStartService = true
        button()
        mayStartService = false
        advance()
    }

    /** Lets time pass. Doze freezes an app that is neither visible nor a foreground service. */
    fun advance(ms: Long = 0) {
        world.advance(ms)
        rule(awake || !allowsService || onScreen.isEmpty(), "a call goes on without the foreground service")
    }

    fun assertIdle() {
        assertTrue("calls are still on the screen: $onScreen", onScreen.isEmpty())
        assertTrue("the foreground service still runs", !awake)
    }

    fun assertNoViolation() = assertEquals(emptyList<String>(), violations)

    override fun keepAwake(awake: Boolean) {
        check(allowsService) { "this exception is part of the test" }
        rule(awake != this.awake, "the service is started or stopped twice")
        rule(!awake || visible || mayStartService, "the service is started from the background")
        rule(awake || onScreen.isEmpty(), "the service stops during a call")
        this.awake = awake
    }

    override fun reportIncoming(call: Call) = add(call, "incoming")

    override fun reportOutgoing(call: Call) = add(call, "outgoing")

    override fun reportConnected(call: Call) {
        rule(call.key in onScreen, "a call that is not on the screen is connected")
        log += "connected"
    }

    override fun reportHeld(call: Call, held: Boolean) {
        log += "held $held"
    }

    override fun reportEnded(call: Call, cause: SystemCalls.EndCause) {
        rule(onScreen.remove(call.key), "a call that is not on the screen has ended")
        if (!allowsCalls) reported -= call.key // Telecom has never had the call
        log += "ended $cause"
    }

    override fun showMissed(invitationId: String, caller: String) {
        shownInPush = true
        log += "missed $caller"
    }

    override fun showMissed(call: SystemCalls.Missed) = with(call) {
        when {
            displayName == peer -> super.showMissed(call)
            peerName.isEmpty() -> showMissed(invitationId, displayName)
            else -> showMissed(invitationId, "$displayName $peerPicture $isVideo")
        }
    }

    override fun reportUpdated(call: Call) {
        rule(call.key in onScreen, "a call that is not on the screen is updated")
        log += "updated ${label(call)}"
    }

    private fun label(call: Call) =
        with(call) { if (peerName.isEmpty()) displayName else "$displayName $peerPicture $isVideo" }

    private fun add(call: Call, direction: String) {
        rule(awake || !allowsService, "a call is added without the foreground service and its notification")
        rule(reported.add(call.key), "a call is added twice")
        onScreen += call.key
        if (!allowsCalls) throw SecurityException("this exception is part of the test")
        log += "$direction ${label(call)}"
    }

    private fun rule(kept: Boolean, violation: String) {
        if (!kept) violations += violation
    }
}
