package io.agora.rtm

import com.ringfleet.rtm.RingfleetRtm
import com.sun.net.httpserver.HttpServer
import java.io.File
import java.net.InetSocketAddress
import java.util.UUID
import org.junit.After
import org.junit.AfterClass
import org.junit.Assert.assertEquals
import org.junit.Assert.assertThrows
import org.junit.ClassRule
import org.junit.Test

/** The old interface against real nodes. The numbers are written out, because apps store them. */
class RtmTest {
    private val apps = mutableListOf<App>()

    private fun app(on: TestNode = node, user: String = UUID.randomUUID().toString()) =
        App(on.url, user).also(apps::add)

    private fun loggedIn(on: TestNode = node, user: String = UUID.randomUUID().toString(), seconds: Int = 3_600) =
        app(on, user).apply {
            assertCode(0) { client.login(on.token(user, seconds), user, it) }
            expect("connection 2 1", "connection 3 2")
        }

    private fun ring(alice: App, bob: App) = alice.calls.createLocalInvitation(bob.user).also { invitation ->
        invitation.content = "午饭?"
        invitation.channelId = "room-7"
        assertCode(0) { alice.calls.sendLocalInvitation(invitation, it) }
        bob.expect("received")
        alice.expect("rings 2")
    }

    @After
    fun release() = apps.forEach { it.client.release() }

    @Test
    fun `an invitation is accepted`() {
        val (alice, bob) = List(2) { loggedIn() }
        val local = ring(alice, bob)
        val remote = checkNotNull(bob.remote)
        assertEquals(
            listOf(alice.user, "午饭?", "room-7", 1),
            with(remote) {
                listOf(callerId, content, channelId, state)
            },
        )
        assertCode(5) { alice.calls.sendLocalInvitation(local, it) }
        remote.response = "yes"
        bob.calls.acceptRemoteInvitation(remote, null)
        alice.expect("accepted 3 yes")
        bob.expect("accepted 4")
        assertEquals("yes", local.response)
        assertCode(3) { alice.calls.cancelLocalInvitation(local, it) }
        assertCode(3) { alice.calls.sendLocalInvitation(local, it) }
        assertCode(3) { bob.calls.refuseRemoteInvitation(remote, it) }
    }

    @Test
    fun `an invitation is refused, and another is canceled`() {
        val (alice, bob) = List(2) { loggedIn() }
        ring(alice, bob)
        bob.remote?.response = "no"
        assertCode(0) { bob.calls.refuseRemoteInvitation(bob.remote, it) }
        alice.expect("refused 4 no")
        bob.expect("refused 3")
        val second = ring(alice, bob)
        assertCode(0) { alice.calls.cancelLocalInvitation(second, it) }
        alice.expect("canceled 5")
        bob.expect("canceled 5")
    }

    @Test
    fun `a call that breaks a rule changes nothing`() {
        val (alice, bob) = List(2) { loggedIn() }
        val local = alice.calls.createLocalInvitation(bob.user)
        assertCode(2) { alice.calls.cancelLocalInvitation(local, it) }
        assertCode(1) { alice.calls.sendLocalInvitation(null, it) }
        local.content = "x".repeat(8_193)
        assertCode(1) { alice.calls.sendLocalInvitation(local, it) }
        assertEquals(0, local.state)
        local.content = null
        assertCode(0) { alice.calls.sendLocalInvitation(local, it) }
        bob.expect("received")
    }

    @Test
    fun `an invitation fails without a login, and if the callee stays offline`() {
        val alice = app()
        alice.calls.sendLocalInvitation(alice.calls.createLocalInvitation("nobody"), null)
        alice.expect("failure 6 4")
        val carol = loggedIn(hastyNode)
        carol.calls.sendLocalInvitation(carol.calls.createLocalInvitation("nobody"), null)
        carol.expect("failure 6 1")
    }

    @Test
    fun `an invitation waits for the first listener`() {
        val alice = loggedIn()
        val bob = app().apply { calls.setEventListener(null) }
        assertCode(0) { bob.client.login(node.token(bob.user), bob.user, it) }
        assertCode(0) { alice.calls.sendLocalInvitation(alice.calls.createLocalInvitation(bob.user), it) }
        bob.calls.setEventListener(bob)
        bob.expect("connection 2 1", "connection 3 2", "received")
    }

    @Test
    fun `login and logout have the old codes`() {
        val alice = app()
        assertCode(102) { alice.client.logout(it) }
        assertCode(3) { alice.client.login(null, "", it) }
        assertCode(5) { alice.client.login("nonsense", alice.user, it) }
        alice.expect("connection 2 1", "connection 1 3")
        assertCode(6) { alice.client.login(node.token(alice.user, -600), alice.user, it) }
        assertCode(0) { alice.client.login(node.token(alice.user), alice.user, it) }
        val again = Answer<Void>().also { alice.client.login(node.token(alice.user), alice.user, it) }
        assertEquals(8, again.get())
        assertEquals("RTM ERROR 8 LOGIN_ERR_ALREADY_LOGGED_IN", again.error.toString())
        alice.client.logout(null)
        assertCode(0) { alice.client.login(node.token("another"), "another", it) }
        alice.expect("connection 2 1", "connection 1 3", "connection 2 1", "connection 3 2", "connection 1 6")
    }

