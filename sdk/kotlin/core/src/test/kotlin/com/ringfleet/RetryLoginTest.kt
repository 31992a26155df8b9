package com.ringfleet

import org.junit.Assert.assertEquals
import org.junit.Assert.assertNull
import org.junit.Before
import org.junit.Test

/** The conformance suite has the retries in the foreground. */
class RetryLoginTest {
    private val world = FakeWorld()
    private val client = Client("ws://node", user = "bob", platform = world.platform)
    private var last: ConnectionChange? = null

    @Before
    fun failInTheBackground() {
        client.connectionChanges.subscribe { last = it }
        client.loginAsync()
        client.suspend()
        world.advance(60_000)
        client.networkChanged()
        world.advance()
        assertNull(world.socket)
        assertEquals(ConnectionState.CONNECTING to RingfleetException.TIMEOUT, last?.state to last?.error?.code)
    }

    @Test
    fun `the login continues in the foreground`() {
        client.resume()
        world.welcome()
        assertEquals(ConnectionState.CONNECTED, last?.state)
    }

    @Test
    fun `a push continues the login only when the user accepts, if another device would be logged out`() {
        val call = client.expect(ringPush())
        world.respond("""{"valid":true,"login_displaces":true}""")
        assertNull(world.socket)
        call.accept()
        world.respond("""{"valid":true,"login_displaces":true}""")
        world.welcome()
        assertEquals(ConnectionState.CONNECTED, last?.state)
    }
}
