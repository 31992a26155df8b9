package com.ringfleet.adapter

import com.ringfleet.Call
import com.ringfleet.Client
import com.ringfleet.GroupInvitation
import com.ringfleet.IncomingInvitation
import com.ringfleet.Invitation
import com.ringfleet.MediaStats
import com.ringfleet.MicrophoneSilence
import com.ringfleet.MissedCall
import com.ringfleet.OutgoingInvitation
import com.ringfleet.Platform
import com.ringfleet.PresenceDetails
import com.ringfleet.Push
import com.ringfleet.PushRegistration
import com.ringfleet.TokenProvider
import com.ringfleet.TokenRequest
import com.ringfleet.internal.Json
import java.util.concurrent.ConcurrentHashMap
import java.util.concurrent.atomic.AtomicLong
import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.CoroutineScope

/** One client, and the commands of its app. */
class Device(options: Json, private val output: Output, platform: Platform, scope: CoroutineScope) {
    private val tokenAnswers = ConcurrentHashMap<Long, CompletableDeferred<Json>>()
    private val refs = Refs(output, scope, platform.clock)
    private var missed = emptyList<MissedCall>()
    private val client = Client(
        urls = options.strings("urls"),
        user = options.string("user").ifEmpty { null },
        device = options.string("device").ifEmpty { null },
        callWaiting = options.boolean("callWaiting"),
        platform = platform,
        token = TokenProvider { askForToken(it) }.takeIf { options.boolean("tokens") },
    )

    init {
        client.isJoinable = options.boolean("joinable")
        client.allowsGroups = options.boolean("groups")
        client.setProfile(options.string("name"), options.string("picture"))
        client.connectionChanges.subscribe {
            output.emit("connection", "state" to it.state.word, "code" to it.error?.code)
        }
        client.turnedAway.subscribe { output.emit("turnedAway", "caller" to it.peer) }
        if (options.boolean("messages")) {
            client.messages.subscribe { output.emit("message", "from" to it.from, "text" to it.text) }
        }
        if (options.boolean("joinCrossing")) {
            client.joinCrossing().subscribe { (incoming, own) ->
                output.emit("joined", "ref" to "in:${incoming.id}", "own" to refs.refOf(own))
                refs.add("in:${incoming.id}", incoming)
            }
        }
        listen(options.string("listen"))
    }

    /** Carries out a command, and returns the fields of its result. */
    @Suppress("CyclomaticComplexMethod") // one branch for each command
    suspend fun execute(command: Json): Json {
        val ref = command.string("ref")
        val response = command.string("response")
        when (command.string("do")) {
            "listen" -> listen(command.string("listen"))

            "token" -> tokenAnswers.remove(command.long("ask"))?.complete(command)

            "logout" -> client.logout()

            "suspend" -> client.suspend()

            "resume" -> client.resume()

            "networkChanged" -> client.networkChanged()

            "accept" -> refs[ref].let {
                if (it is Call) it.accept(response) else (it as IncomingInvitation).accept(response)
            }

            "refuse" -> (refs[ref] as IncomingInvitation).refuse(response)

            "cancel" -> refs[ref].let {
                if (it is GroupInvitation) it.cancel() else (it as OutgoingInvitation).cancel()
            }

            "hangUp" -> (refs[ref] as Call).hangUp(command.string("text"))

            "reportMedia" -> with(refs[ref] as Call) {
                reportMedia(command.boolean("on"), command.string("user").ifEmpty { peer })
            }

            "hold" -> (refs[ref] as Call).hold(command.boolean("on"))

            "mute" -> (refs[ref] as Call).mute(command.boolean("on"))

            "setCameraOff" -> (refs[ref] as Call).setCameraOff(command.boolean("on"))

            "reportMicrophone" -> (refs[ref] as Call).reportMicrophone(enumValueOf(command.string("state").uppercase()))

            "reportMicrophoneSilence" -> (refs[ref] as Call).reportMicrophoneSilence(silenceOf(command))

            "reportStats" -> with(refs[ref] as Call) {
                reportStats(statsOf(command), command.string("user").ifEmpty { peer })
            }

            "members" -> return Json.of("members" to membersOf(refs[ref] as Call))

            "iceConfiguration" -> return Json.of("relayOnly" to (refs[ref] as Call).iceConfiguration().relayOnly)

            "join" -> refs.add(ref, client.join(command.string("id")))

            "markMissedCallsSeen" -> client.markMissedCallsSeen(missed)

            "deleteCalls" -> client.deleteCalls(listOf(command.string("id")))

            "clearCallLog" -> client.clearCallLog(missed.first().endedAtMs)

            "setBusy" -> client.setBusy(command.long("ms"), response)

            "setDoNotDisturb" -> client.setDoNotDisturb(command.long("ms"), response)

            "registerPush" -> client.registerPush(registration(command))

            "unregisterPush" -> client.unregisterPush(registration(command).takeIf { it.app.isNotEmpty() })

            "add" -> with(refs[ref] as Call) {
                val consulted = command.boolean("consulted")
                return fieldsOf(add(command.string("callee"), command.string("content"), consulted = consulted))
            }

            "transfer" -> with(refs[ref] as Call) {
                transfer(command.string("callee"), command.string("content"))
            }

            "takeBack" -> (refs[ref] as Call).takeBack()

            "cancelAdd" -> (refs[ref] as Call).cancelAdd(command.string("callee"))

            "send" -> return send(refs[ref] as Call, command.string("text"), command.string("user"))

            "invite", "inviteGroup", "call" -> return start(command)

            else -> return ask(command)
        }
        return Json.EMPTY
    }

