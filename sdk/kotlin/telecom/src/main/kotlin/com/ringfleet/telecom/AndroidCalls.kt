package com.ringfleet.telecom

import android.content.Context
import android.content.Intent
import android.media.AudioManager
import com.ringfleet.Call
import com.ringfleet.CallCoordinator
import com.ringfleet.Client
import com.ringfleet.Direction
import com.ringfleet.SystemCalls
import com.ringfleet.internal.logFailure
import java.util.function.Consumer

/**
 * Keeps the calls that the coordinator reports. After each change it derives the state of Telecom, the notifications,
 * the service and the ringback tone from them. All of that happens on the main thread.
 */
internal class AndroidCalls(
    private val context: Context,
    client: Client,
    val notifications: Notifications,
    private val onTalk: Consumer<TelecomCall>,
) : SystemCalls {
    private val account = Account(context)
    private val ringback = Ringback()

    /** The one call that the user has taken and has not put on hold. */
    private var talking: TelecomCall? = null

    val calls = LinkedHashMap<String, TelecomCall>()
    val listeners = mutableListOf<Runnable>()
    var service: CallService? = null

    @Volatile
    private var awake = false
    val coordinator = CallCoordinator(client, this)

    /** Makes a change on the main thread, and then shows the new state. */
    fun post(change: () -> Unit = {}) = context.mainExecutor.execute {
        change()
        calls.values.forEach(::show)
        holdOthers()
        ringback.setPlaying(talking?.run { ringsThere && connection.isAttached } == true)
        if (awake) service?.show(talking ?: calls.values.find { it.isTaken }) else service?.stop()
        listeners.toList().forEach { logFailure("a listener of Telecom", it::run) }
    }

    /**
     * Undoes the mute of a headset or a car, which has silenced the microphone of the whole phone. The app's mute does
     * not go this way, because it would also silence the phone's other calls.
     */
    fun unmuteMicrophone() {
        context.getSystemService(AudioManager::class.java)?.isMicrophoneMute = false
    }

    /** The service starts on the calling thread, because the coordinator must get Android's refusal. */
    override fun keepAwake(awake: Boolean) {
        this.awake = awake
        if (awake) context.startForegroundService(Intent(context, CallService::class.java)) else post()
    }

    override fun reportIncoming(call: Call) = add(call, account::addIncoming)

    override fun reportOutgoing(call: Call) = add(call, account::addOutgoing)

    override fun reportConnected(call: Call) = post()

    override fun reportEnded(call: Call, cause: SystemCalls.EndCause) = post {
        notifications.removeIncoming(call.key)
        calls.remove(call.key)?.connection?.finish(cause)
    }

    override fun showMissed(invitationId: String, caller: String) = showMissed(SystemCalls.Missed(invitationId, caller))

    override fun showMissed(call: SystemCalls.Missed) = notifications.showMissed(call)

    private fun add(call: Call, request: (Call) -> Unit) = post {
        calls[call.key] = TelecomCall(call, this)
        call.changes.subscribe { post() }
        if (!logFailure("Telecom") { request(call) }) coordinator.notAllowed(call.key)
    }

    private fun show(shown: TelecomCall) {
        if (!shown.isTaken && (shown.isAnswered || shown.call.direction == Direction.OUTGOING)) {
            shown.isTaken = true
            notifications.removeIncoming(shown.call.key)
            if (!logFailure("onTalk") { onTalk.accept(shown) }) shown.end()
        }
        shown.followMute()
        shown.connection.update()
        if (shown.isRinging && shown.connection.mayRing) {
            logFailure("NotificationManager") { notifications.showIncoming(shown, shown.connection.isSilenced) }
        }
    }

    /** With call waiting, the microphone must reach only the call that the user has chosen last. */
    private fun holdOthers() {
        val open = calls.values.filter { it.isTaken && !it.isHeld }
        talking = open.findLast { it !== talking } ?: open.firstOrNull()
        open.filter { it !== talking }.forEach { it.isHeld = true }
    }

    companion object {
        /** Android creates the library's components, which find the calls here. */
        var current: AndroidCalls? = null
    }
}
