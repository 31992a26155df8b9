package com.ringfleet

import com.ringfleet.MediaConnection.State
import com.ringfleet.MediaConnection.StatsEntry
import java.util.concurrent.CompletableFuture
import org.junit.Assert.assertEquals
import org.junit.Assert.assertFalse
import org.junit.Assert.assertTrue
import org.junit.Test

private const val OFFER = """{ "sdp": "theirs", "webrtc": "offer" }"""
private const val ANSWER = """{"webrtc":"answer","sdp":"theirs"}"""
private const val ASK = """{"webrtc":"ask"}"""
private const val TURN = """{"webrtc":"turn"}"""

/** The client is the callee. The media test runs both sides with real libraries. */
class ConnectTest {
    private val world = FakeWorld()
    private val client = Client("ws://node", user = "bob", platform = world.platform).apply { allowsGroups = true }
    private val log = mutableListOf<String>()
    private lateinit var call: Call
    private lateinit var connection: FakeConnection
    private var peerLeg = 7
    private var seq = 0
    private var answerSdp = "mine"
    private var usesMesh = false
    private val byUser = mutableMapOf<String, FakeConnection>()

    private inner class FakeConnection(val listener: MediaConnection.Listener) : MediaConnection {
        var sends = true
        var entries: () -> List<StatsEntry> = ::emptyList

        init {
            note("open")
            listener.onNegotiationNeeded() // libwebrtc does so for the first track
        }

        override fun setIceConfiguration(configuration: IceConfiguration) =
            note("ice ${configuration.servers.singleOrNull()?.credential ?: "relayOnly=${configuration.relayOnly}"}")

        override fun offer() = CompletableFuture.completedFuture("mine").also { note("offer") }

        /** libwebrtc may report a candidate before the description is complete. */
        override fun answer() = CompletableFuture.completedFuture(answerSdp).also {
            listener.onCandidate(MediaConnection.Candidate("host", "", 0))
        }

        override fun setRemoteDescription(sdp: String, isOffer: Boolean): CompletableFuture<*> =
            CompletableFuture.completedFuture(sdp).thenApply { check(it == "theirs") }.also { note("remote") }

        override fun addCandidate(candidate: MediaConnection.Candidate) = error("this exception is part of the test")

        override fun restartIce() = note("restart").also { listener.onNegotiationNeeded() }

        override fun setPaused(paused: Boolean) {
            sends = !paused
        }

        override fun statsEntries() = CompletableFuture.completedFuture(entries())

        override fun close() = note("close")
    }

    private fun note(event: String) {
        log += event
    }

    private fun assertLog(vararg expected: String) = assertEquals(expected.toList(), log).also { log.clear() }

    private fun sentTexts() = world.sent.mapNotNull { it.child("callMessage") }
        .filter { it.long("peerLegId").toInt() == peerLeg && it.long("seq") > 0 }
        .distinctBy { it.long("seq") }
        .map { it.string("text") }

    private fun assertSent(vararg kinds: String) =
        assertEquals(kinds.toList(), sentTexts().filter(::isSignal).map { it.split('"')[3] })

    private fun iceRequests() = world.sent.mapNotNull { it.child("queryIce")?.string("requestId") }.distinct()

    private fun giveIce(credential: String) = world.receive(
        """{"ice":{"requestId":"${iceRequests().last()}","ttlMs":20000,"relayOnly":true,
            "servers":[{"urls":["turn:a"],"username":"u","credential":"$credential"}]}}""",
    )

    private fun message(text: String) = """{"callMessage":{"invitationId":"$ID","peerLegId":$peerLeg,"seq":${++seq},
        "ack":${sentTexts().size},"text":"${text.replace("\"", "\\\"")}"}}"""

    private fun say(text: String) = world.receive(message(text))

    private fun view(more: String) = """{"leg":{"invitationId":"$ID","legId":${world.last("leg")?.long("legId")},
        "peers":[{"legId":$peerLeg,"device":"phone","connected":true,"joinable":true$more}]}}"""

    private fun ring(ice: Boolean = false) {
        client.incoming.subscribe { call = it }
        client.loginAsync()
        world.welcome(""","ice":$ice,"maxAbsenceMs":1800000""")
        world.remote()
        world.receive(view(""))
        if (usesMesh) {
            connectMembers(call) { user, listener -> FakeConnection(listener).also { byUser[user] = it } }
        } else {
            connect(call) { listener -> FakeConnection(listener).also { connection = it } }
        }
        world.advance()
    }

