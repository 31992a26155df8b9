package com.ringfleet.adapter

import com.ringfleet.Platform
import com.ringfleet.Transport
import com.ringfleet.TunnelClient

/** Returns the same platform, except that each of its WebSockets stands for a platform's socket with a tunnel. */
fun Platform.tunneled() =
    Platform(clock, listenerExecutor, { url, listener -> Tunneled(transport, url, listener) }, http, executor)

private class Tunneled(network: Transport, private val url: String, private val client: Transport.Listener) :
    Transport.Socket,
    Transport.Listener {
    private val tunnels = TunnelClient { message ->
        synchronized(this) {
            socket.send(message)
            if (message.startsWith("close ")) socket.close()
        }
    }

    @Volatile
    private var tunnel: Transport.Socket? = null
    private val socket: Transport.Socket

    init {
        synchronized(this) { socket = network.open(url, this) }
    }

    @Synchronized
    override fun send(text: String) = checkNotNull(tunnel).send(text)

    @Synchronized
    override fun close() = (tunnel ?: socket).close()

    @Synchronized
    override fun onOpen() {
        tunnel = tunnels.open(url, client)
    }

    override fun onMessage(text: String) = tunnels.receive(text)

    override fun onClosed(code: Int, reason: String) =
        if (tunnel == null) client.onClosed(code, reason) else tunnels.disconnected()

    override fun onRefused(status: Int, retryAfterMs: Long) = client.onRefused(status, retryAfterMs)
}
