package com.ringfleet.internal

import com.ringfleet.RingfleetException
import com.ringfleet.Transport

/**
 * The sockets of a client. A machine that has vanished does not answer at all, so one attempt may open several sockets:
 * to the other addresses, and for an active client to the same ones again, because a load balancer may choose another
 * node. The first socket that opens becomes the connection.
 */
internal class Dialer(private val session: Session, urls: List<String>) {
    private class Address(val url: String) {
        /** The end of the address's last Retry-After. */
        var notBefore = Long.MIN_VALUE
    }

    private val timers = session.timers
    private val addresses = urls.map { Address(connectUrl(it)) }
    private var nextIndex = jitter(addresses.size.toLong()).toInt()
    private val opening = mutableListOf<Line>()
    private var connection: Line? = null
    private var tried = 0
    private var openAnotherAt = NEVER

    init {
        checkArgument(addresses.isNotEmpty()) { "a client needs the address of a node" }
    }

    val isOpen: Boolean get() = connection != null

    /** The time until an address may be tried again. */
    val retryAfterMs: Long get() = maxOf(addresses.minOf { it.notBefore }, timers.now) - timers.now

    fun dial() {
        tried = 0
        openAnother()
    }

    fun send(frame: Json) {
        connection?.socket?.send(frame.toString())
    }

    /** Closes all sockets. Their further events are ignored. */
    fun close() {
        val lines = opening + listOfNotNull(connection)
        opening.clear()
        connection = null
        openAnotherAt = NEVER
        lines.forEach { it.socket.close() }
    }

    fun tick() {
        if (timers.isDue(openAnotherAt)) openAnother()
    }

    private fun openAnother() {
        val order = addresses.indices.map { (nextIndex + it) % addresses.size }
        val index = order.find { addresses[it].notBefore <= timers.now } ?: order.first()
        nextIndex = index + 1
        opening += Line(index)
        openAnotherAt = if (++tried < addresses.size || session.isUrgent) timers.wakeAfter(OPEN_ANOTHER_MS) else NEVER
    }

    private inner class Line(private val index: Int) : Transport.Listener {
        private val address = addresses[index]
        private val beganAt = timers.now
        val socket = session.loop.platform.transport.open(address.url, this)

        override fun onOpen() = session.loop.handle {
            if (!opening.remove(this)) return@handle
            close()
            connection = this
            nextIndex = index + 1
            session.opened(timers.now - beganAt)
        }

        override fun onMessage(text: String) {
            val frame = Json.parse(text) ?: Json.EMPTY
            session.loop.handle { if (connection === this) session.receive(frame) }
        }

        override fun onClosed(code: Int, reason: String) = session.loop.handle {
            when {
                code in Ending.all -> lost(code, Ending.nameOf(code), "the node has ended the connection: $reason")
                connection === this -> unreachable("the connection to ${address.url} was lost: $reason")
                else -> unreachable("no node answers at ${address.url}: $reason")
            }
        }

        override fun onRefused(status: Int, retryAfterMs: Long) = session.loop.handle {
            address.notBefore = timers.now + retryAfterMs.coerceIn(0, MAX_TIMER_MS)
            val message = "${address.url} has refused the connection with the status $status"
            if (status == 401) {
                tryNextAddress()
                lost(Ending.UNAUTHORIZED, RingfleetException.UNAUTHORIZED, message, HTTP_401)
            } else {
                val hint = if (CONNECT_PATH in address.url) "" else "; the path of a node is $CONNECT_PATH"
                unreachable(message + hint, tryNext = true)
            }
        }

        /** The first login may not be repeated, so it tries all addresses before it fails. */
        private fun unreachable(message: String, tryNext: Boolean = session.isLoggingIn) {
            if (tryNext) tryNextAddress()
            lost(Ending.NONE, RingfleetException.UNREACHABLE, message)
        }

        private fun tryNextAddress() {
            val hasNext = tried < addresses.size && retryAfterMs == 0L
            if (hasNext && this in opening) openAnother()
        }

        private fun lost(code: Int, name: String, message: String, rule: String? = null) {
            val wasLast = connection === this || (opening.remove(this) && opening.isEmpty())
            if (wasLast) session.connectionLost(code, RingfleetException(name, message, retryAfterMs, rule))
        }
    }

    private companion object {
        const val OPEN_ANOTHER_MS = 2_000L
    }
}