    private fun accept() {
        call.accept()
        world.remote("ACCEPTED", ""","settled":true""")
        world.receive(view(""))
    }

    private fun talk(ice: Boolean = false) {
        ring(ice)
        if (ice) giveIce("first")
        accept()
        say(OFFER)
        report(State.CONNECTED)
        log.clear()
    }

    private fun report(state: State) {
        connection.listener.onState(state)
        world.advance()
    }

    private fun roster(carol: String = """"legId":9""", state: String = "CONNECTED") = world.receive(
        """{"leg":{"invitationId":"$ID","legId":${world.last("leg")?.long("legId")},"roster":{"callId":"$ID",
            "members":[{"user":"alice","state":"MEMBER_STATE_CONNECTED","legId":7,"leads":true},
            {"user":"carol","state":"MEMBER_STATE_$state",$carol}]}}}""",
    )

    private fun carolSays(number: Int, text: String) = world.receive(
        """{"callMessage":{"invitationId":"$ID","peer":"carol","peerLegId":9,"seq":$number,
            "text":"${text.replace("\"", "\\\"")}"}}""",
    )

    /** The numbers have the classes that libwebrtc's RTCStats uses. */
    private fun entries(round: Int, sent: Int) = listOf(
        entry("in", "inbound-rtp", "kind" to "audio", "packetsReceived" to 70L * round, "packetsLost" to 30 * round),
        entry("video", "inbound-rtp", "kind" to "video", "packetsReceived" to 900L * round),
        entry("out", "outbound-rtp", "kind" to "audio", "packetsSent" to (sent * round).toBigInteger()),
        entry("theirs", "remote-inbound-rtp", "kind" to "audio", "fractionLost" to 0.25),
        entry("transport", "transport", "selectedCandidatePairId" to "pair"),
        entry("unused", "candidate-pair", "currentRoundTripTime" to 2.0),
        entry("pair", "candidate-pair", "currentRoundTripTime" to 0.04, "remoteCandidateId" to "end"),
        entry("end", "remote-candidate", "candidateType" to "relay"),
    )

    private fun entry(id: String, type: String, vararg values: Pair<String, Any>) = StatsEntry(id, type, values.toMap())

    private fun summary(vararg names: String) = names.map { world.last("leg")?.child("quality")?.fields?.get(it) }

    @Test
    fun `statistics decide the quality, also after a failure to get them`() {
        talk()
        connection.entries = { error("no statistics") }
        world.advance(2_000)
        var round = 0
        connection.entries = { entries(++round, sent = 100) }
        world.advance(6_000)
        assertEquals(QualityReason.INCOMING_LOSS, call.qualityReason)
        assertEquals(listOf(210L, 90L, 40L), summary("packetsReceived", "packetsLost", "roundTripMs"))
        assertEquals(listOf<Any>(30L, 25L, true), summary("peakIncomingLoss", "peakOutgoingLoss", "relayed"))
        report(State.CONNECTING)
        world.advance(4_000)
        assertEquals(3, round)
    }

    @Test
    fun `a side that sends little has no outgoing loss, and a logout brings the summary`() {
        client.allowsGroups = false
        talk()
        var round = 0
        connection.entries = { entries(++round, sent = 24) }
        world.advance(6_000)
        client.logoutAsync()
        assertEquals(listOf(210L, null), summary("packetsReceived", "peakOutgoingLoss"))
    }

    /** Each character is a reading: S speech, n the room's noise, 0 zeros, L zeros while the peer speaks, M a mute. */
    private fun assertSilence(readings: String, expected: String, carol: String? = null) {
        talk()
        if (carol != null) roster(state = carol)
        val seen = (1..readings.length).map(readings::take).joinToString("") { past ->
            val own = 0.3 * past.count { it == 'S' } + 0.000002 * past.count { it == 'n' }
            val totals = mapOf("media-source" to own, "inbound-rtp" to 0.3 * past.count { it == 'L' })
            val duration = "totalSamplesDuration" to 2 * past.length
            connection.entries = { totals.map { entry(it.key, it.key, "totalAudioEnergy" to it.value, duration) } }
            call.mute(past.last() == 'M')
            world.advance(2_000)
            if (call.microphoneSilence == MicrophoneSilence.NO_SIGNAL) "!" else "."
        }
        assertEquals(expected, seen)
    }

    @Test
    fun `a quiet room is no fault`() = assertSilence("nnnnnnnnnn", "..........")

    @Test
    fun `a dead microphone is reported`() = assertSilence("LL0LL00S", "....!!!.")

    @Test
    fun `a microphone that dies is reported`() = assertSilence("SnnnSLLLLLLn", ".........!!.")

