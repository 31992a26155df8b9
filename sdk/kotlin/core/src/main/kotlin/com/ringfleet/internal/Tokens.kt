package com.ringfleet.internal

import com.ringfleet.RingfleetException
import com.ringfleet.TokenProvider
import com.ringfleet.TokenRequest
import kotlinx.coroutines.Job
import kotlinx.coroutines.launch

/** The rule of the error for an upgrade that the server in front of the node has answered with 401. */
internal const val HTTP_401 = "HTTP_401"

/** Asks the app for tokens, and renews the token of a connection (docs/clients/protocol.md, "Login"). */
internal class Tokens(private val session: Session, private val provider: TokenProvider?) {
    private val loop = session.loop
    private var fetch: Job? = null

    /** The Renews that wait for their TokenState, the oldest first. */
    private val renewals = ArrayDeque<Promise<Unit>>()
    private var renewAt = NEVER
    private var nextRequest = TokenRequest.LOGIN

    /** How many tokens were refused since the last Welcome. */
    private var refusals = 0

    fun fetchForLogin(done: (Result<String?>) -> Unit) = fetch(nextRequest, done)

    /** Notes why a connection has ended, and returns whether another token may help after UNAUTHORIZED. */
    fun connectionEnded(code: Int, error: RingfleetException): Boolean {
        if (code == Ending.TOKEN_EXPIRED) nextRequest = TokenRequest.EXPIRED
        if (code != Ending.UNAUTHORIZED) return false
        nextRequest = if (error.rule == "TOKEN_EXPIRED") TokenRequest.EXPIRED else TokenRequest.REFUSED
        // A 401 may come from a proxy's passing fault, or from a cookie that the app is about to renew.
        val mayPass = error.rule == HTTP_401
        val sparesCall = mayPass && session.gracesMs.isNotEmpty()
        if (!sparesCall && session.parts.none { it.hasMedia }) refusals++
        val retryMayHelp = provider != null || mayPass
        return retryMayHelp && error.rule != "TOKEN_OTHER_USER" && refusals < MAX_REFUSALS
    }

    /** A later login still tells the provider about a refusal, because the provider's cache outlasts the session. */
    fun sessionEnded() {
        refusals = 0
    }

    fun accepted() {
        refusals = 0
        nextRequest = TokenRequest.LOGIN
    }

    fun renewIfExpiring(token: String): Promise<Unit> =
        if (session.lastWelcome.tokenExpires) renew(token) else Promise<Unit>(loop).apply { resolve(Unit) }

    /** A TokenState that answers no Renew says that the token expires soon. */
    fun receive(state: Json) {
        val renewal = renewals.removeFirstOrNull() ?: return fetchAndRenew()
        val refused = state.string("refused")
        if (refused.isEmpty()) {
            accepted()
            renewal.resolve(Unit)
        } else {
            renewal.reject(errorOf(RingfleetException.UNAUTHORIZED, state, refused))
        }
    }

    fun tick() {
        if (session.timers.isDue(renewAt)) fetchAndRenew()
    }

    fun closed() {
        cancelFetch()
        renewAt = NEVER
        renewals.forEach { it.resolve(Unit) }
        renewals.clear()
    }

    /**
     * Sends a new token. The promise also resolves if there is no connection, because the next Login asks for a token.
     */
    private fun renew(token: String): Promise<Unit> {
        val answer = Promise<Unit>(loop)
        if (session.send("renew", Json.of("token" to token))) renewals.addLast(answer) else answer.resolve(Unit)
        return answer
    }

    private fun fetchAndRenew() {
        renewAt = NEVER
        fetch(if (nextRequest == TokenRequest.REFUSED) nextRequest else TokenRequest.EXPIRING) { result ->
            if (result.isFailure) renewAt = session.timers.wakeAfter(RETRY_MS)
            val answer = renew(result.getOrNull() ?: return@fetch)
            answer.then {
                val retryAfterMs = answer.error?.retryAfterMs ?: return@then
                if (retryAfterMs > 0) {
                    renewAt = session.timers.wakeAfter(retryAfterMs)
                } else {
                    nextRequest = TokenRequest.REFUSED
                }
            }
        }
    }

    private fun fetch(request: TokenRequest, done: (Result<String?>) -> Unit) {
        cancelFetch()
        if (provider == null) return done(Result.success(null))
        fetch = loop.scope.launch {
            val result = runCatching { provider.token(request)?.ifEmpty { null } }
            loop.handle { if (fetch === coroutineContext[Job]) done(result) }
        }
    }

    /** Canceling runs handlers of the app, so it waits until the lock is released. */
    private fun cancelFetch() {
        fetch?.let { job -> loop.publish { job.cancel() } }
        fetch = null
    }

    private companion object {
        const val MAX_REFUSALS = 8
        const val RETRY_MS = 2_000L
    }
}
