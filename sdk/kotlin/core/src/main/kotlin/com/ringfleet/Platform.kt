package com.ringfleet

import com.ringfleet.internal.OkHttpNetwork
import com.ringfleet.internal.SystemClock
import java.util.concurrent.Executor
import java.util.function.LongSupplier
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.asExecutor
import okhttp3.OkHttpClient

/**
 * What a client needs from its surroundings. The defaults work on Android and on the JVM. Tests replace them to run a
 * client without a network and without waiting.
 *
 * @property listenerExecutor runs the listeners of [Events.subscribe], one at a time. On Android pass the executor of
 * the main thread if they touch views.
 * @property executor runs the token function, and completes futures. It needs more than one thread if these block.
 * Neither executor may run a task on the thread that submits it.
 */
public class Platform @JvmOverloads constructor(
    public val clock: Clock = Clock.system(),
    public val listenerExecutor: Executor = Dispatchers.IO.asExecutor(),
    public val transport: Transport = defaultNetwork,
    public val http: Http = defaultNetwork,
    public val executor: Executor = Dispatchers.IO.asExecutor(),
)

internal val defaultNetwork: OkHttpNetwork by lazy { OkHttpNetwork(OkHttpClient()) }

/**
 * The time of a client. A client learns that the device has slept when [elapsedMs] advances further than [uptimeMs].
 */
public interface Clock {
    /** Milliseconds on the monotonic clock of [schedule], which may stop while the device sleeps. */
    public fun uptimeMs(): Long

    /** Milliseconds on a clock that goes on while the device sleeps. */
    public fun elapsedMs(): Long

    /** Milliseconds since 1970. */
    public fun wallTimeMs(): Long

    /** Runs a task once, after this method has returned, unless the result is closed first. */
    public fun schedule(delayMs: Long, task: Runnable): Subscription

    public companion object {
        /**
         * Returns the clock of this device. On Android pass `SystemClock::elapsedRealtime`. The default is the wall
         * clock. With that default, a client mistakes a forward change of the clock for sleep.
         */
        @JvmStatic
        @JvmOverloads
        public fun system(elapsedMs: LongSupplier = LongSupplier(System::currentTimeMillis)): Clock =
            SystemClock(elapsedMs)
    }
}

/** Opens WebSockets. The client calls it with its lock held, so no method may block or throw. */
public fun interface Transport {
    /** Begins to open a WebSocket with the subprotocol [SUBPROTOCOL]. */
    public fun open(url: String, listener: Listener): Socket

    /** A WebSocket that is open, or is being opened. */
    public interface Socket {
        public fun send(text: String)

        public fun close()
    }

    /** The events of one WebSocket. They may come on any thread, but in order. */
    public interface Listener {
        public fun onOpen()

        public fun onMessage(text: String)

        /** [code] is the code of the close frame, or 0 if the connection broke or never opened. */
        public fun onClosed(code: Int, reason: String)

        /** The server has answered the upgrade with an HTTP status. [retryAfterMs] is 0 without that header. */
        public fun onRefused(status: Int, retryAfterMs: Long)
    }

    public companion object {
        public const val SUBPROTOCOL: String = "ringfleet.v1.json"

        /** Returns a transport with the proxy, the certificates and the interceptors of your own client. */
        @JvmStatic
        public fun okHttp(client: OkHttpClient): Transport = OkHttpNetwork(client)
    }
}

/** Requests the links of a [Push]. The client calls it with its lock held, so it may neither block nor throw. */
public fun interface Http {
    /** Begins a request. Closing the result abandons it. */
    public fun request(request: Request, callback: Callback): Subscription

    /** [method] is GET or POST. */
    public class Request(public val method: String, public val url: String, public val body: String)

    /** Gets the response, on any thread. The status is 0 if there was none. */
    public fun interface Callback {
        public fun onResponse(status: Int, body: String)
    }

    public companion object {
        /** Makes the requests with the proxy, the certificates and the interceptors of your own client. */
        @JvmStatic
        public fun okHttp(client: OkHttpClient): Http = OkHttpNetwork(client)
    }
}
