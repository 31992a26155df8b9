package com.example.ring

import java.net.InetAddress
import java.net.ServerSocket
import java.net.Socket
import java.net.URI
import java.util.concurrent.ConcurrentLinkedQueue
import java.util.concurrent.atomic.AtomicBoolean
import kotlin.concurrent.thread

/** The phone's network. It forwards connections to the node. */
class Relay(nodeUrl: String) : AutoCloseable {
    private val node = URI(nodeUrl)
    private val listener = ServerSocket(0, 0, InetAddress.getByName("127.0.0.1"))
    private val sockets = ConcurrentLinkedQueue<Socket>()

    val url = "ws://127.0.0.1:${listener.localPort}"
    val failsNext = AtomicBoolean()

    /** The first line of each request that has failed because the network was down. */
    val lostRequests = ConcurrentLinkedQueue<String>()

    /** An outage also breaks the open connections. */
    @Volatile
    var isDown = false
        set(down) {
            field = down
            if (down) sockets.forEach(Socket::close)
        }

    init {
        untilClosed { while (true) forward(listener.accept()) }
    }

    override fun close() = listener.close()

    /** Returns the value of a push's field. A link then leads through this relay. */
    fun reroute(value: String) = value.replace("http://${node.authority}", "http://${URI(url).authority}")

    private fun forward(phone: Socket) {
        if (isDown) return lose(phone)
        if (failsNext.getAndSet(false)) return phone.close()
        sockets += phone
        val server = Socket(node.host, node.port)
        untilClosed { server.use { phone.getInputStream().copyTo(it.getOutputStream()) } }
        untilClosed { phone.use { server.getInputStream().copyTo(it.getOutputStream()) } }
    }

    private fun lose(phone: Socket) {
        untilClosed { phone.use { lostRequests += it.getInputStream().bufferedReader().readLine().orEmpty() } }
    }

    private fun untilClosed(work: () -> Unit) = thread(isDaemon = true) { runCatching(work) }
}
