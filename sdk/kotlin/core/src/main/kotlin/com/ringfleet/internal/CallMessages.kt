package com.ringfleet.internal

import com.ringfleet.Message

/** The messages of one call in both directions, between its streams and the app. */
internal class CallMessages(private val session: Session, private val limits: MessageLimits, isCaller: Boolean) {
    /**
     * A message that waits for a subscriber. Its stream is null if a subscriber has returned the message undelivered.
     */
    private class Received(val message: Message, val stream: Stream?) {
        val payload = Payload(message.text)
    }

    private val timers = session.timers
    private val inbox = mutableListOf<Received>()

    /** The link of the call of two. When the call becomes a group, it continues as the link to that member. */
    var pair = Link(isPair = true, isCaller)
        private set

    val emitter = Emitter<Message>(
        session.loop,
        replay = { inbox.map { it.message }.also { inbox.clear() } },
        onUndelivered = { messages -> messages.mapTo(inbox) { Received(it, null) } },
    )

    fun links(leg: Leg): List<Link> = leg.roster?.links ?: listOf(pair)

    /**
     * Queues a text for the next [transmit]. A receiver whose outbox is full misses it. That is an error only if no
     * outbox has room.
     */
    fun send(text: String, leg: Leg, receivers: List<Link>): Promise<Boolean> {
        fun Link.backlog() = outbox.after((if (seat == null) leg.peerStream else stream)?.acked ?: 0)
        val payload = limits.check(text)
        val receipt = Promise<Boolean>(session.loop)
        if (receivers.isEmpty()) return receipt.apply { resolve(false) }
        val free = receivers.filter { payload.fitsBehind(it.backlog()) }
        limits.admit(payload, free.ifEmpty { receivers }.first().backlog(), copies = free.size)
        var pending = free.size
        var missed = free.size < receivers.size
        for (link in free) {
            link.add(payload) { delivered ->
                if (!delivered) missed = true
                if (--pending == 0) receipt.resolve(!missed)
            }
        }
        return receipt
    }

    /** Sends the texts that are due. From its confirm on, a caller sends them only to the confirmed device. */
    fun transmit(leg: Leg) = links(leg).forEach { link ->
        val receivers = if (leg.hasConfirmed) listOfNotNull(leg.confirmedStream) else streams(leg, link)
        receivers.forEach { transmitTo(leg, link, it) }
    }

    /** Sends the acknowledgements that are due, or [all] that wait. */
    fun sendAcks(leg: Leg, all: Boolean = false) = links(leg).forEach { link ->
        streams(leg, link)
            .filter { it.ackAt != NEVER }
            .filter { all || timers.isDue(it.ackAt) }
            .forEach { sendFrame(leg, link, it) }
    }

    private fun transmitTo(leg: Leg, link: Link, stream: Stream) {
        val bundler = Bundler(session.lastWelcome) { sendFrame(leg, link, stream, it) }
        for (payload in generateSequence { stream.next(link.outbox, timers.now) }) {
            val pauseMs = limits.pace(payload)
            if (pauseMs > 0) {
                timers.wakeAfter(pauseMs)
                break
            }
            val seq = stream.markSent(timers.now)
            bundler.add(seq, payload, stream.ackMayWait(link.outbox))
        }
        bundler.flush()
        timers.wakeAt(stream.repeatAt)
    }

    fun receive(leg: Leg, frame: Json) {
        val from = frame.string("peer").ifEmpty { leg.record.peer }
        val link = links(leg).find { from == (it.seat?.member?.user ?: leg.record.peer) } ?: return
        val stream = streams(leg, link).find { it.legId == frame.uint32("peerLegId") } ?: return
        stream.acknowledge(frame.uint32("ack"), link.outbox, timers.now)
        link.resolveReceipts(stream.acked, delivered = true)
        val seq = frame.uint32("seq")
        if (seq == 0L) return keepEarlyOffer(leg, link, frame.string("earlyOffer"))
        val texts = listOf(frame.string("text")) + frame.strings("moreTexts")
        val taken = texts.mapIndexed { i, text -> leg.end == null && takeIfNext(stream, seq + i, Message(text, from)) }
        if (taken.last() && frame.boolean("ackMayWait")) stream.delayAck(timers.now) else sendFrame(leg, link, stream)
    }

    /** Called when the call is answered. From then on only the stream of the device in the call matters. */
    fun answered(leg: Leg) {
        if (leg.record.isCaller) pair.outbox.keepThrough = pair.outbox.lastSeq
        inbox.retainAll { it.stream == null || it.stream === leg.peerStream }
    }

    /** Called when the call has joined a crossing call, and continues as the callee of that invitation. */
    fun joined() {
        pair.outbox.keepThrough = 0
    }

    /** A new leg has replaced the other side. It would not understand the middle of a negotiation. */
    fun restart() {
        pair.close()
        pair = Link(isPair = true)
    }

    fun finish(leg: Leg) {
        links(leg).forEach(Link::close)
        emitter.finish()
    }

    /** Hands a message to the app if it is the next one of its stream and there is room. Returns whether it has. */
    private fun takeIfNext(stream: Stream, seq: Long, message: Message): Boolean {
        val received = Received(message.also { it.stream = stream }, stream)
        val hasRoom = emitter.hasRoom && received.payload.fitsBehind(inbox.map { it.payload })
        if (!hasRoom || seq != stream.received + 1) return false
        stream.received = seq
        if (emitter.hasSubscribers) emitter.emit(message) else inbox += received
        return true
    }

    private fun keepEarlyOffer(leg: Leg, link: Link, sdp: String) {
        if (leg.takesEarlyOffer && link.isPair) link.earlyOffer = link.earlyOffer ?: sdp.ifEmpty { null }
    }

    private fun streams(leg: Leg, link: Link) = if (link.seat == null) leg.streams.values else setOfNotNull(link.stream)

    /** Each frame acknowledges the texts that have arrived. */
    private fun sendFrame(leg: Leg, link: Link, stream: Stream, fields: Json = Json.EMPTY) {
        val address = Json.of("invitationId" to leg.id, "peerLegId" to stream.legId, "peer" to link.seat?.member?.user)
        session.send("callMessage", address + Json.of("ack" to stream.takeAck()) + fields)
    }
}
