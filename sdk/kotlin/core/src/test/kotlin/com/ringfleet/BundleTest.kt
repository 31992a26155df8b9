package com.ringfleet

import org.junit.Assert.assertEquals
import org.junit.Test

class BundleTest {
    private val world = FakeWorld()
    private val client = Client("ws://node", user = "bob", platform = world.platform)

    /** Each frame as its texts, or as its kind if it is no CallMessage. */
    private val sent: List<String>
        get() = world.sent.map { frame ->
            val message = frame.child("callMessage") ?: return@map frame.fields.keys.single()
            (listOf(message.string("text")) + message.strings("moreTexts")).joinToString(" ")
        }

    private fun talk(): Call {
        client.incoming.subscribe { it.accept() }
        client.loginAsync()
        world.welcome(""","takesBundles":true""")
        world.remote()
        world.remote("ACCEPTED", ""","settled":true""")
        world.legView()
        world.sent.clear()
        return client.calls.value.single()
    }

    @Test
    fun `each text goes out at once, and the texts behind a full window go out together`() {
        val call = talk()
        val texts = (1..35).map(Int::toString)
        texts.forEach { call.sendAsync(it) }
        assertEquals(texts.take(32), sent)
        world.receive("""{"callMessage":{"invitationId":"$ID","peerLegId":7,"ack":32}}""")
        assertEquals(listOf("33 34 35"), sent.drop(32))
    }

    @Test
    fun `a text goes out before a hang-up`() {
        val call = talk()
        call.sendAsync("bye")
        call.hangUp()
        assertEquals(listOf("bye", "leg"), sent)
    }

    @Test
    fun `a text goes out before a logout`() {
        talk().sendAsync("bye")
        client.logoutAsync()
        assertEquals(listOf("bye", "logout"), listOf(sent.first(), sent.last()))
    }
}