    @Test
    fun `a second login of the user aborts the first`() {
        val first = loggedIn()
        loggedIn(user = first.user)
        first.expect("connection 5 8")
        assertCode(0) { first.client.logout(it) }
        first.expect("connection 1 6")
    }

    @Test
    fun `a token is renewed before and after it expires`() {
        val (early, late) = List(2) { loggedIn(seconds = 8) }
        early.expect("token will expire")
        assertCode(0) { early.client.renewToken(node.token(early.user), it) }
        late.expect("token will expire", "connection 4 5", "token expired")
        assertCode(0) { late.client.renewToken(node.token(late.user), it) }
        late.expect("connection 3 2")
        ring(early, late)
        assertCode(6) { early.client.renewToken("nonsense", it) }
    }

    @Test
    fun `the app is asked for a new token after its key was withdrawn`() {
        val alice = loggedIn(hastyNode)
        hastyNode.replaceKey()
        alice.expect("connection 4 5", "token expired")
        assertCode(0) { alice.client.renewToken(hastyNode.token(alice.user), it) }
        alice.expect("connection 3 2")
    }

    @Test
    fun `the online status is queried and subscribed`() {
        val (alice, bob) = List(2) { loggedIn() }
        alice.client.subscribePeersOnlineStatus(setOf(bob.user), null)
        alice.expect("online [0]")
        bob.client.logout(null)
        alice.expect("online [2]")
        val status = Answer<Map<String, Boolean>>()
        alice.client.queryPeersOnlineStatus(setOf(alice.user, bob.user), status)
        assertEquals(mapOf(alice.user to true, bob.user to false), status.get())
        assertCode(6) { alice.client.subscribePeersOnlineStatus(List(512, Int::toString).toSet(), it) }
    }

    @Test
    fun `a user whom this user may not ring is offline`() {
        val (alice, bob) = List(2) { loggedIn(refusingNode) }
        val status = Answer<Map<String, Boolean>>()
        alice.client.queryPeersOnlineStatus(setOf(alice.user, bob.user), status)
        assertEquals(mapOf(alice.user to true, bob.user to false), status.get())
        alice.client.subscribePeersOnlineStatus(setOf(bob.user), null)
        alice.expect("online [2]")
    }

    @Test
    fun `peer messages carry texts and bytes`() {
        val (alice, bob) = List(2) { loggedIn() }
        val message = alice.client.createMessage()
        for (text in listOf("bye", "\u0001{}", "a\u0000b")) {
            message.text = text
            alice.client.sendMessageToPeer(bob.user, message, SendMessageOptions(), null)
        }
        assertCode(0) {
            alice.client.sendMessageToPeer(bob.user, alice.client.createMessage(byteArrayOf(0, -1), "two"), it)
        }
        bob.expect("message bye null", "message \u0001{} null", "message a\u0000b null", "message two [0, -1]")
        assertCode(3) { alice.client.sendMessageToPeer("nobody", message, it) }
        assertCode(6) { alice.client.sendMessageToPeer("", message, it) }
        assertCode(7) { alice.client.sendMessageToPeer(bob.user, alice.client.createMessage("x".repeat(40_000)), it) }
        assertCode(102) { app().client.sendMessageToPeer(bob.user, message, it) }
    }

    @Test
    fun `a region is accepted`() {
        val context = RtmServiceContext().apply { areaCode = RtmServiceContext.RtmAreaCode.AREA_CODE_EU }
        assertEquals(0, RtmClient.setRtmServiceContext(context).swigValue())
    }

    @Test
    fun `channels fail`() = assertCode(1) { app().client.createChannel("room", null).join(it) }

    @Test
    fun `an app id needs an address`() {
        val appId = "0123456789abcdef0123456789abcdef"
        assertThrows(IllegalArgumentException::class.java) { RtmClient.createInstance(null, appId, null) }
        RingfleetRtm.address = node.url
        val alice = App(appId, "alice").also(apps::add)
        RingfleetRtm.address = null
        assertCode(0) { alice.client.login(node.token("alice"), "alice", it) }
    }

    companion object {
        @JvmField
        @ClassRule
        val node = TestNode("--peer-messages")

        @JvmField
        @ClassRule
        val hastyNode = TestNode("--no-response", "1s")

        /** A back end that lets nobody ring anybody. */
        private val backEnd = HttpServer.create(InetSocketAddress("127.0.0.1", 0), 0).apply {
            createContext("/") {
                it.sendResponseHeaders(403, -1)
                it.close()
            }
            start()
        }
        private val secret = File.createTempFile("secret", null).apply {
            writeText("whsec_" + "A".repeat(44))
            deleteOnExit()
        }

        @JvmField
        @ClassRule
        val refusingNode = TestNode(
            "--may-invite-url=http://127.0.0.1:${backEnd.address.port}",
            "--may-invite-secret-file=$secret",
            "--may-invite-timeout=30s",
        )

        @JvmStatic
        @AfterClass
        fun stopBackEnd() = backEnd.stop(0)
    }
}
