package com.ringfleet

import org.junit.Assert.assertEquals
import org.junit.Test

class ClientBuilderTest {
    @Test
    fun `a refused token is not taken from the cache again`() {
        val world = FakeWorld()
        val builder = ClientBuilder("ws://node").platform(world.platform)
        builder.token { "cached" }.freshToken { "fresh" }.build().loginAsync()
        world.welcome()
        world.receive("""{"ending":{"code":4502}}""")
        world.advance(1_000)
        world.welcome()
        assertEquals(listOf("cached", "fresh"), world.sent.mapNotNull { it.child("login")?.string("token") })
    }
}
