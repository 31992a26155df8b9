package com.ringfleet.internal

import com.ringfleet.ConnectionChange
import com.ringfleet.ConnectionState
import com.ringfleet.RingfleetException
import com.ringfleet.TokenProvider
import kotlinx.coroutines.flow.MutableStateFlow

/** A part of a client that has frames of its own beside invitations. */
internal interface SessionPart {
    /** Whether it waits for the node. Then a silent connection is noticed within seconds. */
    val isActive: Boolean

    /** Whether it keeps the client connected in the background. */
    val needsConnection: Boolean get() = isActive

    /** How long the nodes keep its calls without a connection, or null if it has none. */
    val graceMs: Long? get() = null

    /** Whether it has a call whose media has connected. Then refused tokens do not end the session. */
    val hasMedia: Boolean get() = false

    /** Whether a leg that it has put into the last Login has changed since. */
    val isLoginOutdated: Boolean get() = false

    /** Returns its fields for a resuming Login that is about to be sent. They must fit into [room] bytes. */
    fun resumeFields(room: Long): Json = Json.EMPTY

    fun receive(frame: Json) = Unit

    /** The Logout is the next frame. */
    fun loggingOut() = Unit

    /** A tick follows. */
    fun welcomed(welcome: Welcome)

    /**
     * Called, perhaps repeatedly, while there is no connection. [sleptMs] is how long the device has slept since the
     * last call.
     */
    fun disconnected(since: Long, sleptMs: Long) = Unit

    /** Does the work that is due, and asks [Timers] for a tick when the remaining work will be due. */
    fun tick() = Unit

    /** The session has ended, and so have its invitations. */
    fun ended(error: RingfleetException)
}

internal fun timeoutError() = RingfleetException(RingfleetException.TIMEOUT, "the node did not answer in time")

