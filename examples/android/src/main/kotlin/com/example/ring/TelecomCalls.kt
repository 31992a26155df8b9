package com.example.ring

import android.content.ComponentName
import android.content.Context
import android.net.Uri
import android.os.Bundle
import android.telecom.Connection
import android.telecom.ConnectionRequest
import android.telecom.ConnectionService
import android.telecom.DisconnectCause
import android.telecom.PhoneAccount
import android.telecom.PhoneAccountHandle
import android.telecom.TelecomManager
import android.telecom.VideoProfile
import com.ringfleet.Call
import com.ringfleet.CallState
import com.ringfleet.Direction
import com.ringfleet.SystemCalls
import com.ringfleet.SystemCalls.EndCause
import java.util.concurrent.ConcurrentHashMap

private const val CALL_KEY = "com.example.ring.CALL_KEY"

/** Forwards between the coordinator and Android. It makes no decisions. */
class TelecomCalls(private val app: RingApp) : SystemCalls {
    private val manager = app.getSystemService(TelecomManager::class.java)
    private val account = PhoneAccountHandle(ComponentName(app, TelecomService::class.java), "ring")

    /** A connection exists from the report on, although Telecom asks for it only later. */
    val connections = ConcurrentHashMap<String, Connection>()
    val notifications = Notifications(app)

    init {
        val builder = PhoneAccount.builder(account, "Ring").setCapabilities(PhoneAccount.CAPABILITY_SELF_MANAGED)
        manager.registerPhoneAccount(builder.addSupportedUriScheme(PhoneAccount.SCHEME_SIP).build())
    }

    override fun keepAwake(awake: Boolean) = CallService.setAwake(app, awake)

    override fun reportIncoming(call: Call) {
        connections[call.key] = CallConnection(app, call).apply { setRinging() }
        notifications.showCall(call, ringing = call.ringsHere)
        manager.addNewIncomingCall(account, extrasOf(call))
    }

    override fun reportOutgoing(call: Call) {
        connections[call.key] = CallConnection(app, call).apply { setDialing() }
        notifications.showCall(call, ringing = false)
        val extras = Bundle().apply {
            putParcelable(TelecomManager.EXTRA_PHONE_ACCOUNT_HANDLE, account)
            putBundle(TelecomManager.EXTRA_OUTGOING_CALL_EXTRAS, extrasOf(call))
        }
        manager.placeCall(addressOf(call), extras)
    }

    override fun reportConnected(call: Call) {
        connections[call.key]?.setActive()
        notifications.showCall(call, ringing = false)
    }

    override fun reportHeld(call: Call, held: Boolean) {
        connections[call.key]?.run { if (held) setOnHold() else setActive() }
    }

    override fun reportEnded(call: Call, cause: EndCause) {
        notifications.remove(call)
        connections.remove(call.key)?.apply { setDisconnected(DisconnectCause(codeOf(cause))) }?.destroy()
    }

    override fun reportUpdated(call: Call) {
        connections[call.key]?.describe(call)
        notifications.showCall(call, ringing = call.ringsHere)
    }

    override fun showMissed(invitationId: String, caller: String) = showMissed(SystemCalls.Missed(invitationId, caller))

    override fun showMissed(call: SystemCalls.Missed) =
        notifications.showText(call.invitationId, "Missed call from ${call.peerName.ifEmpty { call.peer }}")

    private fun extrasOf(call: Call) = Bundle().apply { putString(CALL_KEY, call.key) }

    private fun codeOf(cause: EndCause) = when (cause) {
        EndCause.LOCAL -> DisconnectCause.LOCAL
        EndCause.REMOTE -> DisconnectCause.REMOTE
        EndCause.REJECTED -> DisconnectCause.REJECTED
        EndCause.MISSED -> DisconnectCause.MISSED
        EndCause.BUSY -> DisconnectCause.BUSY
        EndCause.ANSWERED_ELSEWHERE -> DisconnectCause.ANSWERED_ELSEWHERE
        EndCause.ERROR -> DisconnectCause.ERROR
    }
}

val Call.displayName: String get() = peerName.ifEmpty { peer }

private val Call.ringsHere: Boolean get() = direction == Direction.INCOMING && state.value == CallState.RINGING

private fun Connection.describe(call: Call) {
    setAddress(addressOf(call), TelecomManager.PRESENTATION_ALLOWED)
    setCallerDisplayName(call.displayName, TelecomManager.PRESENTATION_ALLOWED)
    setVideoState(if (call.isVideo) VideoProfile.STATE_BIDIRECTIONAL else VideoProfile.STATE_AUDIO_ONLY)
}

private fun addressOf(call: Call) = Uri.fromParts(PhoneAccount.SCHEME_SIP, call.peer, null)

/** Passes on what the user does on a headset, a watch or in a car. */
private class CallConnection(private val context: Context, private val call: Call) : Connection() {
    init {
        connectionProperties = PROPERTY_SELF_MANAGED
        connectionCapabilities = CAPABILITY_SUPPORT_HOLD or CAPABILITY_HOLD
        audioModeIsVoip = true
        describe(call)
    }

    override fun onAnswer(videoState: Int) = context.ringApp.coordinator.answer(call.key)

    override fun onHold() = context.ringApp.coordinator.hold(call.key, true)

    override fun onUnhold() = context.ringApp.coordinator.hold(call.key, false)

    override fun onReject() = onDisconnect()

    override fun onAbort() = onDisconnect()

    override fun onDisconnect() = context.ringApp.coordinator.end(call.key)
}

/** Hands the connections to Telecom. It fails a call for example during an emergency call. */
class TelecomService : ConnectionService() {
    override fun onCreateIncomingConnection(account: PhoneAccountHandle?, request: ConnectionRequest) = find(request)

    override fun onCreateOutgoingConnection(account: PhoneAccountHandle?, request: ConnectionRequest) = find(request)

    override fun onCreateIncomingConnectionFailed(account: PhoneAccountHandle?, request: ConnectionRequest) =
        ringApp.coordinator.notAllowed(keyOf(request))

    override fun onCreateOutgoingConnectionFailed(account: PhoneAccountHandle?, request: ConnectionRequest) =
        ringApp.coordinator.notAllowed(keyOf(request))

    private fun find(request: ConnectionRequest): Connection =
        ringApp.telecom.connections[keyOf(request)] ?: Connection.createCanceledConnection()

    private fun keyOf(request: ConnectionRequest) = request.extras?.getString(CALL_KEY).orEmpty()
}
