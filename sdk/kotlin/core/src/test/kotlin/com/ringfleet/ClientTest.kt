package com.ringfleet

import java.util.concurrent.CompletableFuture
import java.util.concurrent.CountDownLatch
import java.util.concurrent.TimeUnit
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.asCoroutineDispatcher
import kotlinx.coroutines.async
import kotlinx.coroutines.flow.first
import kotlinx.coroutines.flow.toList
import kotlinx.coroutines.launch
import org.junit.Assert.assertEquals
import org.junit.Assert.assertFalse
import org.junit.Assert.assertNotNull
import org.junit.Assert.assertNull
import org.junit.Assert.assertSame
import org.junit.Assert.assertTrue
import org.junit.Test

/** These tests cover only what is special to Kotlin and Java. The conformance suite checks the protocol. */
class ClientTest {
    private val world = FakeWorld()
    private val scope = CoroutineScope(world.asCoroutineDispatcher())
    private var client = Client("ws://node", platform = world.platform)

    private fun login() {
        client.loginAsync()
        world.welcome()
    }

    private fun activeCall(): Call {
        client.incoming.subscribe { it.accept() }
        login()
        world.remote()
        world.remote("ACCEPTED")
        world.legView()
        return client.calls.value.single()
    }

    private fun message(seq: Int) =
        world.receive("""{"callMessage":{"invitationId":"$ID","peerLegId":7,"seq":$seq,"text":"$seq"}}""")

    private fun <T> run(block: suspend () -> T): T {
        var result: Result<T>? = null
        scope.launch { result = runCatching { block() } }
        world.advance()
        return checkNotNull(result) { "the coroutine still waits" }.getOrThrow()
    }

    @Test
    fun `each new collector gets the call that still rings`() {
        login()
        world.remote()
        assertNull("nothing rings without a collector", world.last("word"))
        val call = run { client.incoming.first() }
        assertNotNull(world.last("word")?.child("seen"))
        assertSame(call, run { client.incoming.first() })
        call.hangUp()
        val late = scope.async { client.incoming.first() }
        world.advance()
        assertFalse(late.isCompleted)
    }

    @Test
    fun `the app sees the effect of its call at once`() {
        val call = activeCall()
        call.hangUp()
        assertEquals(CallState.ENDING, call.state.value)
    }

    @Test
    fun `canceling a coroutine or a future does not end the call`() {
        val call = activeCall()
        scope.launch { call.ended() }.also { world.advance() }.cancel()
        call.endedAsync().cancel(true)
        world.advance()
        assertEquals(CallState.ACTIVE, call.state.value)
        world.legView(""","end":{"reason":"CALL_END_REASON_HUNG_UP","by":"SIDE_CALLER","talkMs":5}""")
        assertEquals(CallEnd(CallEnd.Reason.HUNG_UP, CallEnd.By.PEER, talkMs = 5), run { call.ended() })
    }

    @Test
    fun `a collector that stops leaves the other messages to the next one`() {
        val call = activeCall()
        (1..3).forEach(::message)
        assertEquals("1", run { call.messages.first() }.text)
        world.legView(""","end":{"reason":"CALL_END_REASON_HUNG_UP"}""")
        assertEquals(listOf("2", "3"), run { call.messages.toList() }.map { it.text })
    }

    @Test
    fun `messages are not acknowledged while the collector is far behind`() {
        val call = activeCall()
        scope.launch { call.messages.collect { call.ended() } }
        (1..600).forEach(::message)
        assertEquals(513L, world.last("callMessage")?.long("ack"))
    }

    @Test
    fun `a listener that throws does not stop the others`() {
        client.incoming.subscribe { error("this exception is part of the test") }
        assertEquals(CallState.ACTIVE, activeCall().state.value)
    }

    @Test
    fun `a closed subscription gets nothing more`() {
        val seen = mutableListOf<ConnectionChange>()
        val subscription = client.connectionChanges.subscribe(seen::add)
        client.loginAsync()
        subscription.close()
        world.welcome()
        assertEquals(emptyList<ConnectionChange>(), seen)
    }

    @Test(timeout = 60_000)
    fun `a listener or an unconfined collector that blocks delays no report`() {
        client = Client("ws://node", platform = Platform(clock = world, transport = world))
        val blocked = CountDownLatch(2)
        val release = CountDownLatch(1)
        fun block() {
            blocked.countDown()
            release.await()
        }
        val call = CompletableFuture<Call>()
        client.incoming.subscribe {
            call.complete(it)
            block()
        }
        login()
        world.remote()
        call.get().accept()
        CoroutineScope(Dispatchers.Unconfined).launch { call.get().answered().also { block() } }
        world.remote("ACCEPTED")
        blocked.await()
        world.sent.clear()
        world.remote("ACCEPTED")
        assertNotNull(world.last("word")?.child("remoteDone"))
        release.countDown()
    }

    @Test(timeout = 60_000)
    fun `a listener may wait for a future`() {
        client = Client("ws://node", platform = Platform(clock = world, transport = world))
        val waiting = CountDownLatch(1)
        val outcome = CompletableFuture<Outcome>()
        client.incoming.subscribe {
            val answered = it.answeredAsync()
            waiting.countDown()
            outcome.complete(answered.get())
        }
        login()
        world.remote()
        waiting.await()
        world.remote("CANCELED", ""","reason":"REASON_OF_A_NEWER_NODE"""")
        assertEquals(Outcome.Canceled(Reason.UNKNOWN), outcome.get(1, TimeUnit.MINUTES))
    }

    @Test
    fun `the token provider learns why it is asked`() {
        val requests = mutableListOf<TokenRequest>()
        client = Client("ws://node", platform = world.platform) { "token".also { _ -> requests += it } }
        login()
        world.receive("""{"token":{"remainingMs":60000}}""")
        for (code in listOf(4007, 4502, 4002)) {
            world.receive("""{"ending":{"code":$code}}""")
            world.advance(1_000)
            world.welcome()
        }
        assertEquals(listOf("LOGIN", "EXPIRING", "EXPIRED", "REFUSED", "LOGIN"), requests.map { it.name })
    }

    @Test
    fun `fields of the wrong type or size cause no exception`() {
        activeCall()
        val kinds = "answer local remote retell token presence missed history leg callMessage peerMessage " +
            "peerReceipt messageError pong welcome"
        val names = "state requestId remainingMs retryAfterMs legId peers end seq ack timers pushApps maxMessageBytes"
        for (value in listOf("null", "-1", "1e400", "9223372036854775807", "\"x\"", "[1]", "{}")) {
            val fields = names.split(" ").joinToString { "\"$it\":$value" }
            for (kind in kinds.split(" ")) {
                world.receive("""{"$kind":$value}""".takeUnless { kind == "welcome" } ?: "not JSON")
                world.receive("""{"$kind":{"invitationId":"$ID","peerLegId":7,$fields}}""")
            }
        }
        assertEquals(ConnectionState.CONNECTED, client.connection.value)
    }

    @Test
    fun `a push is declined without a client`() {
        val declined = ringPush().declineAsync("driving", world.platform)
        val request = world.requests.single().first
        assertEquals("POST https://ring.example/decline driving", "${request.method} ${request.url} ${request.body}")
        world.respond("{}")
        assertTrue(declined.getNow(false))

        val unanswered = ringPush().declineAsync("", world.platform)
        world.advance(4_000)
        assertFalse(unanswered.getNow(true))
    }
}
