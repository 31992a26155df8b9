package com.ringfleet

import org.junit.After
import org.junit.Assert.assertEquals
import org.junit.Assert.assertNotNull
import org.junit.Assert.assertNull
import org.junit.Assert.assertTrue
import org.junit.Test

private const val OTHER_ID = "13q2g10vbs2no0l5kf2r32d3uk"

class CallCoordinatorTest {
    private val world = FakeWorld()
    private val system = FakeSystem(world)
    private val client = Client("ws://node", user = "bob", platform = world.platform)
    private val coordinator = CallCoordinator(client, system)
    private val missedClose = ringPush("kind" to "close", "missed" to "true")

    @After
    fun checkRules() = system.assertNoViolation()

    private fun assertLog(vararg expected: String) = assertEquals(expected.toList(), system.log)

    private fun setVisible(visible: Boolean) {
        system.visible = visible
        coordinator.setForeground(visible)
        system.advance()
    }

    private fun openApp() {
        setVisible(true)
        client.loginAsync()
        world.welcome()
    }

    private fun local(state: String, more: String = "") = world.receive(
        """{"local":{"invitationId":"$ID","state":"LOCAL_INVITATION_STATE_$state"$more}}""",
    )

    private fun callAlice() {
        coordinator.start(client.call("alice"))
        world.receive("""{"answer":{"requestId":"${world.last("send")?.string("requestId")}","invitationId":"$ID"}}""")
    }

    private fun ringWithoutService() {
        system.allowsService = false
        system.push(coordinator, ringPush())
        assertEquals(listOf("incoming alice"), system.log)
        system.allowsService = true
    }

    private fun assertSilentUntilCanceled() {
        system.advance(5_000)
        assertEquals(setOf("https://ring.example/ringing"), world.requests.map { it.first.url }.toSet())
        assertTrue(system.log.none { it.startsWith("missed") })
        system.push(coordinator, ringPush(), mustShow = false)
        world.respond("""{"valid":false,"reason":"CALLER_CANCELED"}""")
        system.assertIdle()
    }

    @Test
    fun `a call is answered on the lock screen before there is a connection`() {
        system.push(coordinator, ringPush())
        coordinator.answer(ID)
        system.advance(1_000)
        assertLog("incoming alice")
        world.respond("""{"valid":true}""")
        world.welcome()
        world.remote()
        assertNotNull(world.last("accept"))
        world.remote("ACCEPTED", ""","settled":true""")
        world.legView(""","end":{"reason":"CALL_END_REASON_HUNG_UP","by":"SIDE_CALLER"},"settled":true""")
        assertLog("incoming alice", "connected", "ended REMOTE")
        system.assertIdle()
        assertEquals(ConnectionState.SUSPENDED, client.connection.value)
    }

    @Test
    fun `the roster of an offer counts the others until the answer`() {
        openApp()
        val members = mapOf("alice" to "CONNECTED", "carol" to "CONNECTED", "dave" to "RINGING", "erin" to "LEFT")
            .map { (user, state) -> """{"user":"$user","state":"MEMBER_STATE_$state"}""" }
        world.remote(more = ""","roster":{"callId":"c","members":$members}""")
        coordinator.answer(ID)
        world.remote("ACCEPTED")
        assertLog("incoming alice +2", "updated alice", "connected")
    }

    @Test
    fun `the push of a group counts the others, also for the missed call`() {
        system.push(coordinator, ringPush("others" to "2"))
        world.respond("""{"valid":false,"reason":"CALLER_CANCELED"}""")
        system.push(
            coordinator,
            ringPush(
                "kind" to "close",
                "missed" to "true",
                "invitation" to OTHER_ID,
                "others" to "3",
            ),
        )
        assertLog("incoming alice +2", "ended MISSED", "missed alice +2", "missed alice +3")
    }

    @Test
    fun `an accept that fails disconnects the call, and is no missed call`() {
        system.push(coordinator, ringPush())
        coordinator.answer(ID)
        system.advance(30_000)
        assertLog("incoming alice", "ended ERROR")
        system.assertIdle()
    }