    @Test
    fun `a noise gate is no fault`() = assertSilence("0SSSSnLLLLLLSn000000", "....................")

    @Test
    fun `a noise gate that was open at first is no fault`() = assertSilence("nnn0SLLLLLL", "...........")

    @Test
    fun `a listener in a group is no fault`() = assertSilence("LLLLL00LLLLL", "............", carol = "CONNECTED")

    @Test
    fun `a dead microphone in a group is reported`() = assertSilence("LL00000LS", "......!!.", carol = "CONNECTED")

    @Test
    fun `a dead microphone after a transfer is reported`() = assertSilence("LLLLLLS", "....!!.", carol = "LEFT")

    @Test
    fun `the zeros of a mute do not count`() = assertSilence("00000MMMMMM0n", "....!........")

    private fun answerWithoutRelay() {
        answerSdp = "v=0\r\na=ice-ufrag:one\r\n"
        ring(ice = true)
        world.receive("""{"ice":{"requestId":"${iceRequests().last()}","ttlMs":1000}}""")
        accept()
        say(OFFER)
        world.advance(500)
        assertLog("open", "remote")
    }

    @Test
    fun `a relay that arrives late restarts ICE`() {
        answerWithoutRelay()
        giveIce("late")
        say(TURN)
        assertLog("restart", "ice late", "offer")
    }

    @Test
    fun `a late relay does not restart a connection with a path`() {
        answerWithoutRelay()
        report(State.CONNECTED)
        giveIce("late")
        assertLog()
    }

    @Test
    fun `a push takes the offer that waits for a listener`() {
        client.loginAsync()
        world.welcome()
        world.remote()
        client.expect(ringPush()).accept()
        world.advance()
        assertEquals(ID, world.last("accept")?.string("invitationId"))
    }

    @Test
    fun `each member has its own connection, part, hold, report and failure`() {
        usesMesh = true
        ring()
        accept()
        roster(""""legId":0""")
        assertLog("open")
        roster()
        carolSays(1, TURN)
        assertLog("open", "offer")
        byUser.getValue("carol").listener.onState(State.CONNECTED)
        roster(""""legId":9,"hold":true""")
        assertEquals(listOf("carol"), world.last("leg")?.child("group")?.strings("hears"))
        assertEquals(mapOf("alice" to true, "carol" to false), byUser.mapValues { it.value.sends })
        carolSays(2, """{"webrtc":"answer","sdp":"nonsense"}""")
        roster(""""legId":10""")
        roster(state = "LEFT")
        assertLog("remote", "close", "open", "close")
        say(OFFER)
        assertSent("turn", "answer", "candidate")
    }

    @Test
    fun `the signals of a member that wait for the accept are limited`() {
        usesMesh = true
        ring()
        roster()
        repeat(600) { carolSays(it + 1, OFFER) }
        assertLog()
        accept()
        for (ack in 32..1_280 step 32) {
            world.receive("""{"callMessage":{"invitationId":"$ID","peer":"carol","peerLegId":9,"ack":$ack}}""")
            world.advance(1_000)
        }
        assertEquals(512, log.count { it == "remote" })
    }

    @Test
    fun `one connection takes no signal of another member, and a group is an error`() {
        talk()
        roster()
        carolSays(1, OFFER)
        assertLog()
        connect(call, { note("${(it as RingfleetException).rule}") }, ::FakeConnection)
        world.advance()
        assertLog("GROUPS_UNSUPPORTED", "open")
    }

    @Test
    fun `nothing happens before the accept, and the connection closes at the hang-up`() {
        ring()
        say(OFFER)
        assertLog()
        assertSent()
        accept()
        assertSent("turn", "answer", "candidate")
        assertTrue(""""sdpMLineIndex":0""" in sentTexts().last())
        assertTrue(iceRequests().isEmpty())
        call.hangUp()
        world.advance()
        assertEquals(CallState.ENDING, call.state.value)
        assertLog("open", "remote", "close")
    }

    @Test
    fun `the servers are kept for half their life`() {
        ring(ice = true)
        val first = call.iceConfigurationAsync()
        world.advance(1_000)
        giveIce("secret")
        assertEquals(IceConfiguration(listOf(IceServer(listOf("turn:a"), "u", "secret")), true), first.getNow(null))
        assertFalse("secret" in first.get().toString())
        world.advance(8_999)
        assertTrue(call.iceConfigurationAsync().isDone)
        world.advance(1)
        assertFalse(call.iceConfigurationAsync().isDone)
        assertEquals(2, iceRequests().size)
    }

