package com.ringfleet.internal

import com.ringfleet.Http
import com.ringfleet.Subscription
import com.ringfleet.Transport
import java.io.IOException
import java.util.concurrent.Executors
import okhttp3.Call
import okhttp3.Callback
import okhttp3.Dispatcher
import okhttp3.HttpUrl.Companion.toHttpUrlOrNull
import okhttp3.OkHttpClient
import okhttp3.Request
import okhttp3.RequestBody.Companion.toRequestBody
import okhttp3.Response
import okhttp3.WebSocket
import okhttp3.WebSocketListener

/** WebSockets and HTTP by OkHttp. */
internal class OkHttpNetwork(base: OkHttpClient) :
    Transport,
    Http {
    // An open WebSocket occupies a slot in its dispatcher, so the app's dispatcher is not used.
    private val client = base.newBuilder().dispatcher(dispatcher).followRedirects(false).build()

    override fun open(url: String, listener: Transport.Listener): Transport.Socket {
        val socket = OkHttpSocket(listener)
        val httpUrl = url.replaceFirst("ws", "http").toHttpUrlOrNull()
        if (httpUrl == null) {
            listener.onClosed(0, "the address is malformed")
        } else {
            val request = Request.Builder().url(httpUrl).header("Sec-WebSocket-Protocol", Transport.SUBPROTOCOL)
            socket.webSocket = client.newWebSocket(request.build(), socket)
        }
        return socket
    }

    override fun request(request: Http.Request, callback: Http.Callback): Subscription {
        val url = request.url.toHttpUrlOrNull() ?: return Subscription {}.also { callback.onResponse(0, "") }
        val body = request.body.toRequestBody().takeIf { request.method != "GET" }
        val call = client.newCall(Request.Builder().url(url).method(request.method, body).build())
        call.enqueue(
            object : Callback {
                override fun onFailure(call: Call, e: IOException) = callback.onResponse(0, "")

                override fun onResponse(call: Call, response: Response) {
                    val text = try {
                        response.use { it.peekBody(MAX_RESPONSE_BYTES).string() }
                    } catch (e: IOException) {
                        return onFailure(call, e)
                    }
                    callback.onResponse(response.code, text)
                }
            },
        )
        return Subscription(call::cancel)
    }

    private companion object {
        const val MAX_RESPONSE_BYTES = 65_536L

        val dispatcher = Dispatcher(Executors.newCachedThreadPool(daemonThreads("ringfleet network"))).apply {
            maxRequests = Int.MAX_VALUE
            maxRequestsPerHost = Int.MAX_VALUE
        }
    }
}

private class OkHttpSocket(private val listener: Transport.Listener) :
    WebSocketListener(),
    Transport.Socket {
    var webSocket: WebSocket? = null

    @Volatile private var opened = false

    override fun send(text: String) {
        webSocket?.send(text)
    }

    override fun close() {
        if (opened) webSocket?.close(NORMAL_CLOSURE, null) else webSocket?.cancel()
    }

    override fun onOpen(webSocket: WebSocket, response: Response) {
        opened = true
        listener.onOpen()
    }

    override fun onMessage(webSocket: WebSocket, text: String) = listener.onMessage(text)

    override fun onClosing(webSocket: WebSocket, code: Int, reason: String) {
        webSocket.close(NORMAL_CLOSURE, null)
        listener.onClosed(code, reason)
    }

    override fun onFailure(webSocket: WebSocket, t: Throwable, response: Response?) {
        if (response == null) return listener.onClosed(0, t.toString())
        val retryAfterMs = response.header("Retry-After")?.toIntOrNull()?.times(SECOND_MS)
            ?: response.headers.getDate("Retry-After")?.let { it.time - response.receivedResponseAtMillis }
        listener.onRefused(response.code, retryAfterMs ?: 0)
    }

    private companion object {
        const val NORMAL_CLOSURE = 1000
    }
}
