package com.ringfleet.internal

import com.ringfleet.CallState
import com.ringfleet.MediaConnection
import com.ringfleet.RingfleetException
import java.util.function.BiConsumer

/**
 * Implements `connect` and `connectMembers`: it keeps one [Negotiation] for each [Link]. It runs on the queue of the
 * listeners, which keeps a join in order with the messages.
 */
internal class Connector(
    private val live: LiveCall,
    private val factory: MediaConnection.MemberFactory,
    private val onError: BiConsumer<String, Exception>?,
    private val pairOnly: Boolean,
    private val opensEarly: Boolean,
) {
    private val call = live.call
    private val loop = live.session.loop
    private val microphone = MicrophoneWatcher(call)
    private val negotiations = LinkedHashMap<Link, Negotiation>()
    private var hasRejectedGroup = false

    /** The factory of `connectMembers` needs the user, who is not known while a team or an address rings. */
    private val canOpen: Boolean get() = pairOnly || knowsUser
    private val knowsUser: Boolean get() = loop.read { live.legs.size == 1 && live.shownAddress == null }
    private val isGroup: Boolean get() = loop.read { live.main.roster != null }

    /** It is one step, so that no event falls between the subscriptions. */
    fun start(): Unit = loop.call {
        if (live.state >= CallState.ENDING) return@call
        call.reportMedia(false)
        live.membership.links.changes.subscribe { links ->
            keep(links.filter { it.isPair || !pairOnly })
            update()
        }
        call.changes.subscribe { update() }
        live.earlyOffer.isDue.changes.subscribe { update() }
        call.messages.subscribe { message -> negotiations.values.forEach { it.receive(message) } }
        logFailure("the request for ICE servers") { live.ice.fetch() }
    }

    private fun keep(links: List<Link>) {
        (negotiations.keys - links.toSet()).forEach { negotiations.remove(it)?.close() }
        for (link in links) {
            val mayOpenEarly = { opensEarly && link.isPair && canOpen }
            negotiations.getOrPut(link) { Negotiation(live, link, factory, microphone, mayOpenEarly, ::fail) }
        }
    }

    private fun update() {
        val state = loop.read { live.state }
        // After a hang-up the end may wait for the node, but the microphone must go off at once.
        if (state >= CallState.ENDING) return keep(emptyList())
        negotiations.values.forEach(Negotiation::update)
        microphone.followCall()
        if (pairOnly && isGroup && !hasRejectedGroup) {
            hasRejectedGroup = true
            val message = "connect makes one connection, but this call is a group: use connectMembers"
            fail(call.peer, RingfleetException("FORBIDDEN", message, rule = "GROUPS_UNSUPPORTED"))
        }
    }

    private fun fail(user: String, error: Exception) {
        val handled = logFailure("the WebRTC negotiation") { onError?.accept(user, error) ?: throw error }
        if (!handled && !isGroup) call.hangUp()
    }
}
