package com.ringfleet

import kotlinx.coroutines.awaitCancellation
import org.junit.Assert.assertEquals
import org.junit.Test

class OutageTest {
    @Test
    fun `a call with media outlasts a token function that hangs, until the limit`() {
        val world = FakeWorld()
        var hangs = false
        val client = Client("ws://node", platform = world.platform) { if (hangs) awaitCancellation() else "token" }
        client.incoming.subscribe { it.accept() }
        client.loginAsync()
        world.welcome(""","maxAbsenceMs":1800000""")
        world.remote()
        world.remote("ACCEPTED", ""","settled":true""")
        val call = client.calls.value.single()
        call.reportMedia(true)
        client.suspend()
        hangs = true
        world.receive("""{"ending":{"code":4007}}""")
        world.advance(1_799_000)
        assertEquals(CallState.ACTIVE, call.state.value)
        world.advance(1_000)
        assertEquals(CallEnd(CallEnd.Reason.LOST, CallEnd.By.SELF, talkMs = 1_800_000), call.end)
    }
}
