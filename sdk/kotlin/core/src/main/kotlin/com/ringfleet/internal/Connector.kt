package com.ringfleet.internal

import com.ringfleet.CallState
import com.ringfleet.MediaConnection
import java.util.function.Consumer

/**
 * Implements `connect`: it keeps one [Negotiation] for each device of the other side in turn. It runs on the queue of
 * the listeners, which keeps a join in order with the messages.
 */
internal class Connector(
    private val live: LiveCall,
    private val factory: MediaConnection.Factory,
    private val onError: Consumer<Exception>?,
) {
    private val call = live.call
    private val loop = live.session.loop
    private var peerJoins = 0
    private lateinit var negotiation: Negotiation

    /** It is one step, so that no event falls between the subscriptions. */
    fun start(): Unit = loop.call {
        if (live.state >= CallState.ENDING) return@call
        peerJoins = live.peerJoins
        negotiation = Negotiation(live, peerJoins, ::fail)
        call.reportMedia(false)
        call.changes.subscribe { update() }
        call.messages.subscribe { negotiation.receive(it) }
        call.peerJoined.subscribe {
            negotiation.close()
            negotiation = Negotiation(live, ++peerJoins, ::fail)
            update()
        }
        logFailure("the request for ICE servers") { live.ice.fetch() }
    }

    private fun update() = when (loop.read { live.state }) {
        CallState.ACTIVE -> negotiation.update(factory)
        // After a hang-up the end may wait for the node, but the microphone must go off at once.
        CallState.ENDING, CallState.ENDED -> negotiation.close()
        else -> Unit
    }

    private fun fail(error: Exception) {
        val handled = logFailure("the WebRTC negotiation") { onError?.accept(error) ?: throw error }
        if (!handled) call.hangUp()
    }
}
