package com.ringfleet

import com.ringfleet.internal.Json
import java.util.concurrent.CompletableFuture
import org.junit.Assert.assertEquals
import org.junit.Assert.assertFalse
import org.junit.Assert.assertTrue
import org.junit.Test

class AddTest {
    private val world = FakeWorld()
    private val client = Client("ws://node", user = "bob", platform = world.platform).apply { allowsGroups = true }
    private val adds: List<Json> get() = world.sent.mapNotNull { it.child("add") }

    private fun talk(): Call {
        client.incoming.subscribe { it.accept() }
        client.loginAsync()
        world.welcome(""","maxMembers":16""")
        world.remote()
        world.remote("ACCEPTED", ""","settled":true""")
        return client.calls.value.single()
    }

    private fun answer(add: Json, state: String) = world.receive(
        """{"addState":{"requestId":"${add.string("requestId")}",
            "local":{"invitationId":"other","state":"LOCAL_INVITATION_STATE_$state"}}}""",
    )

    private fun cancel(future: CompletableFuture<*>) {
        world.advance()
        future.cancel(false)
        world.advance()
    }

    @Test
    fun `canceling the coroutine ends only the wait`() {
        val call = talk()
        cancel(call.addAsync("carol"))
        cancel(call.addAsync("dave", "", 0, 0, consulted = true))
        assertEquals(listOf(false, false), adds.map { it.boolean("cancel") })
    }

    @Test
    fun `the answer to a cancel is the outcome`() {
        val call = talk()
        val outcome = call.addAsync("carol")
        call.cancelAdd("carol")
        answer(adds.last(), "ACCEPTED_BY_REMOTE")
        assertEquals(Outcome.Accepted(""), outcome.getNow(null))
    }

    @Test
    fun `a canceled transfer stays in the call`() {
        val call = talk()
        cancel(call.transferAsync("carol"))
        val (first, cancel) = adds
        assertFalse(first.boolean("cancel"))
        answer(first, "SENT_TO_REMOTE")
        answer(cancel, "CANCELED")
        assertEquals(CallState.ACTIVE, call.state.value)
    }

    @Test
    fun `an add without an answer fails, and is canceled`() {
        val outcome = talk().addAsync("carol", noResponseMs = 1_000)
        world.advance(1_000)
        assertEquals(FailureCode.UNAVAILABLE, (outcome.getNow(null) as Outcome.Failed).code)
        assertTrue(adds.last().boolean("cancel"))
    }
}
