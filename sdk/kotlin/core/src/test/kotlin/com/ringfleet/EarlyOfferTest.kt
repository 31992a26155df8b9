package com.ringfleet

import com.ringfleet.internal.Json
import java.util.concurrent.CompletableFuture
import org.junit.Assert.assertEquals
import org.junit.Assert.assertFalse
import org.junit.Assert.assertTrue
import org.junit.Test

private const val OWN = "03qbliacib1dfh7kl2vt8av5p0"
private const val SECOND = "23qbliacib1dfh7kl2vt8av5p0"
private const val HOST = "candidate:1 1 udp 1 192.0.2.1 5000 typ host"

/** The client is bob. Its own invitations have the ids [OWN] and [SECOND], and alice's invitation has [ID]. */
class EarlyOfferTest {
    private val world = FakeWorld()
    private val client = Client("ws://node", user = "bob", platform = world.platform)
    private val log = mutableListOf<String>()
    private lateinit var call: Call
    private lateinit var connection: FakeConnection
    private val lastSeqs = mutableMapOf<Int, Int>()
    private var offerSdp = "mine"

    /** The event of the log at which a connection throws. */
    private var failsAt = ""

    private inner class FakeConnection(val listener: MediaConnection.Listener) : MediaConnection {
        var sends = true
        private var hasGathered = false

        init {
            note("open")
            listener.onNegotiationNeeded()
        }

        override fun setIceConfiguration(configuration: IceConfiguration) = Unit

        override fun offer() = describe("offer", offerSdp)

        /** An answer may add a sender, which is not paused. */
        override fun answer() = describe("answer", "mine").also { sends = true }

        override fun setRemoteDescription(sdp: String, isOffer: Boolean) =
            CompletableFuture.completedFuture(note("remote $sdp"))

        override fun addCandidate(candidate: MediaConnection.Candidate) = note("candidate")

        override fun restartIce() = note("restart").also { listener.onNegotiationNeeded() }

        override fun setPaused(paused: Boolean) {
            if (sends != paused) return
            note(if (paused) "pause" else "resume")
            sends = !paused
        }

        override fun close() = note("close")

        fun gather(sdp: String = HOST) = listener.onCandidate(MediaConnection.Candidate(sdp, "0", 0))

        private fun describe(kind: String, sdp: String): CompletableFuture<String> {
            note(kind)
            if (!hasGathered) gather()
            hasGathered = true
            return CompletableFuture.completedFuture(sdp)
        }
    }

    init {
        client.incoming.subscribe { call = it }
        client.loginAsync()
        world.welcome()
    }

    private fun note(event: String) {
        log += event
        check(log.joinToString().let { failsAt.isEmpty() || !it.endsWith(failsAt) }) { "this is part of the test" }
    }

    private fun assertLog(vararg expected: String) = assertEquals(expected.toList(), log).also { log.clear() }

    private fun messages(leg: Int) =
        world.sent.mapNotNull { it.child("callMessage") }.filter { it.long("peerLegId").toInt() == leg }

    private fun earlyOffers(leg: Int) = messages(leg).map { it.string("earlyOffer") }.filter { it.isNotEmpty() }

    private fun assertSent(leg: Int, vararg kinds: String) {
        val texts = messages(leg).filter { it.long("seq") > 0 }.distinctBy { it.long("seq") }
        assertEquals(kinds.toList(), texts.map { it.string("text").split('"')[3] })
    }

    private fun message(id: String, leg: Int, vararg fields: Pair<String, Any>) =
        world.receive("""{"callMessage":${Json.of("invitationId" to id, "peerLegId" to leg, *fields)}}""")

    private fun say(id: String, leg: Int, kind: String) {
        val text = Json.of("webrtc" to kind, "sdp" to "of $leg", "candidate" to Json.of("candidate" to HOST))
        val seq = lastSeqs.getOrDefault(leg, 0) + 1
        lastSeqs[leg] = seq
        message(id, leg, "seq" to seq, "text" to text.toString())
    }

    /** Lists legs as connected. The device of the leg 7 is d7. */
    private fun view(id: String, vararg legs: Int) {
        val own = world.sent.mapNotNull { it.child("leg") }.last { it.string("invitationId") == id }.long("legId")
        val peers = legs.map { Json.of("legId" to it, "device" to "d$it", "connected" to true) }
        world.receive("""{"leg":${Json.of("invitationId" to id, "legId" to own, "peers" to peers)}}""")
    }

    private fun local(id: String, state: String, more: String = "") =
        world.receive("""{"local":{"invitationId":"$id","state":"LOCAL_INVITATION_STATE_$state"$more}}""")

