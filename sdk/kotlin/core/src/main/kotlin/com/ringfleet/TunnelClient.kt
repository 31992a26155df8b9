package com.ringfleet

import com.ringfleet.internal.SerialQueue
import java.util.UUID
import java.util.concurrent.Executor
import java.util.function.Consumer
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.asExecutor

/**
 * Carries the connections of one client in a socket that belongs to your platform. Your server passes the messages to a
 * `TunnelServer`. Pass it as the `transport` of a [Platform]. Its methods may be called on any thread.
 *
 * The socket may lose, repeat, delay and reorder messages. A missing message makes the client reconnect, and its calls
 * go on. docs/clients/protocol-tunnels.md has the rules.
 *
 * @param executor runs [send], one call at a time. It may not run a task on the thread that submits it.
 * @param send sends a text to your server, and must not block. While the socket is down, it should drop the text or
 * throw.
 */
public class TunnelClient @JvmOverloads constructor(
    private val clock: Clock = Clock.system(),
    executor: Executor = Dispatchers.IO.asExecutor(),
    private val send: Consumer<String>,
) : Transport {
    /** Only the tasks of this queue use [tunnels] and their variables. */
    private val queue = SerialQueue(executor)
    private val tunnels = mutableSetOf<Tunnel>()

    /** Handles a text of the `TunnelServer`, and ignores any other text. */
    public fun receive(message: String) {
        val header = HEADER.matchAt(message, 0) ?: return
        val (kind, id, counts) = header.destructured
        val (sent, received) = counts.split(' ').map(String::toLong)
        val text = message.substring(header.value.length)
        queue.execute {
            val tunnel = tunnels.find { id == if (kind == "opened") it.request else it.id }
            when {
                kind == "opened" -> tunnel?.open(text)
                tunnel == null -> trySend("close $id 0 0 ")
                else -> tunnel.receive(kind, sent, received, text)
            }
        }
    }

    /** Reports that your socket has ended. The client then opens a new tunnel. */
    public fun disconnected(): Unit = queue.execute {
        tunnels.toList().forEach { it.lose("the platform's socket has ended") }
    }

    override fun open(url: String, listener: Transport.Listener): Transport.Socket {
        val tunnel = Tunnel(listener)
        queue.execute {
            tunnels += tunnel
            tunnel.ask()
        }
        return tunnel
    }

    private fun trySend(message: String) = runCatching { send.accept(message) }.isSuccess

    /** One connection of the client. */
    private inner class Tunnel(private val listener: Transport.Listener) : Transport.Socket {
        val request = UUID.randomUUID().toString().replace("-", "")

        /** It is null until the node has answered. */
        var id: String? = null
            private set
        private var sent = 0L
        private var received = 0L
        private var confirmed = 0L
        private var timer: Subscription? = null

        /** The number of frames that the node has sent. */
        private var announced = 0L
        private var isClosing = false

        /** The frames that wait for an earlier frame, by their number. */
        private val early = mutableMapOf<Long, String>()
        private var earlyLength = 0
        private var gap: Subscription? = null

        override fun send(text: String) = queue.execute {
            if (this !in tunnels) return@execute
            sent++
            awaitAnswer()
            if (!post("frame", text)) end("the platform's socket has refused a message")
        }

        override fun close() = queue.execute {
            timer?.close()
            gap?.close()
            if (tunnels.remove(this) && id != null) post("close")
        }

        fun open(given: String) {
            if (id != null) return
            id = given
            listener.onOpen()
        }

        fun receive(kind: String, nodeSent: Long, nodeReceived: Long, text: String) {
            confirmed = maxOf(confirmed, nodeReceived)
            announced = maxOf(announced, nodeSent)
            when {
                kind == "close" -> isClosing = true
                kind == "check" -> post("ack")
                kind == "frame" && nodeSent == received + 1 -> pass(text)
                kind == "frame" && nodeSent > received -> hold(nodeSent, text)
            }
            when {
                received < announced -> awaitMissing()
                isClosing -> end("the node has closed the tunnel")
            }
        }

        /** Passes on the next frame, and those that have waited for it. */
        private fun pass(next: String) {
            gap?.close()
            gap = null
            var frame: String? = next
            while (frame != null) {
                received++
                listener.onMessage(frame)
                frame = early.remove(received + 1)
                earlyLength -= frame?.length ?: 0
            }
        }

        private fun hold(number: Long, frame: String) {
            val isFull = early.size == MAX_EARLY || earlyLength + frame.length > MAX_EARLY_LENGTH
            if (isFull || number in early) return
            early[number] = frame
            earlyLength += frame.length
        }

        private fun awaitMissing() {
            if (gap != null) return
            val missing = received + 1
            gap = clock.schedule(GAP_MS) {
                queue.execute {
                    if (received < missing && this in tunnels) end("a message of the tunnel was lost")
                }
            }
        }

        /** Asks the node for what is missing: the answer to the request, or the confirmation of the frames. */
        fun ask() {
            val isAnswered = id != null && confirmed >= sent
            if (isAnswered || this !in tunnels) return
            awaitAnswer()
            post(if (id == null) "open" else "check")
        }

        /** Ends the tunnel, and tells only the client. */
        fun lose(reason: String) {
            timer?.close()
            gap?.close()
            tunnels -= this
            listener.onClosed(0, reason)
        }

        /** Ends the tunnel, and tells both the node and the client. */
        private fun end(reason: String) {
            post("close")
            lose(reason)
        }

        private fun post(kind: String, text: String = "") = trySend("$kind ${id ?: request} $sent $received $text")

        private fun awaitAnswer() {
            if (timer != null) return
            timer = clock.schedule(REPEAT_MS) {
                queue.execute {
                    timer = null
                    ask()
                }
            }
        }
    }
}

/** The time after which a tunnel asks again for an answer that is missing. */
private const val REPEAT_MS = 1_000L

/** How long a tunnel waits for a frame that another message has overtaken. */
private const val GAP_MS = 1_000L

/** These limit the frames that wait for an earlier frame. A further one counts as lost. */
private const val MAX_EARLY = 1_024
private const val MAX_EARLY_LENGTH = 1_048_576

private val HEADER = Regex("""(opened|frame|check|ack|close) (\S{1,32}) ([0-9]{1,18} [0-9]{1,18})(?: |$)""")
