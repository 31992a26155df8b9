package com.ringfleet.internal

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
import kotlinx.coroutines.future.await
import kotlinx.coroutines.isActive
import kotlinx.coroutines.launch
import kotlinx.coroutines.suspendCancellableCoroutine
import kotlinx.coroutines.yield

/**
 * Negotiates one connection with one device of the other side. Only the side that has the turn makes an offer, so
 * offers never collide (docs/apps/video.md, "Native apps"). All its state belongs to the queue of the listeners.
 */
internal class Negotiation(
    private val live: LiveCall,
    private val link: Link,
    private val onError: (String, Exception) -> Unit,
) : MediaConnection.Listener {
    private val call = live.call
    private val loop = live.session.loop
    private val scope = CoroutineScope(loop.listeners.asCoroutineDispatcher())
    private val tasks = Channel<suspend MediaConnection.() -> Unit>(Channel.UNLIMITED)
    private var connection: MediaConnection? = null
    private var worker: Job? = null
    private var restarts: Job? = null
    private var measuring: Job? = null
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

    /** The signals in [tasks], by their senders. */
    private val waiting = mutableMapOf<String, MutableList<Payload>>()

    private val user: String get() = loop.read { link.seat?.member?.user ?: call.peer }
    private val isOnHold: Boolean get() = loop.read { call.isHeld || (link.seat?.member?.isHeld ?: call.isPeerHeld) }

    /** Follows an active call. The first update creates the connection. */
    fun update(factory: MediaConnection.MemberFactory) {
        if (worker == null) {
            call.reportMedia(false, user)
            worker = launch { work(factory.create(user, this)) }
        }
        // A hold is no task, because a task may wait for the node.
        launch { if (paused != isOnHold) applyHold() }
    }

    /** Drops a signal if its sender has more signals waiting than any negotiation needs. */
    fun receive(message: Message) {
        if (loop.read { link.seat != null } && message.from != user) return
        val signal = signalOf(message.text) ?: return
        val queue = waiting.getOrPut(message.from, ::mutableListOf)
        val payload = Payload(message.text).takeIf { it.fitsBehind(queue) } ?: return
        queue += payload
        tasks.trySend {
            queue -= payload
            // Before the answer, each member of a team can send messages.
            if (message.from == user) handle(signal)
        }
    }

    fun close() {
        scope.cancel()
        tasks.cancel()
        logFailure("MediaConnection.close") { connection?.close() }
        connection = null
        call.reportMedia(false, user)
    }

    override fun onCandidate(candidate: MediaConnection.Candidate) {
        tasks.trySend { send("candidate", "candidate" to candidate.toJson()) }
    }

    override fun onNegotiationNeeded() {
        launch {
            // The first offer and its answer include all tracks that were added before them.
            if (hasDescription) needsOffer = true
            tasks.trySend {}
        }
    }

    override fun onState(state: State) {
        launch {
            call.reportMedia(state == State.CONNECTED, user)
            measuring?.cancel()
            if (state == State.CONNECTED) {
                restarts?.cancel()
                measuring = launch { measure() }
            } else if (state != State.CONNECTING && restarts?.isActive != true) {
                restarts = launch { restartAfter(if (state == State.FAILED) 0 else FIRST_RESTART_MS) }
            }
        }
    }

    private suspend fun measure() {
        while (true) {
            sleep(STATS_MS)
            // A call works without statistics. After a cancellation, the next sleep ends the loop.
            val entries = runCatching { connection?.statsEntries()?.await() }.getOrNull()
            if (!entries.isNullOrEmpty()) call.reportStats(stats.read(entries), user)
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

    private suspend fun work(created: MediaConnection) {
        connection = created
        applyHold()
        // Both sides send a first message, because the app's own listener may consume one before `connect` is called.
        owesTurn = loop.read { link.seat?.leads ?: (call.direction == Direction.INCOMING) }
        needsOffer = !owesTurn
        yield() // handles the events of the factory's tracks before the first description
        while (true) {
            created.proceed()
            tasks.receive()(created)
        }
    }

    private suspend fun MediaConnection.proceed() {
        if (awaitsAnswer) return
        if (owesTurn) {
            owesTurn = false
            hasTurn = false
            send("turn")
        }
        if (!needsOffer || awaitsTurn) return
        if (hasTurn) {
            prepareDescription()
            awaitsAnswer = true
            send("offer", "sdp" to offer().await())
        } else {
            awaitsTurn = true
            send("ask")
        }
    }

    private suspend fun MediaConnection.handle(signal: Json) {
        when (signal.string("webrtc")) {
            "ask" -> owesTurn = true
            "turn" -> {
                hasTurn = true
                awaitsTurn = false
            }
            "offer" -> {
                prepareDescription()
                setRemoteDescription(signal.string("sdp"), isOffer = true).await()
                val sdp = answer().await()
                applyHold()
                send("answer", "sdp" to sdp)
            }
            "answer" -> {
                setRemoteDescription(signal.string("sdp"), isOffer = false).await()
                awaitsAnswer = false
                applyHold()
            }
            "candidate" -> logFailure("MediaConnection.addCandidate") { candidateOf(signal)?.let(::addCandidate) }
            "devices" -> loop.call { live.changeMedia { link.devices = signal } }
        }
    }

    /** Each offer may restart ICE, for which both sides need valid credentials. */
    private suspend fun MediaConnection.prepareDescription() {
        val next = retry(SECOND_MS, { true }) { call.iceConfiguration() }
        if (next.servers.isNotEmpty() && next != applied) {
            setIceConfiguration(next)
            applied = next
        }
        hasDescription = true
        needsOffer = false // the library asks again if the description does not cover everything
    }

    private fun applyHold() {
        paused = isOnHold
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
        const val NEXT_RESTART_MS = 10_000L
        const val SEND_AGAIN_MS = 250L
        const val STATS_MS = 2_000L
    }
}
