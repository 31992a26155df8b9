package com.ringfleet

import org.junit.Assert.assertEquals
import org.junit.Test

/** The conformance suite runs calls through tunnels. These tests have the faults of a socket. */
class TunnelClientTest {
    private class Scripted : Transport.Listener {
        private val world = FakeWorld()

        /** The sent messages, and the events of the tunnel. */
        private val log = mutableListOf<String>()
        var isUp = true
        val tunnels = TunnelClient(world, world) {
            check(isUp) { "the chat is down" }
            log += it.trim()
        }
        val socket = tunnels.open("", this)
        val request = after(0).single()

        fun after(ms: Long): List<String> {
            world.advance(ms)
            return log.toList().also { log.clear() }
        }

        fun receive(vararg messages: String): List<String> {
            messages.forEach(tunnels::receive)
            return after(0)
        }

        fun open() = apply {
            val opened = "opened ${request.split(' ')[1]} 0 0"
            assertEquals(listOf("opened"), receive("$opened T", "$opened U"))
        }

        override fun onOpen() {
            log += "opened"
        }

        override fun onMessage(text: String) {
            log += "message $text"
        }

        override fun onClosed(code: Int, reason: String) {
            log += "closed"
        }

        override fun onRefused(status: Int, retryAfterMs: Long) = error("a tunnel has no status")
    }

    private val nothing = emptyList<String>()

    @Test
    fun repeatsItsRequestAndIgnoresOtherAnswers() = with(Scripted()) {
        assertEquals(nothing, receive("opened other 0 0 S", "", "frame", "later T 0 0 ", "frame T x 0 "))
        isUp = false
        assertEquals(nothing, after(1_000))
        isUp = true
        assertEquals(listOf(request), after(1_000))
    }

    @Test
    fun ignoresDuplicatesAndAnswersChecks() = with(Scripted().open()) {
        assertEquals(nothing, after(1_000))
        assertEquals(listOf("message a b", "ack T 0 1"), receive("frame T 1 0 a b", "frame T 1 0 a b", "check T 1 0 "))
    }

    @Test
    fun asksForItsLastFrameUntilTheNodeHasConfirmedIt() = with(Scripted().open()) {
        socket.send("hang up")
        assertEquals(listOf("frame T 1 0 hang up", "check T 1 0", "check T 1 0"), after(2_000))
        receive("ack T 0 1 ", "ack T 0 0 ")
        assertEquals(nothing, after(1_000))
    }

    @Test
    fun putsFramesInOrderAlsoBehindACheckOrAClose() = with(Scripted().open()) {
        assertEquals(listOf("ack T 0 0"), receive("frame T 3 0 c", "check T 3 0 ", "frame T 2 0 b"))
        assertEquals(listOf("message a", "message b", "message c"), receive("frame T 1 0 a"))
        assertEquals(nothing, after(1_000))
        assertEquals(nothing, receive("close T 4 0 "))
        assertEquals(listOf("message d", "close T 0 4", "closed"), receive("frame T 4 0 d"))
        assertEquals(nothing, after(1_000))
    }

    @Test
    fun holdsALimitedNumberAndSizeOfEarlyFrames() {
        for ((length, held) in listOf(1 to 1_024, 262_144 to 4)) {
            val scripted = Scripted().open()
            for (number in 2..held + 2) scripted.receive("frame T $number 0 ${"x".repeat(length)}")
            assertEquals(held + 1, scripted.receive("frame T 1 0 a").size)
        }
    }

    @Test
    fun endsASecondAfterALoss() {
        for (message in listOf("frame T 2 0 second", "check T 1 0 ", "ack T 1 0 ", "close T 1 0 ")) {
            val scripted = Scripted().open()
            scripted.receive(message)
            assertEquals(message, listOf("close T 0 0", "closed"), scripted.after(1_000))
            assertEquals(message, listOf("close T 0 0"), scripted.receive("frame T 1 0 late"))
        }
    }

    @Test
    fun endsAtAClose() = with(Scripted().open()) {
        assertEquals(listOf("close T 0 0", "closed"), receive("close T 0 0 "))
    }

    @Test
    fun endsWithItsSocket() = with(Scripted().open()) {
        tunnels.disconnected()
        assertEquals(listOf("closed"), after(1_000))
    }

    @Test
    fun endsWhenTheSocketRefusesAFrame() = with(Scripted().open()) {
        isUp = false
        socket.send("refused")
        assertEquals(listOf("closed"), after(1_000))
    }
}