    private fun confirm(leg: Int, id: String = OWN) = local(id, "RECEIVED_BY_REMOTE", ""","confirmDevice":"d$leg"""")

    private fun answered(id: String = OWN) = local(id, "ACCEPTED_BY_REMOTE", ""","verdict":true""")

    private fun accepted() = world.remote("ACCEPTED", ""","settled":true""")

    private fun connectFake(opensEarly: Boolean = true) {
        connect(call, opensEarly) { listener -> FakeConnection(listener).also { connection = it } }
        world.advance()
    }

    private fun invite(vararg callees: String) {
        call = client.call(callees.toList())
        world.advance()
        for ((send, id) in world.sent.mapNotNull { it.child("send") }.zip(listOf(OWN, SECOND))) {
            world.receive("""{"answer":{"requestId":"${send.string("requestId")}","invitationId":"$id"}}""")
            local(id, "RECEIVED_BY_REMOTE")
        }
    }

    private fun dial(vararg legs: Int) {
        invite("alice")
        connectFake()
        assertLog()
        view(OWN, *legs)
        assertLog("open", "pause", "offer")
    }

    private fun ring() {
        world.remote()
        view(ID, 7)
        message(ID, 7, "earlyOffer" to "early")
    }

    private fun accept() {
        call.accept()
        world.advance()
    }

    @Test
    fun `a caller offers during the ring, sends candidates at the confirm, and applies the answer when active`() {
        dial(7)
        view(OWN, 7)
        assertEquals(listOf("mine"), earlyOffers(7))
        say(OWN, 7, "answer")
        say(OWN, 7, "candidate")
        assertSent(7)
        confirm(7)
        assertSent(7, "candidate")
        assertLog()
        answered()
        assertLog("resume", "remote of 7", "candidate")
        connection.gather()
        connection.listener.onNegotiationNeeded()
        world.advance()
        assertSent(7, "candidate", "candidate", "offer")
    }

    @Test
    fun `a caller asks if the answer is late, and keeps its candidates until the answer comes`() {
        dial(7)
        confirm(7)
        answered()
        assertSent(7, "ask")
        say(OWN, 7, "answer")
        assertSent(7, "ask", "candidate")
        assertLog("resume", "remote of 7")
    }

    @Test
    fun `a callee that sends turn gets a new offer, and then the candidates that the offer lacks`() {
        dial(7)
        connection.gather("candidate:2 1 udp 1 192.0.2.2 5000 typ relay")
        confirm(7)
        answered()
        offerSdp = "a=$HOST\r\n"
        say(OWN, 7, "turn")
        assertSent(7, "ask", "offer", "candidate")
        assertTrue("relay" in messages(7).last().string("text"))
    }

    @Test
    fun `of two devices that accept at once, only the confirmed device is answered and gets candidates`() {
        dial(7, 8)
        say(OWN, 7, "answer")
        confirm(8)
        assertSent(8)
        say(OWN, 8, "answer")
        assertSent(8, "candidate")
        answered()
        assertLog("resume", "remote of 8")
        assertSent(7)
    }

    @Test
    fun `a callee that answers without accepting gets no candidate`() {
        dial(7)
        say(OWN, 7, "answer")
        say(OWN, 7, "candidate")
        world.advance(10_000)
        local(OWN, "REFUSED_BY_REMOTE")
        assertSent(7)
        assertLog("close")
    }

    @Test
    fun `each member of a team gets the offer, and only the confirmed member gets candidates`() {
        invite("alice", "carol")
        connectFake()
        view(OWN, 7)
        view(SECOND, 8)
        assertEquals(listOf("mine", "mine"), earlyOffers(7) + earlyOffers(8))
        say(OWN, 7, "answer")
        say(SECOND, 8, "answer")
        confirm(8, SECOND)
        assertSent(8, "candidate")
        answered(SECOND)
        assertLog("open", "pause", "offer", "resume", "remote of 8")
        assertSent(7)
    }

    @Test
    fun `a member with the leg id of the confirmed member does not count`() {
        invite("alice", "carol")
        connectFake()
        for (id in listOf(OWN, SECOND)) {
            view(id, 7)
            message(id, 7, "seq" to 1, "text" to """{"webrtc":"answer","sdp":"in $id"}""")
        }
        confirm(7, SECOND)
        answered(SECOND)
        assertLog("open", "pause", "offer", "resume", "remote in $SECOND")
    }

    @Test
    fun `connectMembers opens nothing for a team until it knows the user`() {
        invite("alice", "carol")
        connectMembers(call, opensEarly = true) { user, listener -> FakeConnection(listener).also { note(user) } }
        view(SECOND, 8)
        confirm(8, SECOND)
        assertLog()
        answered(SECOND)
        assertLog("open", "carol")
    }

    @Test
    fun `an address says when its team is offline, and connectMembers waits for its user`() {
        call = client.call("support")
        connectMembers(call, opensEarly = true) { user, listener -> FakeConnection(listener).also { note(user) } }
        val answer = { fields: String ->
            world.advance()
            world.receive("""{"answer":{"requestId":"${world.last("send")?.string("requestId")}",$fields}}""")
        }
        answer(""""error":"ERROR_FORBIDDEN","address":{"group":"g","callees":[{"user":"carol","key":"k"}]}""")
        answer(""""invitationId":"$OWN"""")
        assertEquals("support" to false, call.address to call.isCalleeOffline)
        local(OWN, "SENT_TO_REMOTE", ""","calleeOffline":true""")
        assertEquals(true, call.isCalleeOffline)
        local(OWN, "RECEIVED_BY_REMOTE")
        view(OWN, 8)
        confirm(8)
        assertLog()
        answered()
        assertLog("open", "carol")
    }

    @Test
    fun `the offer has no addresses, and goes to eight legs`() {
        offerSdp = "m=audio 5000 RTP 0\r\nc=IN IP4 192.0.2.1\r\na=rtcp:5001 IN IP4 192.0.2.1\r\na=$HOST\r\na=mid:0\r\n"
        dial(1)
        view(OWN, *IntArray(9) { it + 1 })
        val expected = "m=audio 9 RTP 0\r\nc=IN IP4 0.0.0.0\r\na=rtcp:9 IN IP4 0.0.0.0\r\na=mid:0\r\n"
        assertEquals(List(8) { expected }, (1..9).flatMap(::earlyOffers))
    }

    @Test
    fun `no offer is sent after the confirm`() {
        dial(7)
        confirm(8)
        view(OWN, 7, 8)
        assertTrue(earlyOffers(8).isEmpty())
    }

    @Test
    fun `a caller that has gathered during the ring restarts ICE without a path 5 s after the answer`() {
        dial(7)
        world.advance(10_000)
        say(OWN, 7, "answer")
        confirm(7)
        answered()
        world.advance(4_999)
        assertLog("resume", "remote of 7")
        world.advance(1)
        assertLog("restart", "offer")
    }

    @Test
    fun `a caller whose early offer fails begins again after the answer`() {
        failsAt = "pause, offer"
        invite("alice")
        connectFake()
        view(OWN, 7)
        assertLog("open", "pause", "offer", "close")
        confirm(7)
        answered()
        say(OWN, 7, "turn")
        assertLog("open", "offer")
        assertSent(7, "ask", "offer", "candidate")
    }

    @Test
    fun `by default a caller opens nothing before the answer`() {
        invite("alice")
        connect(call, factory = ::FakeConnection)
        view(OWN, 7)
        confirm(7)
        assertLog()
        answered()
        assertLog("open")
    }

    @Test
    fun `a caller that joins a crossing call answers with a new connection`() {
        dial(8)
        val first = connection
        world.remote()
        local(OWN, "CANCELED")
        assertLog("close")
        first.gather()
        view(ID, 7)
        message(ID, 7, "earlyOffer" to "early")
        accepted()
        assertLog("open", "pause", "remote early", "answer", "pause", "resume")
        assertSent(7, "answer", "candidate")
        assertSent(8)
    }

    @Test
    fun `a callee opens nothing while it rings, answers at the accept, and stays paused until the call is active`() {
        ring()
        connectFake()
        assertEquals(true, world.last("leg")?.boolean("takesEarlyOffer"))
        say(ID, 7, "candidate")
        assertLog()
        assertSent(7)
        accept()
        assertSent(7, "answer", "candidate")
        world.advance(10_000)
        assertLog("open", "pause", "remote early", "answer", "pause")
        accepted()
        assertLog("resume", "candidate")
        assertSent(7, "answer", "candidate")
        assertEquals(false, world.last("leg")?.boolean("takesEarlyOffer"))
    }

    @Test
    fun `a callee on hold stays paused when the call is active`() {
        ring()
        connectFake()
        accept()
        call.hold(true)
        accepted()
        assertFalse(connection.sends)
    }

    @Test
    fun `a callee ignores the ask that has crossed its answer, until it has had the turn`() {
        ring()
        connectFake()
        accept()
        accepted()
        say(ID, 7, "ask")
        assertSent(7, "answer", "candidate")
        say(ID, 7, "turn")
        say(ID, 7, "ask")
        assertSent(7, "answer", "candidate", "turn")
    }

    @Test
    fun `a callee that cannot pause sends no answer until the call is active`() {
        failsAt = "answer, pause"
        ring()
        connectFake()
        accept()
        assertLog("open", "pause", "remote early", "answer", "pause", "close")
        assertSent(7)
        accepted()
        assertSent(7, "answer", "candidate")
    }

    @Test
    fun `a callee that cannot apply the early offer gives the turn with a new connection`() {
        failsAt = "remote early"
        ring()
        connectFake(opensEarly = false)
        accept()
        accepted()
        assertSent(7, "turn")
    }

    @Test
    fun `by default a callee answers the early offer when the call is active`() {
        ring()
        connectFake(opensEarly = false)
        accept()
        assertLog()
        accepted()
        assertLog("open", "remote early", "answer")
        assertSent(7, "answer", "candidate")
    }

    @Test
    fun `the offer waits for a late connect, and the app's listener does not get it`() {
        ring()
        call.messages.subscribe { note(it.text) }
        accept()
        accepted()
        connectFake()
        assertLog("open", "remote early", "answer")
        assertSent(7, "answer", "candidate")
    }
}
