package com.ringfleet.rtm

import com.ringfleet.Client
import com.ringfleet.RingfleetException
import io.agora.rtm.PeerOnlineState
import io.agora.rtm.RtmStatusCode.PeerSubscriptionStatusError as SubscriptionError
import kotlinx.coroutines.Job
import kotlinx.coroutines.channels.Channel
import kotlinx.coroutines.delay
import kotlinx.coroutines.launch
import kotlinx.coroutines.withTimeoutOrNull

/** Nodes keep no subscriptions, so the client asks at intervals and reports the changes. */
internal class PresenceSubscriptions(private val callbacks: Callbacks, private val report: (Map<String, Int>) -> Unit) {
    /** The state that was last reported for each user, or null before the first report. */
    private val states = mutableMapOf<String, Int?>()
    private val added = Channel<Unit>(Channel.CONFLATED)
    private var polling: Job? = null

    val peers: Set<String> get() = states.keys.toSet()

    fun add(client: Client, users: Set<String>) {
        if (users.isEmpty() || !users.all(userPattern::matches)) {
            fail(SubscriptionError.PEER_SUBSCRIPTION_STATUS_ERR_INVALID_ARGUMENT, "peerIds must have valid user ids")
        }
        if ((peers + users).size > MAX_USERS) {
            fail(
                SubscriptionError.PEER_SUBSCRIPTION_STATUS_ERR_OVERFLOW,
                "a client subscribes to $MAX_USERS users at most",
            )
        }
        users.forEach { states[it] = null }
        if (polling?.isActive == true) added.trySend(Unit) else polling = callbacks.scope.launch { poll(client) }
    }

    fun remove(users: Set<String>) {
        states -= users
    }

    fun clear() {
        states.clear()
        polling?.cancel()
    }

    private suspend fun poll(client: Client) {
        while (states.isNotEmpty()) {
            peers.chunked(USERS_PER_QUERY).forEach { ask(client, it) }
            delay(PAUSE_MS)
            withTimeoutOrNull(INTERVAL_MS - PAUSE_MS) { added.receive() }
        }
    }

    private suspend fun ask(client: Client, users: List<String>) {
        val details = try {
            client.presence(users, withActivity = false)
        } catch (_: RingfleetException) {
            return // the next round asks again
        }
        // A user whom this user may not ring is missing from the answer.
        val changes = users.associateWith { if (it in details) details[it]?.isOnline else false }
            .filter { (user, isOnline) -> user in states && isOnline != null }
            .mapValues { (_, isOnline) -> if (isOnline == true) PeerOnlineState.ONLINE else PeerOnlineState.OFFLINE }
            .filter { (user, state) -> states[user] != state }
        states += changes
        if (changes.isNotEmpty()) callbacks.notify { report(changes) }
    }

    private companion object {
        const val MAX_USERS = 512
        const val USERS_PER_QUERY = 256
        const val INTERVAL_MS = 5_000L

        /** The shortest pause between two rounds, so that subscribing in a loop stays below the node's rate limit. */
        const val PAUSE_MS = 1_000L
        val userPattern = Regex("[ -~]{1,255}")
    }
}