    private suspend fun send(call: Call, text: String, user: String) =
        Json.of("delivered" to if (user.isEmpty()) call.send(text) else call.send(text, user))

    private suspend fun ask(command: Json): Json = when (val name = command.string("do")) {
        "login" -> client.login().let { Json.of("user" to client.user) }

        "expect" -> {
            val data = command.child("push")?.fields.orEmpty().mapValues { it.value.toString() }
            val call = client.expect(Push.parse(data))
            refs.add("in:${call.id}", call)
            Json.of("ref" to "in:${call.id}")
        }

        "sendMessage" -> Json.of("delivered" to client.sendMessage(command.string("user"), command.string("text")))

        "online", "presence" -> askPresence(name, command.strings("users"))

        "doNotDisturb" -> client.doNotDisturb().let {
            Json.of(
                "remainingMs" to it?.remainingMs,
                "response" to it?.response,
            )
        }

        "returned" -> with(refs[command.string("ref")] as Call) {
            Json.of("from" to returned?.from, "reason" to returned?.reason)
        }

        "missedCalls" -> {
            missed = client.missedCalls()
            val calls = missed.map {
                Json.of("id" to it.id, "caller" to it.peer, "reason" to it.reason.name, "seen" to it.isSeen) +
                    looks(it.peerName, it.peerPicture, it.isVideo) + Json.of("members" to it.members.map(::fieldsOf))
            }
            Json.of("calls" to calls)
        }

        "ongoingCalls" -> {
            val calls = client.ongoingCalls().map {
                Json.of("id" to it.id, "talkMs" to it.talkMs, "groupId" to it.groupId, "open" to it.isOpen) +
                    looks(it.peerName, it.peerPicture, it.isVideo)
            }
            Json.of("calls" to calls)
        }

        "recentCalls" -> {
            val page = client.recentCalls(command.string("next").ifEmpty { null })
            val calls = page.calls.map {
                Json.of("id" to it.id, "missed" to it.isMissed, "talkMs" to it.talkMs) +
                    looks(it.peerName, it.peerPicture, it.isVideo) + Json.of("members" to it.members.map(::fieldsOf))
            }
            Json.of("calls" to calls, "next" to page.next)
        }

        else -> error("the adapter has no command $name")
    }

    private suspend fun askPresence(name: String, users: List<String>) = Json.of(
        name to Json(if (name == "online") client.online(users) else client.presence(users).mapValues(::detailsOf)),
    )

    private fun start(command: Json): Json {
        val ref = command.string("ref")
        val callees = command.strings("callees")
        val open = command.boolean("open")
        val video = command.boolean("video")
        val content = command.string("content")
        val channelId = command.string("channelId")
        val expireMs = command.long("expireMs")
        val noResponseMs = command.long("noResponseMs")
        when (command.string("do")) {
            "invite" -> refs.add(
                ref,
                client.invite(command.string("callee"), video, content, channelId, expireMs, noResponseMs),
            )

            "inviteGroup" ->
                refs.add(
                    ref,
                    client.inviteGroup(callees, open, video, content, channelId, expireMs, noResponseMs),
                )

            else -> {
                val call = when {
                    open -> client.callOpen(callees, video, content, channelId, expireMs, noResponseMs)
                    callees.size != 1 -> client.call(callees, video, content, channelId, expireMs, noResponseMs)
                    else -> client.call(callees[0], video, content, channelId, expireMs, noResponseMs)
                }
                return Json.of("same" to refs.refOf(call)).also { refs.add(ref, call) }
            }
        }
        return Json.EMPTY
    }

    private fun silenceOf(command: Json) =
        enumValues<MicrophoneSilence>().find { it.name == command.string("silence").uppercase().replace('-', '_') }

    private fun statsOf(command: Json) = MediaStats(
        command.long("received"),
        command.long("lost"),
        command.long("outgoingLoss").toInt(),
        command.long("roundTripMs"),
        command.boolean("relayed"),
        command.long("concealed").toInt(),
        command.boolean("outgoingLossRepeated"),
    )

    private fun registration(command: Json) =
        PushRegistration(command.string("app"), command.string("token"), isSandbox = command.boolean("sandbox"))

    private fun listen(what: String) {
        when (what) {
            "call" -> client.incoming.subscribe { refs.add(announce(it.invitation), it) }
            "invitation" -> client.incomingInvitations.subscribe { refs.add(announce(it), it) }
        }
    }

    private fun announce(invitation: Invitation): String = with(invitation) {
        val fields = Json.of("ref" to "in:$id", "id" to id, "callUuid" to callUuid?.toString(), "peer" to peer) +
            looks(peerName, peerPicture, isVideo)
        output.emit("incoming", fields + Json.of("content" to content, "channelId" to channelId))
        "in:$id"
    }

    private suspend fun askForToken(request: TokenRequest): String {
        val ask = lastAsk.incrementAndGet()
        val pending = CompletableDeferred<Json>()
        tokenAnswers[ask] = pending
        output.emit("token", "ask" to ask, "refused" to (request in setOf(TokenRequest.EXPIRED, TokenRequest.REFUSED)))
        val answer = pending.await()
        check(answer.string("error").isEmpty()) { answer.string("error") }
        return answer.string("token")
    }

    private companion object {
        val lastAsk = AtomicLong()
    }
}

private fun detailsOf(entry: Map.Entry<String, PresenceDetails>) = with(entry.value) {
    val words = mapOf(true to "yes", false to "no", null to "unknown")
    Json.of("online" to words[isOnline], "inCall" to words[isInCall], "doNotDisturb" to words[hasDoNotDisturb])
}