    @Test
    fun `a decline leaves the screen at once, and keeps the app awake until it is sent`() {
        system.push(coordinator, ringPush())
        coordinator.end(ID)
        assertLog("incoming alice", "ended REJECTED")
        system.advance(1_000)
        assertTrue(system.awake)
        assertEquals("https://ring.example/decline", world.requests.last().first.url)
        world.respond("{}")
        assertLog("incoming alice", "ended REJECTED")
        system.assertIdle()
    }

    @Test
    fun `a decline that fails keeps the app awake until a retry arrives`() {
        system.push(coordinator, ringPush())
        coordinator.end(ID)
        system.advance(7_000)
        assertTrue(system.awake)
        world.respond("{}")
        system.assertIdle()
    }

    @Test
    fun `a decline that never arrives lets the app sleep after the call has expired`() {
        system.push(coordinator, ringPush())
        coordinator.end(ID)
        system.advance(25_000)
        assertTrue(system.awake)
        system.advance(11_000)
        system.assertIdle()
    }

    @Test
    fun `a stale ring becomes one missed call, although its close and a copy follow`() {
        system.push(coordinator, ringPush())
        world.respond("""{"valid":false,"reason":"CALLER_CANCELED"}""")
        system.push(coordinator, missedClose, mustShow = false)
        system.push(coordinator, ringPush(), mustShow = false)
        assertLog("incoming alice", "ended MISSED", "missed alice")
        system.assertIdle()
    }

