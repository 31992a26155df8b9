package com.ringfleet.internal

import com.ringfleet.CallState
import com.ringfleet.Direction
import com.ringfleet.IceConfiguration
import com.ringfleet.MediaConnection
import com.ringfleet.MediaConnection.State
import com.ringfleet.Message
import com.ringfleet.RingfleetException
import kotlin.coroutines.resume
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.Job
import kotlinx.coroutines.asCoroutineDispatcher
import kotlinx.coroutines.cancel
import kotlinx.coroutines.channels.Channel
import kotlinx.coroutines.currentCoroutineContext
import kotlinx.coroutines.ensureActive
import kotlinx.coroutines.future.await
import kotlinx.coroutines.isActive
import kotlinx.coroutines.launch
import kotlinx.coroutines.suspendCancellableCoroutine
import kotlinx.coroutines.yield

/**
 * Negotiates one connection with one device of the other side. Only the side that has the turn makes an offer, so
 * offers never collide (docs/clients/protocol-media.md). All its state belongs to the queue of the listeners.
 */
internal class Negotiation(
    private val live: LiveCall,
    private val link: Link,
    private val factory: MediaConnection.MemberFactory,
    private val microphone: MicrophoneWatcher,
    private val mayOpenEarly: () -> Boolean,
    private val onError: (String, Exception) -> Unit,
) {
    private class Signal(val json: Json, val payload: Payload, val stream: Stream?)

    private val call = live.call
    private val loop = live.session.loop
    private val scope = CoroutineScope(loop.listeners.asCoroutineDispatcher())
    private val tasks = Channel<suspend MediaConnection.() -> Unit>(Channel.UNLIMITED)

    /** Wakes the worker before the call is active. Until then it takes no [tasks], so it applies no signal. */
    private val changes = Channel<Unit>(Channel.CONFLATED)
    private var connection: MediaConnection? = null
    private var events: Events? = null
    private var worker: Job? = null
    private var restarts: Job? = null
    private var measuring: Job? = null
    private var relayChecks: Job? = null
    private var hasPath = false
    private val gathering = Gathering()
    private val stats = StatsReader()
    private var applied = IceConfiguration()
    private var paused = false
    private var failed = false
    private var hasDescription = false
    private var hasTurn = false
    private var awaitsTurn = false
    private var owesTurn = false
    private var needsOffer = false
    private var awaitsAnswer = false

    /** This caller has set an early offer, and has handled neither its answer nor `turn`. */
    private var awaitsEarlyAnswer = false

    /** This callee has answered an early offer. An `ask` that comes before the next `turn` has crossed that answer. */
    private var ignoresAsk = false

    /** Whether the other side has this connection's description. [candidates] wait for that. */
    private var sharesCandidates = false
    private val candidates = ArrayDeque<MediaConnection.Candidate>()

    /** The candidates that were sent for an early answer. A callee that restarts instead needs them after its offer. */
    private val sentEarly = mutableListOf<MediaConnection.Candidate>()

    /** The signals in [tasks], by their senders. */
    private val waiting = mutableMapOf<String, MutableList<Signal>>()

    private val user: String get() = loop.read { link.seat?.member?.user ?: live.main.record.peer }
    private val isOnHold: Boolean get() = loop.read { call.isHeld || (link.seat?.member?.isHeld ?: call.isPeerHeld) }
    private val isCallActive: Boolean get() = loop.read { live.state == CallState.ACTIVE }
    private val isCaller: Boolean get() = call.direction == Direction.OUTGOING
    private val mustPause: Boolean get() = isOnHold || !isCallActive

    /** Whether an answer of the confirmed device is among the [tasks]. */
    private val hasAnswer: Boolean
        get() = waiting[user].orEmpty().any { it.json.string("webrtc") == "answer" && isFromPeer(it) }

    /** Follows the call. */
    fun update() {
        worker = worker ?: launch { work() }
        changes.trySend(Unit)
        // A hold is no task, because a task may wait for the node.
        launch { if (paused != mustPause) applyHold() }
    }

    /** Drops a signal if its sender has more signals waiting than any negotiation needs. */
    fun receive(message: Message) {
        if (loop.read { link.seat != null } && message.from != user) return
        val signal = Signal(signalOf(message.text) ?: return, Payload(message.text), message.stream)
        val queue = waiting.getOrPut(message.from, ::mutableListOf)
        if (!signal.payload.fitsBehind(queue.map { it.payload })) return
        queue += signal
        tasks.trySend {
            queue -= signal
            if (message.from == user && isFromPeer(signal)) handle(signal.json)
        }
        changes.trySend(Unit)
    }

    fun close() {
        scope.cancel()
        tasks.cancel()
        closeConnection()
    }

    /** Before the answer, each device of the callee and each member of a team can send messages. */
    private fun isFromPeer(signal: Signal): Boolean = loop.read {
        val peer = link.stream ?: live.main.confirmedStream
        !link.isPair || signal.stream === peer
    }

    /** The listener of one connection. */
    private inner class Events : MediaConnection.Listener {
        override fun onCandidate(candidate: MediaConnection.Candidate) = note { candidates += candidate }

        /** The first offer and its answer include all tracks that were added before them. */
        override fun onNegotiationNeeded() = note { if (hasDescription) needsOffer = true }

        override fun onState(state: State) = note { followState(state) }

        /** Ignores the event if the connection has been closed, and otherwise wakes the worker after it. */
        private fun note(event: () -> Unit) {
            launch {
                if (events !== this@Events) return@launch
                event()
                changes.trySend(Unit)
                tasks.trySend {}
            }
        }
    }

    private fun followState(state: State) {
        hasPath = state == State.CONNECTED
        call.reportMedia(hasPath, user)
        microphone.note(link, null)
        measuring?.cancel()
        if (hasPath) {
            restarts?.cancel()
            measuring = launch { measure() }
        } else if (state != State.CONNECTING && restarts?.isActive != true) {
            restarts = launch { restartAfter(if (state == State.FAILED) 0 else FIRST_RESTART_MS) }
        }
    }

    private suspend fun measure() {
        while (true) {
            sleep(STATS_MS)
            // A call works without statistics. After a cancellation, the next sleep ends the loop.
            val entries = runCatching { connection?.statsEntries()?.await() }.getOrNull()
            if (!entries.isNullOrEmpty()) call.reportStats(stats.read(entries), user)
            microphone.note(link, if (entries.isNullOrEmpty() || isOnHold) null else stats.levels())
        }
    }

    /**
     * A node whose TURN hook is slow first answers without that relay. The call caches a complete answer, so these
     * checks usually send nothing. They are no [tasks], so that no candidate waits for them.
     */
    private fun awaitRelay(pauseMs: Long = FIRST_RELAY_CHECK_MS) {
        relayChecks?.cancel()
        if (failed || !gathering.hasBegun) return
        relayChecks = launch {
            sleep(pauseMs)
            if (hasPath) return@launch
            val servers = runCatching { call.iceConfiguration() }.getOrDefault(IceConfiguration())
            currentCoroutineContext().ensureActive()
            if (hasPath) return@launch
            if (gathering.lacksRelayOf(servers)) {
                restarts?.cancel()
                restarts = launch { restartAfter(0) }
            } else {
                awaitRelay(minOf(pauseMs * 3 / 2, MAX_RELAY_CHECK_MS))
            }
        }
    }

    /** Restarts are repeated, because a restart that finds no network causes no further change of the state. */
    private suspend fun restartAfter(firstMs: Long) {
        sleep(firstMs)
        while (!failed) {
            connection?.restartIce()
            sleep(NEXT_RESTART_MS)
        }
    }

    private suspend fun work() {
        if (mayOpenEarly()) {
            offerWhileRinging()
            answerWhileAccepting()
        }
        waitUntil { isCallActive }
        if (connection == null) open() else applyHold()
        loop.read { link.earlyOffer }?.let { offer -> tryEarly { answerEarlyOffer(offer) } }
        val opened = connection ?: open()
        opened.begin()
        while (true) {
            sendCandidates() // before a new offer, which may restart ICE
            opened.proceed()
            sendCandidates()
            tasks.receive()(opened)
        }
    }

    /** Returns when the call is active, or this side is the callee. */
    private suspend fun offerWhileRinging() {
        waitUntil { isCallActive || !isCaller || live.earlyOffer.isWanted }
        if (!loop.read { live.earlyOffer.isWanted } || !mayOpenEarly()) return
        tryEarly {
            prepareDescription()
            val sdp = offer().await()
            gathering.note(sdp, applied)
            loop.call { live.earlyOffer.send(sdp) }
            awaitsEarlyAnswer = true
        }
        waitUntil { isCallActive || !isCaller }
        if (!isCaller) closeConnection() // the call has joined a crossing call
    }

    private suspend fun answerWhileAccepting() {
        waitUntil { isCallActive || live.earlyOffer.isAnswerable }
        val offer = loop.read { link.earlyOffer.takeUnless { isCallActive } } ?: return
        tryEarly { answerEarlyOffer(offer) }
    }

    /**
     * Makes or answers an early offer. After a failure nothing has been sent, so the negotiation can begin again with a
     * new connection when the call is active.
     */
    @Suppress("TooGenericExceptionCaught") // each WebRTC library has its own exceptions
    private suspend fun tryEarly(block: suspend MediaConnection.() -> Unit) {
        try {
            (connection ?: open()).block()
        } catch (e: Exception) {
            currentCoroutineContext().ensureActive()
            logFailure("the early WebRTC negotiation") { throw e }
            closeConnection()
        }
    }

    private suspend fun waitUntil(condition: () -> Boolean) {
        while (!loop.read(condition)) {
            sendCandidates()
            changes.receive()
        }
    }

    private suspend fun open(): MediaConnection {
        call.reportMedia(false, user)
        val created = factory.create(user, Events().also { events = it })
        connection = created
        applyHold()
        yield() // handles the events of the factory's tracks before the first description
        return created
    }

    private fun closeConnection() {
        logFailure("MediaConnection.close") { connection?.close() }
        connection = null
        events = null
        restarts?.cancel()
        measuring?.cancel()
        microphone.note(link, null)
        hasPath = false
        candidates.clear()
        applied = IceConfiguration()
        hasDescription = false
        needsOffer = false
        awaitsEarlyAnswer = false
        call.reportMedia(false, user)
    }

    /** Both sides send a first message, because the app's own listener may consume one before `connect` is called. */
    private suspend fun MediaConnection.begin() {
        when {
            awaitsEarlyAnswer -> {
                // The network may have changed since the candidates were gathered.
                restarts?.cancel()
                restarts = launch { restartAfter(EARLY_RESTART_MS) }
                if (!hasAnswer) send("ask")
            }

            ignoresAsk -> awaitRelay()

            else -> {
                owesTurn = loop.read { link.seat?.leads ?: !isCaller }
                needsOffer = !owesTurn
            }
        }
    }

    private suspend fun MediaConnection.answerEarlyOffer(sdp: String) {
        answerOffer(sdp)
        loop.call { link.earlyOffer = null }
        ignoresAsk = true
    }

    /** The pause precedes the answer, because the other side can connect as soon as it has the answer. */
    private suspend fun MediaConnection.answerOffer(offer: String) {
        prepareDescription()
        setRemoteDescription(offer, isOffer = true).await()
        val sdp = answer().await()
        gathering.note(sdp, applied)
        applyHold()
        send("answer", "sdp" to sdp)
        sharesCandidates = true
    }

    /** The candidates of an early offer wait until the confirmed device has answered it. */
    private suspend fun sendCandidates() {
        val maySend = if (awaitsEarlyAnswer) hasAnswer else sharesCandidates
        if (!maySend) return
        for (candidate in generateSequence(candidates::removeFirstOrNull)) {
            if (awaitsEarlyAnswer) sentEarly += candidate
            send("candidate", "candidate" to candidate.toJson())
        }
    }

    private suspend fun MediaConnection.proceed() {
        if (awaitsAnswer || awaitsEarlyAnswer) return
        if (owesTurn) {
            owesTurn = false
            hasTurn = false
            send("turn")
        }
        if (!needsOffer || awaitsTurn) return
        if (hasTurn) {
            prepareDescription()
            awaitsAnswer = true
            val sdp = offer().await()
            gathering.note(sdp, applied)
            send("offer", "sdp" to sdp)
            candidates.removeAll { it.isIn(sdp) }
            sharesCandidates = true
        } else {
            awaitsTurn = true
            send("ask")
        }
    }

    private suspend fun MediaConnection.handle(signal: Json) {
        when (signal.string("webrtc")) {
            "ask" -> if (!ignoresAsk) owesTurn = true

            "turn" -> takeTurn()

            "offer" -> {
                answerOffer(signal.string("sdp"))
                awaitRelay()
            }

            "answer" -> applyAnswer(signal.string("sdp"))

            "candidate" -> logFailure("MediaConnection.addCandidate") { candidateOf(signal)?.let(::addCandidate) }

            "devices" -> loop.call { live.changeMedia { link.screenStream = signal.string("screen") } }
        }
    }

    private fun takeTurn() {
        hasTurn = true
        awaitsTurn = false
        ignoresAsk = false
        if (!awaitsEarlyAnswer) return
        // The callee does not have the early offer.
        awaitsEarlyAnswer = false
        needsOffer = true
        candidates.addAll(0, sentEarly)
    }

    private suspend fun MediaConnection.applyAnswer(sdp: String) {
        setRemoteDescription(sdp, isOffer = false).await()
        if (awaitsEarlyAnswer) hasTurn = true
        awaitsEarlyAnswer = false
        awaitsAnswer = false
        sharesCandidates = true
        applyHold()
        awaitRelay()
    }

    /** Each offer may restart ICE, for which both sides need valid credentials. */
    private suspend fun MediaConnection.prepareDescription() {
        val next = retry(SECOND_MS, { true }) { call.iceConfiguration() }
        if (loop.read { live.mustUseRelay } && !applied.relayOnly) {
            applied = IceConfiguration(relayOnly = true)
            setIceConfiguration(applied)
        }
        if (next.servers.isNotEmpty() && next != applied) {
            setIceConfiguration(next)
            applied = next
        }
        hasDescription = true
        needsOffer = false // the library asks again if the description does not cover everything
    }

    private fun applyHold() {
        paused = mustPause
        connection?.setPaused(paused)
    }

    private suspend fun send(kind: String, vararg fields: Pair<String, Any>) {
        val text = (Json.of("webrtc" to kind) + Json.of(*fields)).toString()
        retry(SEND_AGAIN_MS, RingfleetException::isTemporary) {
            // The event of a join may still be in the queue, and the new device must not get this message.
            loop.call { live.sendOver(text) { it === link } }
        }
    }

    private suspend fun <T> retry(pauseMs: Long, retries: (RingfleetException) -> Boolean, block: suspend () -> T): T {
        while (true) {
            try {
                return block()
            } catch (e: RingfleetException) {
                if (!retries(e)) throw e
            }
            sleep(pauseMs)
        }
    }

    private suspend fun sleep(ms: Long) = suspendCancellableCoroutine { waiting ->
        val timer = loop.platform.clock.schedule(ms) { waiting.resume(Unit) }
        waiting.invokeOnCancellation { timer.close() }
    }

    /** After a failure the negotiation stops, but hold and the reports of the media continue. */
    @Suppress("TooGenericExceptionCaught") // each WebRTC library has its own exceptions
    private fun launch(block: suspend () -> Unit): Job = scope.launch {
        try {
            block()
        } catch (e: Exception) {
            if (!isActive || failed) return@launch
            failed = true
            worker?.cancel()
            tasks.cancel()
            onError(user, e)
        }
    }

    private companion object {
        /** A path that is only disconnected often recovers by itself within this time. */
        const val FIRST_RESTART_MS = 3_000L
        const val EARLY_RESTART_MS = 5_000L
        const val NEXT_RESTART_MS = 10_000L
        const val FIRST_RELAY_CHECK_MS = 500L
        const val MAX_RELAY_CHECK_MS = 5_000L
        const val SEND_AGAIN_MS = 250L
        const val STATS_MS = 2_000L
    }
}
