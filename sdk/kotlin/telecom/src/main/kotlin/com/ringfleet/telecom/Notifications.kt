package com.ringfleet.telecom

import android.app.Activity
import android.app.Notification
import android.app.NotificationChannel
import android.app.NotificationManager
import android.app.PendingIntent
import android.app.Person
import android.content.Context
import android.content.Intent
import android.media.AudioAttributes
import android.provider.Settings
import com.ringfleet.CallState
import com.ringfleet.SystemCalls

// The ids are unusual numbers, because the app's own notifications must not have them.
internal const val ONGOING_ID = 0x52460001
private const val INCOMING_ID = 0x52460002
private const val MISSED_ID = 0x52460003

private const val INCOMING = "ringfleet.incoming"
private const val ONGOING = "ringfleet.ongoing"
private const val MISSED = "ringfleet.missed"

/** The notifications of calls. The key of a call is the tag of its notification, and the identifier of its intents. */
internal class Notifications(
    private val context: Context,
    private val screen: Class<out Activity>,
    private val appearance: Appearance,
) {
    private val manager = checkNotNull(context.getSystemService(NotificationManager::class.java))

    /** The content of each ringing notification. Only changes are posted, because a post may restart the ringtone. */
    private val ringing = mutableMapOf<String, List<Any>>()

    init {
        val incoming = NotificationChannel(INCOMING, appearance.incomingCalls, NotificationManager.IMPORTANCE_HIGH)
        val ringtone = AudioAttributes.Builder().setUsage(AudioAttributes.USAGE_NOTIFICATION_RINGTONE).build()
        incoming.setSound(Settings.System.DEFAULT_RINGTONE_URI, ringtone)
        incoming.vibrationPattern = longArrayOf(0, 1_000, 1_000)
        val ongoing = NotificationChannel(ONGOING, appearance.ongoingCalls, NotificationManager.IMPORTANCE_LOW)
        val missed = NotificationChannel(MISSED, appearance.missedCalls, NotificationManager.IMPORTANCE_DEFAULT)
        manager.createNotificationChannels(listOf(incoming, ongoing, missed))
        // An earlier process may have died while it rang.
        manager.activeNotifications.filter { it.id == INCOMING_ID }.forEach { removeIncoming(it.tag) }
    }

    fun screenIntent(): Intent = Intent(context, screen).addFlags(Intent.FLAG_ACTIVITY_NEW_TASK)

    fun showIncoming(shown: TelecomCall, silent: Boolean) {
        val key = shown.call.key
        val content = listOf(shown.name, shown.call.isVideo, silent)
        if (ringing.put(key, content) == content) return
        val answer = open(Intent(context, AnswerActivity::class.java).setIdentifier(key))
        val style = Notification.CallStyle.forIncomingCall(personOf(shown), end(shown), answer)
        val builder = callBuilder(if (silent) ONGOING else INCOMING, shown, style)
        manager.notify(key, INCOMING_ID, builder.setFlag(Notification.FLAG_INSISTENT, !silent).build())
    }

    fun removeIncoming(key: String) {
        ringing -= key
        manager.cancel(key, INCOMING_ID)
    }

    /** Returns the notification of the service. */
    fun ongoing(shown: TelecomCall?): Notification {
        if (shown == null) return builder(ONGOING).setContentTitle(appearance.connecting).build()
        return callBuilder(ONGOING, shown, Notification.CallStyle.forOngoingCall(personOf(shown), end(shown)))
            .setContentText(appearance.onHold.takeIf { shown.isHeld })
            .setWhen(System.currentTimeMillis() - shown.call.talkMs)
            .setUsesChronometer(shown.call.state.value == CallState.ACTIVE)
            .build()
    }

    fun showMissed(call: SystemCalls.Missed) {
        val builder = builder(MISSED)
            .setCategory(Notification.CATEGORY_MISSED_CALL)
            .setContentTitle(call.displayName)
            .setContentText(appearance.missedCall)
            .setContentIntent(context.packageManager.getLaunchIntentForPackage(context.packageName)?.let(::open))
            .setShowWhen(true)
            .setAutoCancel(true)
        manager.notify(call.invitationId, MISSED_ID, builder.build())
    }

    /** Android rejects a `CallStyle` without a full-screen intent, but starts the intent only on a loud channel. */
    private fun callBuilder(channel: String, shown: TelecomCall, style: Notification.CallStyle) = builder(channel)
        .setStyle(style.setIsVideo(shown.call.isVideo))
        .setCategory(Notification.CATEGORY_CALL)
        .setOngoing(true)
        .setContentIntent(open(screenIntent()))
        .setFullScreenIntent(open(screenIntent()), channel == INCOMING)

    private fun builder(channel: String) = Notification.Builder(context, channel).setSmallIcon(appearance.icon)

    private fun personOf(shown: TelecomCall) = Person.Builder().setName(shown.name).build()

    private fun open(intent: Intent) = PendingIntent.getActivity(context, 0, intent, PendingIntent.FLAG_IMMUTABLE)

    private fun end(shown: TelecomCall): PendingIntent {
        val intent = Intent(context, EndReceiver::class.java).setIdentifier(shown.call.key)
        intent.addFlags(Intent.FLAG_RECEIVER_FOREGROUND)
        return PendingIntent.getBroadcast(context, 0, intent, PendingIntent.FLAG_IMMUTABLE)
    }
}
