package com.ringfleet

import com.ringfleet.internal.Address
import com.ringfleet.internal.Countdown
import com.ringfleet.internal.Crossing
import com.ringfleet.internal.Group
import com.ringfleet.internal.InternalRingfleetApi
import com.ringfleet.internal.Joins
import com.ringfleet.internal.Json
import com.ringfleet.internal.Loop
import com.ringfleet.internal.MAX_MEMBERS
import com.ringfleet.internal.MessageLimits
import com.ringfleet.internal.PeerMessages
import com.ringfleet.internal.Phone
import com.ringfleet.internal.Queries
import com.ringfleet.internal.Reception
import com.ringfleet.internal.Record
import com.ringfleet.internal.Session
import com.ringfleet.internal.Terms
import com.ringfleet.internal.callError
import com.ringfleet.internal.checkArgument
import com.ringfleet.internal.checkDevice
import com.ringfleet.internal.checkUser
import com.ringfleet.internal.profileFields
import com.ringfleet.internal.randomKey
import java.util.concurrent.CompletableFuture
import kotlinx.coroutines.flow.StateFlow
import kotlinx.coroutines.flow.asStateFlow

/**
 * One device of one user. Creating it has no effect before [login] or [expect]. Any thread may call its methods, and
 * none of them blocks.
 *
 * Methods fail with a [RingfleetException]. Each suspending method has a twin for Java whose name ends in `Async`.
 * Canceling a coroutine or a future ends only the wait. Java creates a client with a [ClientBuilder].
 *
 * @param urls the addresses of nodes, such as `wss://ring.example.com`.
 * @param user who logs in. It is needed without a token; with one it must be the token's subject.
 * @param device the id of this device, random by default. Store it if the app uses pushes. Two clients must not use
 * the same id at a time.
 * @param callWaiting lets calls ring during a call. Without it the user is busy from the accept to the end of a call,
 * and the answer of one call ends the other calls.
 * @param token is asked for each connection, and when a token expires soon. A node in development mode needs none.
 */