    @Test
    fun `a ring for a call that the client knows to be over shows a missed call without ringing`() {
        openApp()
        world.remote("CANCELED", ""","reason":"REASON_CALLER_CANCELED"""")
        system.push(coordinator, ringPush())
        assertLog("missed alice")
    }

    @Test
    fun `a close that overtakes its ring shows the missed call, and nothing rings`() {
        system.push(coordinator, missedClose)
        system.push(coordinator, ringPush(), mustShow = false)
        assertLog("missed alice")
    }

    @Test
    fun `a close stops the ringing without a network`() {
        system.push(coordinator, ringPush())
        system.push(coordinator, ringPush("kind" to "close", "reason" to "ANSWERED_ELSEWHERE"), mustShow = false)
        assertLog("incoming alice", "ended ANSWERED_ELSEWHERE")
        system.advance(30_000)
        assertLog("incoming alice", "ended ANSWERED_ELSEWHERE")
        system.assertIdle()
    }

    @Test
    fun `a call rings once if its offer and two pushes come`() {
        openApp()
        world.remote()
        repeat(2) { system.push(coordinator, ringPush()) }
        assertLog("incoming alice")
    }

    @Test
    fun `pushes for another user show nothing`() {
        system.push(coordinator, ringPush("callee" to "carol"), mustShow = false)
        val close = ringPush("callee" to "carol", "invitation" to "other", "kind" to "close", "missed" to "true")
        system.push(coordinator, close, mustShow = false)
        assertLog()
    }

    @Test
    fun `a call that the system does not allow is silent here, and then missed`() {
        system.allowsCalls = false
        system.push(coordinator, ringPush(), mustShow = false)
        assertSilentUntilCanceled()
        assertLog("ended ERROR", "missed alice")
    }

    @Test
    fun `a call that Telecom refuses after the report is silent here, and then missed`() {
        system.push(coordinator, ringPush())
        coordinator.notAllowed(ID)
        assertSilentUntilCanceled()
        assertLog("incoming alice", "ended ERROR", "missed alice")
    }

    @Test
    fun `a call whose service is refused rings, and its decline starts the service`() {
        ringWithoutService()
        system.touch { coordinator.end(ID) }
        assertTrue(system.awake)
        world.respond("""{"valid":true}""")
        world.respond("{}")
        assertLog("incoming alice", "ended REJECTED")
        system.assertIdle()
    }

    @Test
    fun `an answer starts a service that was refused`() {
        ringWithoutService()
        system.touch { coordinator.answer(ID) }
        assertTrue(system.awake)
    }

    @Test
    fun `opening the app starts a service that was refused`() {
        ringWithoutService()
        setVisible(true)
        assertTrue(system.awake)
    }

    @Test
    fun `the next call starts a service that was refused`() {
        ringWithoutService()
        system.push(coordinator, ringPush("invitation" to OTHER_ID))
        assertTrue(system.awake)
    }

    @Test
    fun `an outgoing call whose service is refused is canceled`() {
        system.allowsService = false
        openApp()
        callAlice()
        assertNotNull(world.last("cancel"))
    }

    @Test
    fun `an outgoing call that the system does not allow is canceled`() {
        system.allowsCalls = false
        openApp()
        callAlice()
        assertNotNull(world.last("cancel"))
    }

    @Test
    fun `a pushed call and its missed call show the name`() {
        val zoe = arrayOf("caller_name" to "Dr. Zoë Müller", "caller_picture" to "https://a.test/z", "video" to "true")
        system.push(coordinator, ringPush(*zoe))
        system.advance(30_000)
        system.push(coordinator, ringPush(*zoe, "invitation" to OTHER_ID, "kind" to "close", "missed" to "true"))
        val label = "Dr. Zoë Müller https://a.test/z true"
        assertLog("incoming $label", "ended MISSED", "missed $label", "missed $label")
    }

    @Test
    fun `the name of the callee appears when it rings`() {
        openApp()
        callAlice()
        local("RECEIVED_BY_REMOTE", ""","calleeName":"Dr. Zoë Müller","calleePicture":"https://a.test/z"""")
        assertLog("outgoing alice", "updated Dr. Zoë Müller https://a.test/z false")
    }

    @Test
    fun `a call that is refused for another call is missed`() {
        openApp()
        world.remote()
        system.push(coordinator, ringPush("invitation" to OTHER_ID, "caller" to "carol"))
        coordinator.answer(OTHER_ID)
        world.remote("REFUSED")
        assertLog("incoming alice", "incoming carol", "ended MISSED", "missed alice")
    }

    @Test
    fun `a call that seemed answered elsewhere is missed once if a close says so`() {
        system.push(coordinator, ringPush())
        world.respond("""{"valid":false,"reason":"ANSWERED_ELSEWHERE"}""")
        repeat(2) { system.push(coordinator, missedClose, mustShow = false) }
        assertLog("incoming alice", "ended ANSWERED_ELSEWHERE", "missed alice")
    }

    @Test
    fun `an unsent accept that another call replaces is declined as busy`() {
        system.push(coordinator, ringPush())
        coordinator.answer(ID)
        system.push(coordinator, ringPush("invitation" to OTHER_ID, "interrupts" to "true"))
        coordinator.answer(OTHER_ID)
        assertTrue(world.requests.any { it.first.url.endsWith("/decline?busy=true") })
    }

    @Test
    fun `a push that is declined while its socket opens does not log in`() {
        system.push(coordinator, ringPush())
        world.respond("""{"valid":true}""")
        coordinator.end(ID)
        checkNotNull(world.socket).onOpen()
        assertNull(world.last("login"))
        assertNull(world.socket)
    }

    @Test
    fun `a caller stays awake and connected in the background, and confirms the accept`() {
        openApp()
        callAlice()
        setVisible(false)
        system.advance(20_000)
        local("RECEIVED_BY_REMOTE", ""","confirmDevice":"phone"""")
        assertNotNull(world.last("word")?.child("confirmed"))
        local("ACCEPTED_BY_REMOTE", ""","verdict":true,"settled":true""")
        system.advance(120_000)
        assertEquals(ConnectionState.CONNECTED, client.connection.value)
        client.calls.value.single().hangUp()
        system.advance(1_000)
        assertLog("outgoing alice", "connected", "ended LOCAL")
        system.assertIdle()
    }

    @Test
    fun `a busy callee ends the call as busy`() {
        openApp()
        callAlice()
        local("REFUSED_BY_REMOTE", ""","reason":"REASON_CALLEE_BUSY"""")
        assertLog("outgoing alice", "ended BUSY")
        system.assertIdle()
    }

    @Test
    fun `an idle app has no connection in the background, and does not log out`() {
        openApp()
        setVisible(false)
        assertNull(world.socket)
        assertNull(world.last("logout"))
        setVisible(true)
        assertNotNull(world.socket)
    }

    @Test
    fun `the push token is registered after each login, but not after a reconnect`() {
        fun registrations() = world.sent.mapNotNull { it.child("registerPush") }
        coordinator.setPushRegistration(PushRegistration("android", "token"))
        openApp()
        world.receive("""{"pushAnswer":{"requestId":"${registrations().single().string("requestId")}"}}""")
        setVisible(false)
        setVisible(true)
        world.welcome()
        assertEquals(1, registrations().size)
        world.receive("""{"ending":{"code":4500}}""")
        openApp()
        assertEquals(2, registrations().size)
    }

    @Test
    fun `a new push token is registered without a session, by a login that displaces nobody`() {
        val result = coordinator.renewPushRegistration(PushRegistration("android", "new"))
        world.welcome()
        assertEquals(true, world.last("login")?.boolean("resume"))
        world.remote()
        world.receive("""{"pushAnswer":{"requestId":"${world.last("registerPush")?.string("requestId")}"}}""")
        assertTrue(result.getNow(false))
        assertNull(world.socket)
        assertEquals(ConnectionState.DISCONNECTED, client.connection.value)
        assertLog()
    }

    @Test
    fun `the connection for a new push token survives a sleep of the device`() {
        val result = coordinator.renewPushRegistration(PushRegistration("android", "new"))
        world.welcome()
        world.sleptMs += 5_000
        world.advance(3_000)
        world.receive("""{"pushAnswer":{"requestId":"${world.last("registerPush")?.string("requestId")}"}}""")
        assertTrue(result.getNow(false))
    }

    @Test
    fun `a suspended client registers a new push token once, and rests again`() {
        openApp()
        setVisible(false)
        val result = coordinator.renewPushRegistration(PushRegistration("android", "new"))
        world.welcome()
        world.receive("""{"pushAnswer":{"requestId":"${world.last("registerPush")?.string("requestId")}"}}""")
        assertTrue(result.getNow(false))
        assertEquals(ConnectionState.SUSPENDED, client.connection.value)
    }

    @Test
    fun `the connection for a new push token does not replace a login that overtakes it`() {
        coordinator.renewPushRegistration(PushRegistration("android", "new"))
        world.advance()
        val slow = checkNotNull(world.socket)
        openApp()
        slow.onOpen()
        assertEquals(1, world.sent.count { "login" in it.fields })
        assertEquals("new", world.last("registerPush")?.string("token"))
    }

    @Test
    fun `a silent call that the user answers in the app gets the service and the screen`() {
        openApp()
        system.allowsCalls = false
        world.remote()
        system.allowsCalls = true
        coordinator.answer(ID)
        assertNotNull(world.last("accept"))
        world.remote("ACCEPTED")
        assertLog("ended ERROR", "outgoing alice", "connected")
        assertTrue(system.awake)
    }

    @Test
    fun `a joined call is connected without ringing, is held, and moves away`() {
        client.isJoinable = true
        setVisible(true)
        client.loginAsync()
        world.welcome(""","maxAbsenceMs":1800000""")
        val joining = client.joinAsync(ID)
        val listed = """{"invitationId":"$ID","side":"SIDE_CALLEE","legId":5,"peer":"alice"}"""
        val request = world.last("queryCalls")?.string("requestId")
        world.receive("""{"ongoingCalls":{"requestId":"$request","calls":[$listed]}}""")
        val again = client.joinAsync(ID)
        assertTrue(client.calls.value.isEmpty())
        world.legView(""","joined":$listed""")
        val call = checkNotNull(joining.getNow(null))
        assertEquals(call, again.getNow(null))
        coordinator.hold(call.key, true)
        system.advance()
        assertEquals(true, world.last("leg")?.boolean("hold"))
        call.hold(false)
        system.advance()
        world.legView(""","end":{"reason":"CALL_END_REASON_HUNG_UP","by":"SIDE_CALLEE","moved":true},"settled":true""")
        assertLog("outgoing alice", "connected", "held true", "held false", "ended ANSWERED_ELSEWHERE")
        system.assertIdle()
    }
}
