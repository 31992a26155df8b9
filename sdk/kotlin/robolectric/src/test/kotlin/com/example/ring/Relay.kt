package com.example.ring

import java.net.InetAddress
import java.net.ServerSocket
import java.net.Socket
import java.net.URI
import java.util.concurrent.atomic.AtomicBoolean
import kotlin.concurrent.thread

/** The phone's network. It forwards connections to the node. */
class Relay(nodeUrl: String) : AutoCloseable {
    private val node = URI(nodeUrl)
    private val listener = ServerSocket(0, 0, InetAddress.getByName("127.0.0.1"))

    val url = "ws://127.0.0.1:${listener.localPort}"
    val failsNext = AtomicBoolean()

    init {
        untilClosed { while (true) forward(listener.accept()) }
    }

    override fun close() = listener.close()

    private fun forward(phone: Socket) {
        if (failsNext.getAndSet(false)) return phone.close()
        val server = Socket(node.host, node.port)
        untilClosed { server.use { phone.getInputStream().copyTo(it.getOutputStream()) } }
        untilClosed { phone.use { server.getInputStream().copyTo(it.getOutputStream()) } }
    }

    private fun untilClosed(work: () -> Unit) = thread(isDaemon = true) { runCatching(work) }
}
