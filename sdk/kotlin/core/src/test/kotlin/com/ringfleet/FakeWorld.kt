package com.ringfleet

import com.ringfleet.internal.Json
import java.util.concurrent.Executor

const val ID = "13qbliacib1dfh7kl2vt8av5p0"

/** The clock, the network and the only thread of a client. The test plays the node. */
class FakeWorld :
    Clock,
    Transport,
    Http,
    Executor {
    private class Timer(val at: Long, val task: Runnable)

    private var now = 0L
    private val timers = mutableListOf<Timer>()
    private val tasks = ArrayDeque<Runnable>()

    /** The socket that the client has opened last, until it closes it. */
    var socket: Transport.Listener? = null
        private set
    val sent = mutableListOf<Json>()
    val requests = mutableListOf<Pair<Http.Request, Http.Callback>>()
    val platform = Platform(this, this, this, this, this)

    /** How long the device has slept. Timers do not count that time. */
    var sleptMs = 0L

    override fun uptimeMs() = now

    override fun elapsedMs() = now + sleptMs

    override fun wallTimeMs() = now

    override fun schedule(delayMs: Long, task: Runnable): Subscription {
        val timer = Timer(now + delayMs, task)
        timers += timer
        return Subscription { timers -= timer }
    }

    override fun execute(task: Runnable) = tasks.addLast(task)

    override fun open(url: String, listener: Transport.Listener): Transport.Socket {
        socket = listener
        return object : Transport.Socket {
            override fun send(text: String) {
                val frame = checkNotNull(Json.parse(text))
                sent += frame
                frame.child("ping")?.let { execute { listener.onMessage("""{"pong":$it}""") } }
            }

            override fun close() {
                if (socket === listener) socket = null
            }
        }
    }

    override fun request(request: Http.Request, callback: Http.Callback): Subscription {
        requests += request to callback
        return Subscription {}
    }

    /** Runs all tasks, and the timers that are due within [ms]. */
    fun advance(ms: Long = 0) {
        val until = now + ms
        while (true) {
            generateSequence(tasks::removeFirstOrNull).forEach(Runnable::run)
            val timer = timers.filter { it.at <= until }.minByOrNull { it.at } ?: break
            timers -= timer
            now = timer.at
            timer.task.run()
        }
        now = until
    }

    fun last(kind: String): Json? = sent.lastOrNull { kind in it.fields }?.child(kind)

    fun receive(frame: String) {
        checkNotNull(socket) { "the client has no connection" }.onMessage(frame)
        advance()
    }

    fun welcome(more: String = "") {
        advance()
        checkNotNull(socket) { "the client does not connect" }.onOpen()
        receive("""{"welcome":{"user":"bob","stamp":"1","callGraceMs":60000,"pushApps":[{"name":"android"}]$more}}""")
    }

    fun remote(state: String = "INVITATION_RECEIVED", more: String = "") = receive(
        """{"remote":{"invitationId":"$ID","caller":"alice","state":"REMOTE_INVITATION_STATE_$state"$more}}""",
    )

    /** Lists a leg of alice with the id 7. */
    fun legView(more: String = "") = receive(
        """{"leg":{"invitationId":"$ID","legId":${last("leg")?.long("legId")},
            "peers":[{"legId":7,"device":"phone","connected":true}]$more}}""",
    )

    /** Responds to the last request of a link. */
    fun respond(body: String) {
        requests.last().second.onResponse(200, body)
        advance()
    }
}

fun ringPush(vararg more: Pair<String, String>) = Push.parse(
    mapOf(
        "kind" to "ring",
        "invitation" to ID,
        "caller" to "alice",
        "callee" to "bob",
        "ringing_url" to "https://ring.example/ringing",
        "decline_url" to "https://ring.example/decline",
    ) + more,
)