/** The session of one device, from the login to the logout, over any number of connections. */
@Suppress("TooManyFunctions") // each is an event of one state machine
internal class Session(
    val loop: Loop,
    private val urls: List<String>,
    private val configuredUser: String,
    val device: String,
    private val tokenProvider: TokenProvider?,
    /** In an [auxiliary] session, the client's own session. */
    private val primary: Session? = null,
) {
    val timers = Timers(loop, ::tick)
    val tokens = Tokens(this, tokenProvider)
    val invitations = Invitations(this)
    val busy = Busy(this)
    val parts = mutableListOf<SessionPart>(busy)
    private val dialer = Dialer(this, urls)
    private val liveness = Liveness(timers) { send("ping", Json.of("number" to it)) }
    private val backoff = Backoff(timers)

    var state = ConnectionState.DISCONNECTED
        private set
    val stateFlow = MutableStateFlow(state)
    val changes = Emitter<ConnectionChange>(loop)

    /** The Welcome of the current connection. */
    var welcome: Welcome? = null
        private set

    /** The servers that have come with the last ring on the current connection. */
    var iceOfRing: DatedIce? = null
        private set

    /** The last Welcome of this session, whose login the next connection resumes. */
    private var resumable: Welcome? = null
    private var missedWelcomes = 0
    private var token: String? = null
    private var loggingIn: Promise<Unit>? = null
    private var loggingOut: Promise<Unit>? = null
    private var logoutSent = false

    /** Only a push has asked for the login that is in progress. */
    private var loginIsForPush = false

    /** The fields of each Login that describe the user. */
    var profile = Json.EMPTY

    /** The app's options. They are null if the app has not set them. */
    var wantsJoins: Boolean? = null
    var wantsGroups: Boolean? = null

    /** Whether a first login that reaches no node, or gets no token, is tried again. */
    var retriesLogin = primary == null
    private var loginBeganAt = 0L

    /** The message of the last failure that was logged for this login. */
    private var loggedFailure: String? = null

    /** An app waits for its login without a limit. A program that calls `suspend` or `resume` is an app, too. */
    private var isApp = Program.isApp

    /** The app has called `suspend`. */
    private var inBackground = false

    /**
     * The length of a suspected sleep that the parts do not know about yet. If there is a connection, a probe is
     * checking whether it has survived.
     */
    private var sleptMs = 0L

    /** The node has said that the Login of this connection waits in its queue. */
    private var isQueued = false

    /** The last Login has said that the client is active. */
    private var hasClaimedActive = false

    /** A Hurry was sent on this connection. */
    private var hasHurried = false
    private var attemptUntil = NEVER
    private var logoutUntil = NEVER
    private var forgetAt = NEVER

    init {
        loop.afterStep = ::afterStep
    }

    val lastWelcome: Welcome get() = resumable ?: defaults
    val user: String get() = lastWelcome.user.ifEmpty { configuredUser }
    val isLoggingIn: Boolean get() = loggingIn != null
    val allowsGroups: Boolean get() = wantsGroups ?: (Program.hasOwnMedia && wantsJoins != false)
    val isJoinable: Boolean get() = allowsGroups || (wantsJoins ?: Program.hasOwnMedia)

    /** The app's login is not retried in the background, because it might end a call on the user's other device. */
    val isLoginPaused: Boolean get() = awaitsLoginRetry && inBackground && !loginIsForPush
    private val awaitsLoginRetry: Boolean get() = retriesLogin && isLoggingIn && attemptUntil == NEVER
    private val hasTimeToLogIn: Boolean get() = isApp || timers.now < loginBeganAt + SCRIPT_LOGIN_MS
    private val mayRetryLogin: Boolean get() = retriesLogin && hasTimeToLogIn && isLoginWanted
    private val isLoginWanted: Boolean
        get() = !loginIsForPush || invitations.records.live.any { it.expected?.isWaiting == true }

    /** Whether the app may make requests. */
    val isOpen: Boolean get() = resumable != null && loggingOut == null
    val isActive: Boolean get() = loggingOut != null || invitations.records.isActive || parts.any { it.isActive }
    val mayShowOffers: Boolean get() = primary == null && loggingOut == null && sleptMs == 0L

    /** Whether the client cannot afford to wait for a socket that does not open. */
    val isUrgent: Boolean get() = isActive || gracesMs.isNotEmpty()

    /** How long the nodes keep the calls and the invitations of this device without a connection. */
    val gracesMs: List<Long>
        get() {
            val hasInvitation = invitations.records.live.any { it.id.isNotEmpty() }
            return parts.mapNotNull { it.graceMs } + listOfNotNull(lastWelcome.graceMs.takeIf { hasInvitation })
        }

    fun checkOpen(what: String) {
        if (!isOpen) throw RingfleetException(RingfleetException.NOT_LOGGED_IN, "$what needs a login")
    }

    /** Returns false if there is no connection to send the frame on. */
    fun send(kind: String, body: Json): Boolean = (welcome != null).also { if (it) dialer.send(Json.of(kind to body)) }

    fun report(word: Json?) {
        if (word != null) send("word", word)
    }

    fun login(): Promise<Unit> {
        loginIsForPush = false
        if (isLoginPaused) hurryLogin()
        loggingIn?.let { return it }
        val done = Promise<Unit>(loop)
        val leaving = loggingOut
        when {
            leaving != null -> leaving.then { done.follow(login()) }

            resumable != null -> {
                if (state == ConnectionState.SUSPENDED) resume() else reconnect()
                done.resolve(Unit)
            }

            else -> {
                loggingIn = done
                loginBeganAt = timers.now
                loggedFailure = null
                setState(ConnectionState.CONNECTING)
                connect()
            }
        }
        return done
    }

    /** Logs in unless there is a session. The login is given up if the call is over when the socket opens. */
    fun loginForPush() {
        if (isLoginPaused) hurryLogin()
        if (state != ConnectionState.DISCONNECTED) return
        login()
        loginIsForPush = true
    }

    /**
     * Returns a session for a request that the user has not made. It resumes the oldest possible login, so it logs no
     * other device out. It takes no calls, and does not log in once this session has begun.
     */
    fun auxiliary() = Session(Loop(loop.platform), urls, configuredUser, device, tokenProvider, primary = this)

    /** Ends the session without a Logout. */
    fun abandon() = endSession(
        Ending.NONE,
        RingfleetException(RingfleetException.UNAVAILABLE, "the request was given up for the client's own login"),
    )

    fun logout(): Promise<Unit> {
        loggingOut?.let { return it }
        val done = Promise<Unit>(loop)
        loggingOut = done
        if (resumable == null) finishLogout() else logoutUntil = timers.wakeAfter(LOGOUT_MS)
        return done
    }

    fun suspend() {
        isApp = true
        inBackground = true
    }

    fun resume() {
        isApp = true
        inBackground = false
        reconnect()
    }

    /** Makes sure that there is a working connection, without the usual waits. */
    fun reconnect() {
        if (awaitsLoginRetry && !isLoginPaused) hurryLogin()
        if (resumable == null || state == ConnectionState.SUSPENDED) return
        checkSleep()
        if (welcome != null) {
            if (!liveness.isProbing) liveness.probe()
        } else if (attemptUntil == NEVER || timers.now > attemptUntil - ATTEMPT_MS + STALE_ATTEMPT_MS) {
            closeConnection()
            backoff.reset()
            connect()
        }
    }

    /**
     * Checks whether the device has slept. A sleep does not matter if the connection has survived it
     * (docs/clients/protocol.md, "Sleep").
     */
    fun checkSleep() {
        if (!markSleep()) return
        if (welcome != null) return liveness.probe()
        countSleep()
        backoff.skipWait()
    }

    /** A socket has opened. From the first Welcome on the Login names the user, so that no token can change it. */
    fun opened(afterMs: Long) {
        if (isLoggingIn && !isLoginWanted) {
            setState(ConnectionState.DISCONNECTED) // the app gets no error, because it has not asked for this login
            val message = "the call of the push has ended before the login"
            return endSession(Ending.NONE, RingfleetException(RingfleetException.NOT_LOGGED_IN, message))
        }
        if (primary?.run { loop.read { state != ConnectionState.DISCONNECTED } } == true) return abandon()
        liveness.opened(afterMs)
        checkSleep()
        hasClaimedActive = isActive
        var login = Json.of("minVersion" to 1, "maxVersion" to 1, "user" to user, "device" to device) +
            Json.of("token" to token, "heartbeat" to true, "busy" to busy.remaining(), "groups" to allowsGroups) +
            Json.of("obeysRelayOnly" to true, "takesBundles" to true, "takesIce" to true) +
            Json.of("waits" to true, "active" to hasClaimedActive) +
            Json.of("inCall" to parts.any { it.graceMs != null }) + profile
        if (primary != null) login += Json.of("resume" to true)
        resumable?.let { last ->
            login += Json.of("resume" to true, "stamp" to last.stamp, "missedWelcomes" to missedWelcomes++)
            fun room() = last.maxFrameBytes - login.toString().sumOf(::utf8Bytes) - LOGIN_SLACK_BYTES
            login += invitations.records.loginReports(last.lingerMs, room())
            parts.forEach { login += it.resumeFields(room()) }
        }
        dialer.send(Json.of("login" to login))
    }

    fun receive(frame: Json) {
        checkSleep()
        // An Ending may have waited in a buffer, so it is no sign of life.
        frame.child("ending")?.let { return receiveEnding(it) }
        if (liveness.heard(frame) && sleptMs > 0) {
            sleptMs = 0
            invitations.records.all.forEach { it.sleptMs = 0 }
            invitations.showWaitingOffers()
        }
        if (frame.child("queued") != null && welcome == null) {
            isQueued = true
            attemptUntil = timers.wakeAfter(ATTEMPT_MS)
        }
        frame.child("welcome")?.let { return receiveWelcome(Welcome(it)) }
        frame.child("token")?.let(tokens::receive)
        val ice = frame.child("ice")
        if (ice?.long("requestId") == 0L) iceOfRing = DatedIce(ice, loop.platform.clock.elapsedMs())
        if (primary == null) invitations.receive(frame)
        parts.forEach { it.receive(frame) }
    }

    /** A connection, or an attempt to open one, has ended. */
    fun connectionLost(code: Int, error: RingfleetException) {
        val wasConnected = welcome != null
        closeConnection()
        countSleep()
        if (endsSession(code, error, wasConnected)) return endSession(code, error)
        logoutSent = false
        if (wasConnected) forgetAt = timers.wakeAfter(lastWelcome.lingerMs)
        val handedOver = code == Ending.SHUTDOWN && error.retryAfterMs > 0
        backoff.failed(wasConnected, if (code == Ending.REPLACED) 0 else error.retryAfterMs, handedOver, gracesMs)
        // After a shutdown another node usually accepts the client at once. If not, the next error is reported.
        if (!isLoggingIn && !(wasConnected && handedOver)) setState(ConnectionState.RECONNECTING, error)
        if (isLoggingIn && retriesLogin) reportAttempt(error)
    }

    /** The log is for a developer who has no listener. It leaves out a failure that only repeats the last one. */
    private fun reportAttempt(error: RingfleetException) {
        if (error.message != loggedFailure) Program.warn("the login is being retried: ${error.message}")
        loggedFailure = error.message
        changes.emit(ConnectionChange(state, error))
    }

    private fun endsSession(code: Int, error: RingfleetException, wasConnected: Boolean): Boolean {
        val records = invitations.records
        val tryAnotherToken = tokens.connectionEnded(code, error) && isOpen
        return when {
            code in Ending.final && !tryAnotherToken -> true
            code == Ending.REPLACED && !(wasConnected && backoff.mayHaveReplacedItself) -> true
            isLoggingIn -> code !in Ending.all && !mayRetryLogin
            else -> wasConnected && logoutSent && !records.awaitsVerdict && !records.hasUnsettledAccept
        }
    }

    private fun receiveEnding(ending: Json) {
        val code = ending.uint32("code").toInt()
        connectionLost(code, errorOf(Ending.nameOf(code), ending, "the node has ended the connection"))
    }

    private fun receiveWelcome(next: Welcome) {
        val last = lastWelcome.user
        if (last.isNotEmpty() && next.user.isNotEmpty() && next.user != last) {
            val message = "the token is for \"${next.user}\", but this is a session of \"$last\""
            val error = RingfleetException(RingfleetException.UNAUTHORIZED, message, rule = "TOKEN_OTHER_USER")
            return endSession(Ending.UNAUTHORIZED, error)
        }
        resumable = next
        missedWelcomes = 0
        tokens.accepted()
        if (welcome == null) {
            welcome = next
            attemptUntil = NEVER
            forgetAt = NEVER
            backoff.connected()
            liveness.welcomed(next)
            setState(ConnectionState.CONNECTED)
            loggingIn?.resolve(Unit)
            loggingIn = null
            invitations.welcomed()
        }
        parts.forEach { it.welcomed(next) }
        tick()
    }

    private fun hurryLogin() {
        backoff.reset()
        connect()
    }

    private fun connect() {
        attemptUntil = timers.wakeAfter(ATTEMPT_MS)
        tokens.fetchForLogin { result ->
            token = result.getOrElse {
                return@fetchForLogin connectionLost(
                    Ending.NONE,
                    RingfleetException(RingfleetException.TOKEN, "no token: $it", cause = it),
                )
            }
            dialer.dial()
        }
    }

    private fun closeConnection() {
        if (dialer.isOpen && welcome == null) backoff.gaveUpLogin()
        welcome = null
        iceOfRing = null
        isQueued = false
        hasHurried = false
        attemptUntil = NEVER
        liveness.closed()
        tokens.closed()
        dialer.close()
    }

    private fun sendLogout() {
        parts.forEach { it.loggingOut() }
        logoutSent = send("logout", Json.EMPTY)
    }

    private fun finishLogout() =
        endSession(Ending.LOGGED_OUT, RingfleetException(RingfleetException.LOGGED_OUT, "logout() was called"))

    private fun endSession(code: Int, error: RingfleetException) {
        val entering = loggingIn
        val leaving = loggingOut
        closeConnection()
        resumable = null
        loggingIn = null
        loggingOut = null
        logoutSent = false
        logoutUntil = NEVER
        forgetAt = NEVER
        sleptMs = 0
        backoff.reset()
        tokens.sessionEnded()
        val loggedOut = leaving != null || code == Ending.REMOTE_LOGIN || code == Ending.LOGGED_OUT
        invitations.endAll(if (loggedOut) "CALLER_LOGGED_OUT" else "CALLER_GONE")
        parts.forEach { it.ended(error) }
        timers.stop()
        setState(ConnectionState.DISCONNECTED, error.takeIf { leaving == null })
        entering?.reject(error)
        leaving?.resolve(Unit)
    }

    private fun setState(next: ConnectionState, error: RingfleetException? = null) {
        if (state == next) return
        state = next
        loop.publish { stateFlow.value = next }
        changes.emit(ConnectionChange(next, error))
    }

    private fun markSleep(): Boolean {
        val ms = timers.takeSleep()
        sleptMs += ms
        if (ms > 0) invitations.records.all.forEach { it.sleptMs += ms }
        return ms > 0
    }

    /** Counts the time that the device has slept as time without a connection. */
    private fun countSleep() {
        markSleep()
        invitations.disconnected(liveness.heardAt)
        parts.forEach { it.disconnected(minOf(timers.now, liveness.lossNoticedBy), sleptMs) }
        sleptMs = 0
    }

    private fun tick() {
        checkSleep()
        if (timers.isDue(attemptUntil)) connectionLost(Ending.NONE, timeoutError())
        dialer.tick()
        if (backoff.takeDue() && !isLoginPaused) connect()
        tokens.tick()
        if (timers.isDue(forgetAt)) {
            forgetAt = NEVER
            invitations.endAll()
        }
        if (timers.isDue(logoutUntil)) {
            if (invitations.records.awaitsVerdict) logoutUntil = timers.wakeAfter(SECOND_MS) else finishLogout()
        }
        checkLiveness()
        invitations.tick()
        parts.forEach { it.tick() }
    }

    /** Tells the node if the client has become active since its Login, or if a leg in that Login has changed. */
    private fun hurryInQueue() {
        val mayHurry = isQueued && welcome == null && !hasHurried
        if (!mayHurry) return
        val becameActive = !hasClaimedActive && isActive
        if (!becameActive && parts.none { it.isLoginOutdated }) return
        hasHurried = true
        dialer.send(Json.of("hurry" to Json.EMPTY))
    }

    private fun checkLiveness() {
        if (welcome == null || liveness.check(isActive)) return
        val probed = liveness.isProbing
        connectionLost(Ending.NONE, timeoutError())
        if (probed) reconnect()
    }

    /** Runs after each step, and takes the actions that follow from the session's state as a whole. */
    private fun afterStep() {
        val records = invitations.records
        if (records.live.isNotEmpty()) timers.wakeAfter(SECOND_MS) // to notice sleep
        hurryInQueue()
        if (resumable == null) return
        // The Logout waits for the outcome of a confirmed accept, which it would otherwise lose.
        if (loggingOut != null && !logoutSent && !records.awaitsVerdict) sendLogout()
        val mayRest = inBackground && !isActive && parts.none { it.needsConnection }
        if (mayRest && state != ConnectionState.SUSPENDED) {
            closeConnection()
            countSleep()
            backoff.reset()
            forgetAt = NEVER
            timers.stop()
            setState(ConnectionState.SUSPENDED)
        } else if (!mayRest && state == ConnectionState.SUSPENDED) {
            forgetAt = timers.wakeAfter(lastWelcome.lingerMs)
            setState(ConnectionState.RECONNECTING)
            connect()
        }
        checkLiveness()
    }

    private companion object {
        val defaults = Welcome()
        const val ATTEMPT_MS = 10_000L
        const val LOGOUT_MS = 10_000L

        /** A script's login fails with the first attempt that reaches no node after this time. */
        const val SCRIPT_LOGIN_MS = 15_000

        /** An attempt that is older than this is replaced when the app asks for a reconnect. */
        const val STALE_ATTEMPT_MS = 1_000
        const val LOGIN_SLACK_BYTES = 256
    }
}

/** Returns the error that a frame describes. */
internal fun errorOf(code: String, frame: Json, defaultMessage: String) = RingfleetException(
    code,
    frame.string("message").ifEmpty { defaultMessage },
    frame.uint32("retryAfterMs"),
    frame.string("cause").ifEmpty { null },
)
