package com.example.ring

import android.app.Notification
import android.app.NotificationManager
import android.app.Person
import android.content.pm.ActivityInfo
import android.content.pm.PackageManager
import android.content.pm.ServiceInfo
import android.telecom.Connection
import android.telecom.DisconnectCause
import android.telecom.VideoProfile
import com.ringfleet.CallState
import com.ringfleet.ConnectionState
import com.ringfleet.Outcome
import com.ringfleet.Push
import org.junit.Assert.assertEquals
import org.junit.Assert.assertFalse
import org.junit.Assert.assertNull
import org.junit.Assert.assertTrue
import org.junit.Test

class RingingTest : PhoneTest() {
    private fun awaitMissed() = device.until("the missed call") {
        device.notifications.map { it.category to it.extras.getString(Notification.EXTRA_TITLE) } ==
            listOf(Notification.CATEGORY_MISSED_CALL to "Dr. alice")
    }

    @Test
    fun `a push rings once Telecom has the call, and nothing is captured`() {
        push(video = true)
        assertNull(device.incoming)
        val connection = ring()
        val notification = checkNotNull(device.incoming)
        assertTrue(device.rings)
        assertEquals(Notification.CATEGORY_CALL, notification.category)
        assertTrue(device.manager.getNotificationChannel(notification.channelId).shouldVibrate())
        assertTrue(notification.extras.getBoolean(Notification.EXTRA_CALL_IS_VIDEO))
        val person = notification.extras.getParcelable(Notification.EXTRA_CALL_PERSON, Person::class.java)
        assertEquals("Dr. alice", person?.name)
        assertEquals("Dr. alice", connection.callerDisplayName)
        assertEquals(VideoProfile.STATE_BIDIRECTIONAL, connection.videoState)

        notification.fullScreenIntent.send()
        device.view("Answer")
        assertEquals(ServiceInfo.FOREGROUND_SERVICE_TYPE_PHONE_CALL, device.service?.foregroundServiceType)
        assertTrue(hardware.camera.isEmpty() && hardware.sending.isEmpty())
    }

    @Test
    fun `the ringing stops at the answer, before the caller confirms`() {
        startInBackground()
        // The node does not know this invitation, so nobody ever confirms it.
        val data = mapOf("invitation" to "13qbliacib1dfh7kl2vt8av5p0", "caller" to "alice")
        phone.telecom.coordinator.onPush(Push.parse(data))
        device.settle()
        val connection = ring()
        connection.onAnswer(VideoProfile.STATE_AUDIO_ONLY)
        device.until("silence") { !device.rings }
        assertEquals(CallState.ACCEPTING, shown.call.state.value)
        assertEquals(Connection.STATE_ACTIVE, connection.state)
        shown.end()
    }

    @Test
    fun `the volume key silences a call, which can still be declined`() {
        push()
        val connection = ring()
        connection.onSilence()
        device.settle()
        assertFalse(device.rings)
        val channel = device.manager.getNotificationChannel(device.incoming?.channelId)
        assertEquals(NotificationManager.IMPORTANCE_LOW, channel.importance)
        device.tap(device.incoming, Notification.EXTRA_DECLINE_INTENT)
        device.until("the refusal") { theirs.outcome is Outcome.Refused }
        assertEquals(DisconnectCause.REJECTED, connection.disconnectCause.code)
        awaitIdle()
    }

    @Test
    fun `a call that is canceled before Telecom has it is missed, and never rings`() {
        push()
        theirs.hangUp()
        deliverPush()
        awaitMissed()
        assertEquals(Connection.STATE_DISCONNECTED, ring().state)
        assertNull(device.incoming)
    }

    @Test
    fun `a call that Telecom refuses is not declined, and is missed later`() {
        push()
        device.telecom.run { denyIncomingCall(lastIncomingCall) }
        device.until("the removal") { phone.telecom.calls.isEmpty() }
        assertEquals(CallState.RINGING, phone.client.calls.value.single().state.value)
        theirs.hangUp()
        awaitMissed()
    }

    @Test
    fun `a new FCM token does not log the user's other device out`() {
        val laptop = login("bob").apply { incoming.subscribe { it.accept() } }
        startInBackground()
        val call = alice.call("bob")
        device.until("the laptop's answer") { call.outcome is Outcome.Accepted }
        assertEquals(ConnectionState.CONNECTED, laptop.connection.value)
    }

    @Test
    fun `the dialer does not show over the lock screen, and other apps can open nothing else`() {
        val info = device.app.run { packageManager.getPackageInfo(packageName, PackageManager.GET_ACTIVITIES) }
        val dialer = listOf(MainActivity::class.java.name)
        assertEquals(dialer, info.activities.orEmpty().filter { it.exported }.map { it.name })
        val unlocked = info.activities.orEmpty().filter { it.flags and ActivityInfo.FLAG_SHOW_WHEN_LOCKED == 0 }
        assertEquals(dialer, unlocked.map { it.name })
    }
}