    @Test
    fun `the servers age while the device sleeps`() {
        talk(ice = true)
        world.sleptMs += 10_000
        assertFalse(call.iceConfigurationAsync().isDone)
    }

    @Test
    fun `the call of a push waits for the login to get its servers, but not for ever`() {
        val pushed = client.expect(ringPush("expires_at" to "1970-01-01T00:01:00Z"))
        val early = pushed.iceConfigurationAsync()
        world.advance(30_000)
        assertTrue(early.isCompletedExceptionally)
        val late = pushed.iceConfigurationAsync()
        client.loginAsync()
        world.welcome()
        assertFalse(late.isDone)
        world.remote()
        assertEquals(IceConfiguration(), late.getNow(null))
    }

    @Test
    fun `the demand for the relay precedes the description even without servers`() {
        ring()
        world.remote(more = ""","relayOnly":true""")
        accept()
        say(OFFER)
        say(OFFER)
        assertLog("open", "ice relayOnly=true", "remote", "remote")
    }

    @Test
    fun `the demand for the relay comes apart from the servers, which a connection may ignore`() {
        ring(ice = true)
        world.remote(more = ""","relayOnly":true""")
        giveIce("first")
        accept()
        say(OFFER)
        assertLog("open", "ice relayOnly=true", "ice first", "remote")
    }

    @Test
    fun `a lost path restarts after 3 s and every 10 s until it is back`() {
        talk()
        assertEquals(MediaState.CONNECTED, call.media)
        report(State.DISCONNECTED)
        assertEquals(MediaState.STOPPED, call.media)
        world.advance(2_999)
        assertLog()
        world.advance(10_001)
        assertLog("restart", "restart")
        report(State.CONNECTED)
        world.advance(20_000)
        assertLog()
    }

    @Test
    fun `an offer needs the turn and fresh servers, and the turn is kept until the answer`() {
        talk(ice = true)
        world.advance(10_000)
        report(State.FAILED)
        say(TURN)
        giveIce("second")
        assertLog("restart", "ice second", "offer")
        say(ASK)
        assertSent("turn", "answer", "candidate", "ask", "offer")
        say(ANSWER)
        assertEquals(TURN, sentTexts().last())
    }

    @Test
    fun `a remote offer waits for fresh servers, and a hold does not wait for it`() {
        talk(ice = true)
        say(OFFER)
        assertLog("remote")
        world.advance(10_000)
        say(OFFER)
        world.receive("""{"ice":{"requestId":"${iceRequests().last()}","error":"ERROR_FORBIDDEN"}}""")
        call.hold(true)
        world.advance(1_000)
        assertFalse(connection.sends)
        giveIce("second")
        assertLog("ice second", "remote")
    }

    @Test
    fun `the other side's hold pauses this side`() {
        talk()
        world.receive(view(""","hold":true"""))
        assertFalse(connection.sends)
        world.receive(view(""))
        assertTrue(connection.sends)
    }

    @Test
    fun `a joined peer gets a new connection that keeps the hold, and no message of the old connection`() {
        talk(ice = true)
        call.hold(true)
        connection.listener.onCandidate(MediaConnection.Candidate("old", "0", 0))
        peerLeg = 8
        seq = 0
        checkNotNull(world.socket).onMessage(view(""","joined":true"""))
        say(OFFER)
        assertLog("close", "open", "ice first", "remote")
        assertSent("turn", "answer", "candidate")
        assertFalse(connection.sends)
    }

    @Test
    fun `a signal is sent again when the app's own messages have filled the backlog`() {
        talk()
        while (!call.sendAsync("chat").isDone) world.advance()
        report(State.FAILED)
        assertSent("turn", "answer", "candidate")
        repeat(40) {
            say("chat")
            world.advance(250)
        }
        assertSent("turn", "answer", "candidate", "ask")
    }

    @Test
    fun `a bad candidate and an unknown signal are skipped, and a bad description hangs up`() {
        talk()
        say("""{"webrtc":"candidate","candidate":{"candidate":"stale"}}""")
        say("""{"webrtc":"newer"}""")
        assertEquals(CallState.ACTIVE, call.state.value)
        say("""{"webrtc":"offer","sdp":"nonsense"}""")
        assertEquals(CallState.ENDING, call.state.value)
    }

    @Test
    fun `an app that handles the error keeps the call`() {
        talk()
        connect(call, { note("${it.message}") }) { error("no microphone") }
        world.advance()
        assertLog("no microphone")
        assertEquals(CallState.ACTIVE, call.state.value)
    }
}
