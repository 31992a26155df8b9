package io.agora.rtm

import java.util.concurrent.CompletableFuture
import java.util.concurrent.LinkedBlockingQueue
import java.util.concurrent.TimeUnit
import org.junit.Assert.assertEquals

/** An app on the old interface that writes down its events. It mixes nullable and other types, as Kotlin apps do. */
class App(url: String, val user: String) :
    RtmClientListener,
    RtmCallEventListener {
    private val events = LinkedBlockingQueue<String>()
    val client: RtmClient = RtmClient.createInstance(null, url, this)
    val calls: RtmCallManager = client.rtmCallManager.also { it.setEventListener(this) }

    @Volatile var remote: RemoteInvitation? = null

    fun expect(vararg expected: String) = expected.forEach { assertEquals(it, events.poll(1, TimeUnit.MINUTES)) }

    private fun note(event: String) = events.put(event)

    override fun onConnectionStateChanged(state: Int, reason: Int) = note("connection $state $reason")

    override fun onMessageReceived(message: RtmMessage, peerId: String?) =
        note("message ${message.text} ${message.rawMessage?.toList()}")

    override fun onTokenExpired() = note("token expired")

    override fun onTokenPrivilegeWillExpire() = note("token will expire")

    override fun onPeersOnlineStatusChanged(peersStatus: MutableMap<String, Int>?) =
        note("online ${peersStatus?.values}")

    override fun onLocalInvitationReceivedByPeer(invitation: LocalInvitation) = note("rings ${invitation.state}")

    override fun onLocalInvitationAccepted(invitation: LocalInvitation, response: String?) =
        note("accepted ${invitation.state} $response")

    override fun onLocalInvitationRefused(invitation: LocalInvitation, response: String) =
        note("refused ${invitation.state} $response")

    override fun onLocalInvitationCanceled(invitation: LocalInvitation) = note("canceled ${invitation.state}")

    override fun onLocalInvitationFailure(invitation: LocalInvitation, errorCode: Int) =
        note("failure ${invitation.state} $errorCode")

    override fun onRemoteInvitationReceived(invitation: RemoteInvitation?) {
        remote = invitation
        note("received")
    }

    override fun onRemoteInvitationAccepted(invitation: RemoteInvitation) = note("accepted ${invitation.state}")

    override fun onRemoteInvitationRefused(invitation: RemoteInvitation) = note("refused ${invitation.state}")

    override fun onRemoteInvitationCanceled(invitation: RemoteInvitation) = note("canceled ${invitation.state}")

    override fun onRemoteInvitationFailure(invitation: RemoteInvitation, errorCode: Int) =
        note("failure ${invitation.state} $errorCode")
}

/** The result of a method, or its error code. */
class Answer<T> : ResultCallback<T> {
    private val future = CompletableFuture<Any>()

    var error: ErrorInfo? = null

    fun get(): Any = future.get(1, TimeUnit.MINUTES)

    override fun onSuccess(responseInfo: T?) {
        future.complete(responseInfo ?: 0)
    }

    override fun onFailure(errorInfo: ErrorInfo) {
        error = errorInfo
        future.complete(errorInfo.errorCode)
    }
}

fun assertCode(expected: Int, call: (ResultCallback<Void>) -> Unit) =
    assertEquals(expected, Answer<Void>().also(call).get())
