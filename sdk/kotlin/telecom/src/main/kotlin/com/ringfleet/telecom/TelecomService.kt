package com.ringfleet.telecom

import android.telecom.Connection
import android.telecom.ConnectionRequest
import android.telecom.ConnectionService
import android.telecom.PhoneAccountHandle

/** Hands the connections to Telecom. Telecom refuses a call, for example, during an emergency call. */
internal class TelecomService : ConnectionService() {
    override fun onCreateIncomingConnection(account: PhoneAccountHandle?, request: ConnectionRequest) =
        attach(request, Connection::setRinging)

    override fun onCreateOutgoingConnection(account: PhoneAccountHandle?, request: ConnectionRequest) =
        attach(request, Connection::setDialing)

    override fun onCreateIncomingConnectionFailed(account: PhoneAccountHandle?, request: ConnectionRequest) =
        refused(request)

    override fun onCreateOutgoingConnectionFailed(account: PhoneAccountHandle?, request: ConnectionRequest) =
        refused(request)

    /** Telecom holds or ends the calls itself. Without this reply, the other app's call would wait for a timeout. */
    override fun onConnectionServiceFocusLost() = connectionServiceFocusReleased()

    private fun attach(request: ConnectionRequest, begin: (Connection) -> Unit): Connection {
        val system = AndroidCalls.current
        val connection = system?.calls?.get(keyOf(request))?.connection ?: return Connection.createCanceledConnection()
        // Telecom treats each new connection as ringing or dialing, so a later state is reported afterwards.
        system.post { connection.isAttached = true }
        return connection.also(begin)
    }

    private fun refused(request: ConnectionRequest) {
        AndroidCalls.current?.coordinator?.notAllowed(keyOf(request))
    }

    private fun keyOf(request: ConnectionRequest) = request.extras?.getString(CALL_KEY).orEmpty()
}