@Suppress("TooManyFunctions") // it is the entry to all features, and Java needs its own methods
public class Client(
    urls: List<String>,
    user: String? = null,
    device: String? = null,
    callWaiting: Boolean = false,
    platform: Platform = Platform(),
    token: TokenProvider? = null,
) {
    public constructor(
        url: String,
        user: String? = null,
        device: String? = null,
        callWaiting: Boolean = false,
        platform: Platform = Platform(),
        token: TokenProvider? = null,
    ) : this(listOf(url), user, device, callWaiting, platform, token)

    public val device: String = device?.also(::checkDevice) ?: "kotlin-${randomKey()}"

    internal val loop = Loop(platform)
    private val session = Session(loop, urls, user?.also { checkUser("user", it) }.orEmpty(), this.device, token)
    private val limits = MessageLimits(session)
    private val queries = Queries(session)
    private val phone = Phone(session, limits, queries, callWaiting)
    private val joins = Joins(phone, queries)
    private val peerMessages = PeerMessages(session, limits)
    private val crossing = Crossing(session)
    private val reception = Reception(session, phone, crossing)

    /** Whether the nodes have the app's push registration, if there is one, under [device]. */
    @Volatile
    private var ownsRegistration = device != null

    init {
        session.parts += listOf(queries, joins, phone, peerMessages)
        session.invitations.listener = reception
    }

    /**
     * The user id that the node has confirmed, from the login until the session ends. Outside a session it is the
     * configured user, or empty.
     */
    public val user: String get() = loop.read { session.user }
    public val connection: StateFlow<ConnectionState> = session.stateFlow.asStateFlow()

    /** Each change of [connection], with its error. */
    public val connectionChanges: Events<ConnectionChange> get() = session.changes.events

    /**
     * The calls of other users, once each. A new subscriber first gets the calls that still ring. While nobody
     * subscribes to this or to [incomingInvitations], calls wait, and callers are not told that it rings.
     */
    public val incoming: Events<Call> get() = reception.incomingCalls.events

    /** Like [incoming], for an app that uses only invitations. */
    public val incomingInvitations: Events<IncomingInvitation> get() = reception.incomingInvitations.events

    /** The calls that have not ended, the oldest first. It has incoming calls only while [incoming] is subscribed. */
    public val calls: StateFlow<List<Call>> get() = phone.calls.flow

    /** The invitations that have not ended, the oldest first. */
    public val invitations: StateFlow<List<Invitation>> get() = reception.invitations.flow

    /** The texts that users send with [sendMessage]. While nobody subscribes, their senders get no confirmation. */
    public val messages: Events<Message> get() = peerMessages.emitter.events
    internal val joinedCalls: Events<Call> get() = phone.joinedCalls.events
    public val turnedAway: Events<TurnedAway> get() = phone.turnedAway.events

    /** The apps that a device may register for. It is empty without a session, and if the nodes send no pushes. */
    public val pushApps: List<PushApp> get() = loop.read { session.lastWelcome.pushApps }

    /**
     * Lets calls outlive a restart of the app and move between devices (docs/apps/long-calls.md). Set it before
     * [login], and only if the app handles [Call.peerJoined]. The default is true in an app that has the module
     * ringfleet-webrtc.
     */
    public var isJoinable: Boolean
        get() = loop.read { phone.joinable }
        set(value) = loop.call { session.wantsJoins = value }

    /**
     * Lets calls have more than two users and be transferred (docs/apps/groups.md). It includes [isJoinable]. Set it
     * before [login]. The default is true in an app that has the module ringfleet-webrtc, unless [isJoinable] is set to
     * false.
     */
    public var allowsGroups: Boolean
        get() = loop.read { session.allowsGroups }
        set(value) = loop.call { session.wantsGroups = value }

    /** Makes [login] fail with its first connection, because apps for Agora's interface have their own retries. */
    @InternalRingfleetApi
    @JvmSynthetic
    public fun failLoginAtOnce(): Unit = loop.call { session.retriesLogin = false }

    /**
     * Sets the name and the URL of the picture that the other side of a call sees. Call it before [login]. Only a node
     * in development mode uses them. Other nodes take both from the token.
     */
    @JvmOverloads
    public fun setProfile(name: String, picture: String = ""): Unit =
        loop.call { session.profile = profileFields(name, picture) }

    /**
     * Logs in, and tries again while no node can be reached or the token function fails. [connectionChanges] reports
     * each failure with the state `CONNECTING`, and the log gets each new cause. The attempts pause between [suspend]
     * and [resume]. Afterwards the client reconnects by itself. During a session it checks the connection, and ends a
     * suspension.
     *
     * An Android app waits until the login succeeds. Any other program tries for at least 15 s. When an attempt fails
     * after that time, its error is thrown, so that a script with a wrong URL ends. A login that a node rejects for
     * good, such as `UNAUTHORIZED`, fails at once.
     */
    @JvmSynthetic
    public suspend fun login(): Unit = loop.call(session::login).await()

    public fun loginAsync(): CompletableFuture<Unit> = loop.future { login() }

    /** Ends the session, and with it all calls. Push registrations stay. */
    @JvmSynthetic
    public suspend fun logout(): Unit = loop.call(session::logout).await()

    public fun logoutAsync(): CompletableFuture<Unit> = loop.future { logout() }

    /** Gives the current connection a new token. An app whose [TokenProvider] can get tokens does not need it. */
    @JvmSynthetic
    public suspend fun renewToken(token: String): Unit = loop.call {
        session.checkOpen("a new token")
        session.tokens.renewIfExpiring(token)
    }.await()

    public fun renewTokenAsync(token: String): CompletableFuture<Unit> = loop.future { renewToken(token) }

    /**
     * Says that the app is in the background. The client closes its connection without a logout as soon as no call and
     * no request needs it. It connects again for [expect] and for requests of the app, and stays connected until those
     * are done.
     */
    public fun suspend(): Unit = loop.call(session::suspend)

    /** Says that the app is in the foreground. The client connects at once, or checks its connection. */
    public fun resume(): Unit = loop.call(session::resume)

    /** Checks the connection now, and replaces it if it is dead. It ends no call. */
    public fun networkChanged(): Unit = loop.call(session::reconnect)

    /**
     * Calls a user. It throws only for invalid arguments. If a call to that user is not answered yet, it returns that
     * call. If a call from that user rings here, it accepts and returns that call.
     *
     * @param content a text for the callee, at most 8,192 bytes of UTF-8.
     * @param channelId the name of the media channel, at most 64 bytes. Nodes do not interpret it.
     * @param expireMs how long it may ring, from 1,000 to 600,000. With 0 the node's default applies, normally 60 s.
     * @param noResponseMs the time for a device of the callee to show it, in the same way. The node's default is 30 s.
     */
    @JvmOverloads
    public fun call(
        callee: String,
        content: String = "",
        channelId: String = "",
        expireMs: Long = 0,
        noResponseMs: Long = 0,
    ): Call = call(callee, video = false, content, channelId, expireMs, noResponseMs)

    /** Does the same as the method without [video], and tells the other side whether this is a video call. */
    @JvmOverloads
    public fun call(
        callee: String,
        video: Boolean,
        content: String = "",
        channelId: String = "",
        expireMs: Long = 0,
        noResponseMs: Long = 0,
    ): Call = loop.call {
        val terms = Terms(video, content, channelId, expireMs, noResponseMs, followsAddress = true)
        phone.call(setOf(callee), video) { listOf(dial(callee, terms)) }.call
    }

    /** Calls a team. The first member who accepts takes the call. Duplicates and the client's own user are left out. */
    @JvmOverloads
    public fun call(
        callees: Collection<String>,
        content: String = "",
        channelId: String = "",
        expireMs: Long = 0,
        noResponseMs: Long = 0,
    ): Call = call(callees, video = false, content, channelId, expireMs, noResponseMs)

    /** Does the same as the method without [video], and tells the other side whether this is a video call. */
    @JvmOverloads
    public fun call(
        callees: Collection<String>,
        video: Boolean,
        content: String = "",
        channelId: String = "",
        expireMs: Long = 0,
        noResponseMs: Long = 0,
    ): Call = loop.call {
        val terms = Terms(video, content, channelId, expireMs, noResponseMs)
        phone.call(callees.toSet() - session.user, video) { sendAll(callees, terms, open = false).members }.call
    }

    /**
     * Rings up to 15 users for an open call, which is answered when the first accepts. The others keep ringing, and all
     * may join, leave and return while it lasts. It needs [allowsGroups].
     */
    @JvmOverloads
    public fun callOpen(
        callees: Collection<String>,
        video: Boolean = false,
        content: String = "",
        channelId: String = "",
        expireMs: Long = 0,
        noResponseMs: Long = 0,
    ): Call = loop.call {
        val terms = Terms(video, content, channelId, expireMs, noResponseMs, opensCall = true)
        val users = callees.toSet() - session.user
        if (users.size >= MAX_MEMBERS) throw callError("CALL_FULL")
        phone.call(users, video, open = true) { sendAll(callees, terms, open = true).members }.call
    }

    /** Returns the calls for [join]: open calls, and calls of other devices or an earlier run. */
    @JvmSynthetic
    public suspend fun ongoingCalls(): List<OngoingCall> = joins.list()

    public fun ongoingCallsAsync(): CompletableFuture<List<OngoingCall>> = loop.future { ongoingCalls() }

    /**
     * Takes over one of the [ongoingCalls], and returns it as an active call without content. If this client has the
     * call, it returns that call. [id] may also be the id of a group.
     *
     * @throws RingfleetException with the rule `NOT_JOINABLE`, `NO_SUCH_CALL`, `CALL_MOVED`, `SEND_RATE`, `CALL_FULL`
     * or `MEMBER_REMOVED`.
     */
    @JvmSynthetic
    public suspend fun join(id: String): Call = joins.join(id)

    public fun joinAsync(id: String): CompletableFuture<Call> = loop.future { join(id) }

    /** Invites a user. It takes the same arguments as [call]. */
    @JvmOverloads
    public fun invite(
        callee: String,
        content: String = "",
        channelId: String = "",
        expireMs: Long = 0,
        noResponseMs: Long = 0,
    ): OutgoingInvitation = invite(callee, video = false, content, channelId, expireMs, noResponseMs)

    /** Does the same as the method without [video], and tells the other side whether this is a video call. */
    @JvmOverloads
    public fun invite(
        callee: String,
        video: Boolean,
        content: String = "",
        channelId: String = "",
        expireMs: Long = 0,
        noResponseMs: Long = 0,
    ): OutgoingInvitation = loop.call {
        send(callee, Terms(video, content, channelId, expireMs, noResponseMs)).invitation as OutgoingInvitation
    }

    /**
     * Invites several users. At most one accept counts, and the other invitations are canceled with
     * [Reason.ANSWERED_ELSEWHERE]. With [open] all may join.
     */
    @JvmOverloads
    public fun inviteGroup(
        callees: Collection<String>,
        open: Boolean = false,
        content: String = "",
        channelId: String = "",
        expireMs: Long = 0,
        noResponseMs: Long = 0,
    ): GroupInvitation = inviteGroup(callees, open, video = false, content, channelId, expireMs, noResponseMs)

    /** Does the same as the method without [video], and tells the other side whether this is a video call. */
    public fun inviteGroup(
        callees: Collection<String>,
        open: Boolean = false,
        video: Boolean,
        content: String = "",
        channelId: String = "",
        expireMs: Long = 0,
        noResponseMs: Long = 0,
    ): GroupInvitation =
        loop.call { GroupInvitation(sendAll(callees, Terms(video, content, channelId, expireMs, noResponseMs), open)) }

    /**
     * While the result is subscribed, two invitations that cross are merged into one. The invitation of the user whose
     * id sorts first goes on, and the other user's client gets the event. A [Call] does this by itself.
     */
    public fun joinCrossing(): Events<Joined> = crossing.joined.events

    /**
     * Returns the call that a push announces, at once. It can be accepted and hung up before there is a connection.
     * The client tells the caller that it rings, and ends the call if it is already over. It reconnects at once.
     * Without a session it logs in if that logs no other device out, or when the user accepts.
     * [incoming] gets each call once, whether its push or the connection was first.
     */
    public fun expect(push: Push): Call = loop.call {
        checkArgument(push.kind == Push.Kind.RING) { "expect() needs a push of the kind RING, not ${push.kind}" }
        session.invitations.showWaitingOffers(wantedId = push.invitationId)
        val known = session.invitations.records[push.invitationId]
        checkArgument(known?.isCaller != true) { "this client has sent the invitation of the push" }
        val record = known ?: session.invitations.expect(push)
        if (known == null) {
            record.expected?.start()
        } else if (known.outcome == null) {
            session.reconnect()
        }
        phone.callOf(record).call
    }

    /**
     * Lets the nodes wake this device for the user's calls. Call it after each [login], and when the token changes. It
     * returns when the registration is stored, and fails after 30 s.
     */
    @JvmSynthetic
    public suspend fun registerPush(registration: PushRegistration) {
        queries.registerPush(registration)
        ownsRegistration = true
    }

    public fun registerPushAsync(registration: PushRegistration): CompletableFuture<Unit> =
        loop.future { registerPush(registration) }

    /** Does the same as [registerPush], but on a connection of its own if there is no session. */
    internal suspend fun renewPush(registration: PushRegistration) {
        if (loop.read { session.isOpen || session.isLoggingIn }) return registerPush(registration)
        val auxiliary = session.auxiliary()
        val requests = Queries(auxiliary).also { auxiliary.parts += it }
        try {
            auxiliary.loop.call(auxiliary::login)
            requests.registerPush(registration)
            ownsRegistration = true
        } finally {
            auxiliary.loop.call(auxiliary::abandon)
        }
    }

    /**
     * Removes one registration, or all of this [device]. When the user signs out, call it before [logout].
     *
     * @throws RingfleetException with the code `INVALID_ARGUMENT` if there is no token, [device] is random, and this
     * client has registered nothing. The registration of an earlier start then has another device id.
     */
    @JvmSynthetic
    public suspend fun unregisterPush(registration: PushRegistration? = null) {
        val fields = Json.of("app" to registration?.app, "token" to registration?.token)
        queries.changePushRegistration("unregisterPush", fields)
        checkArgument(ownsRegistration || !registration?.token.isNullOrEmpty()) {
            "unregisterPush cannot find a registration from an earlier start of the app, because the device id is " +
                "random: pass the registration, or give the client a stored device id"
        }
    }

    @JvmOverloads
    public fun unregisterPushAsync(registration: PushRegistration? = null): CompletableFuture<Unit> =
        loop.future { unregisterPush(registration) }

    /**
     * Sends a text to the connected devices of a user, without a call. Returns true when a device has it, and false if
     * the user is offline; the text is not stored. It fails after 10 s without a confirmation.
     */
    @JvmSynthetic
    public suspend fun sendMessage(user: String, text: String): Boolean =
        loop.call { peerMessages.send(user, text) }.await()

    public fun sendMessageAsync(user: String, text: String): CompletableFuture<Boolean> =
        loop.future { sendMessage(user, text) }

    /** Refuses new calls to the user for a time or until this session ends; 0 ends it. A [Call] does that by itself. */
    @JvmOverloads
    public fun setBusy(ms: Long, response: String = ""): Unit =
        loop.call { session.busy.set(Countdown(loop.platform.clock, ms, response)) }

    /** Refuses new calls for a time, 49 days at most; 0 ends it. It belongs to the user, and outlasts the session. */
    @JvmSynthetic
    public suspend fun setDoNotDisturb(ms: Long, response: String = "") {
        queries.doNotDisturb(Countdown(loop.platform.clock, ms, response))
    }

    @JvmOverloads
    public fun setDoNotDisturbAsync(ms: Long, response: String = ""): CompletableFuture<Unit> =
        loop.future { setDoNotDisturb(ms, response) }

    /** Returns the user's do-not-disturb, or null if it is off. */
    @JvmSynthetic
    public suspend fun doNotDisturb(): DoNotDisturb? = queries.doNotDisturb(null)

    public fun doNotDisturbAsync(): CompletableFuture<DoNotDisturb?> = loop.future { doNotDisturb() }

    /** Returns which users are online, with null where the node does not know or is not allowed to tell. */
    @JvmSynthetic
    public suspend fun online(users: Collection<String>): Map<String, Boolean?> = queries.online(users.toList())

    public fun onlineAsync(users: Collection<String>): CompletableFuture<Map<String, Boolean?>> =
        loop.future { online(users) }

    /**
     * Like [online], and also says who is in a call or has do-not-disturb, unless [withActivity] is false. A user whom
     * this user may not invite is missing from the result.
     */
    @JvmSynthetic
    public suspend fun presence(users: Collection<String>, withActivity: Boolean = true): Map<String, PresenceDetails> =
        queries.presence(users.toList(), withActivity)

    public fun presenceAsync(users: Collection<String>): CompletableFuture<Map<String, PresenceDetails>> =
        loop.future { presence(users) }

    /** Returns the last calls that the user has not answered on any device, the newest first. */
    @JvmSynthetic
    public suspend fun missedCalls(): List<MissedCall> = queries.missedCalls()

    public fun missedCallsAsync(): CompletableFuture<List<MissedCall>> = loop.future { missedCalls() }

    /**
     * Marks these missed calls and all older missed calls as seen, for all devices of the user. It fails with
     * UNAVAILABLE if the node keeps no calls.
     */
    @JvmSynthetic
    public suspend fun markMissedCallsSeen(calls: Collection<MissedCall>): Unit = queries.markSeen(calls)

    public fun markMissedCallsSeenAsync(calls: Collection<MissedCall>): CompletableFuture<Unit> =
        loop.future { markMissedCallsSeen(calls) }

    /**
     * Deletes up to 100 calls from the missed and recent calls, for all devices of the user. It fails with UNAVAILABLE
     * if the node keeps no calls.
     */
    @JvmSynthetic
    public suspend fun deleteCalls(ids: Collection<String>) {
        if (ids.isNotEmpty()) queries.delete(ids = ids.toList())
    }

    public fun deleteCallsAsync(ids: Collection<String>): CompletableFuture<Unit> = loop.future { deleteCalls(ids) }

    /** Like [deleteCalls], for all calls up to a time. Pass the `endedAtMs` of the newest call that you show. */
    @JvmSynthetic
    public suspend fun clearCallLog(untilMs: Long) {
        if (untilMs > 0) queries.delete(untilMs = untilMs)
    }

    public fun clearCallLogAsync(untilMs: Long): CompletableFuture<Unit> = loop.future { clearCallLog(untilMs) }

    /** Returns a page of the calls from and to the user. It fails with UNAVAILABLE if the nodes keep no history. */
    @JvmSynthetic
    public suspend fun recentCalls(next: String? = null): RecentCalls = queries.recentCalls(next)

    @JvmOverloads
    public fun recentCallsAsync(next: String? = null): CompletableFuture<RecentCalls> =
        loop.future { recentCalls(next) }

    private fun send(callee: String, terms: Terms, group: Group? = null): Record {
        checkUser("callee", callee)
        checkArgument(callee != session.user) { "a user cannot invite itself" }
        return session.invitations.invite(callee, terms, group, phone.afterHangUps()).also {
            loop.later(crossing::invited)
        }
    }

    /** Invites one callee for a call, which goes on with a team if that callee is an address. */
    private fun dial(callee: String, terms: Terms): Record = send(callee, terms).apply {
        onAddress = { address ->
            val users = address.keys.keys - session.user
            val dialed = call?.takeIf { users.isNotEmpty() }
            if (dialed != null) {
                phone.redirect(dialed, users, terms.video) { sendAll(users, terms, open = false, address).members }
            }
        }
    }

    private fun sendAll(callees: Collection<String>, terms: Terms, open: Boolean, address: Address? = null): Group {
        callees.forEach { checkUser("callee", it) }
        val others = callees.toSet() - session.user
        checkArgument(others.isNotEmpty()) { "a call needs a callee other than the caller" }
        return Group(session, open, address) { callee, group -> send(callee, terms, group) }
            .apply { others.forEach(::add) }
    }
}
