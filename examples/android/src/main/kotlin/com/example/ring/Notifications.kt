package com.example.ring

import android.app.Notification
import android.app.NotificationChannel
import android.app.NotificationManager
import android.app.PendingIntent
import android.app.Person
import android.app.Service
import android.content.Context
import android.content.Intent
import android.content.pm.ServiceInfo
import android.media.AudioAttributes
import android.net.Uri
import android.os.IBinder
import android.provider.Settings
import com.ringfleet.Call

const val ANSWER = "answer"
private const val END = "end"
private const val STOP = "stop"

/** The notifications of calls. The key of a call is the tag of its notification, and the data of its intents. */
class Notifications(private val context: Context) {
    private val manager = context.getSystemService(NotificationManager::class.java)

    init {
        val ringtone = AudioAttributes.Builder().setUsage(AudioAttributes.USAGE_NOTIFICATION_RINGTONE).build()
        val ringing = NotificationChannel(RINGING, "Incoming calls", NotificationManager.IMPORTANCE_HIGH)
        manager.createNotificationChannel(ringing.apply { setSound(Settings.System.DEFAULT_RINGTONE_URI, ringtone) })
        manager.createNotificationChannel(NotificationChannel(QUIET, "Calls", NotificationManager.IMPORTANCE_LOW))
    }

    fun showCall(call: Call, ringing: Boolean) {
        // A real app also loads call.peerPicture with its image library, and sets it as the icon.
        val person = Person.Builder().setName(call.displayName).build()
        val data = Uri.fromParts("call", call.key, null)
        val endIntent = Intent(END, data, context, CallService::class.java)
        val end = PendingIntent.getService(context, 0, endIntent, PendingIntent.FLAG_IMMUTABLE)
        val style = when {
            ringing -> Notification.CallStyle.forIncomingCall(person, end, openApp(ANSWER, data))
            else -> Notification.CallStyle.forOngoingCall(person, end)
        }
        val notification = builder(if (ringing) RINGING else QUIET)
            .setStyle(style.setIsVideo(call.isVideo))
            .setOngoing(true)
            .setFullScreenIntent(openApp(data = data), ringing)
            .build()
        if (ringing) notification.flags = notification.flags or Notification.FLAG_INSISTENT
        manager.notify(call.key, CALL_ID, notification)
    }

    fun remove(call: Call) = manager.cancel(call.key, CALL_ID)

    fun showText(tag: String, text: String) = manager.notify(tag, TEXT_ID, quiet(text))

    fun quiet(text: String): Notification = builder(QUIET).setContentTitle(text).setAutoCancel(true).build()

    private fun builder(channel: String) = Notification.Builder(context, channel)
        .setSmallIcon(android.R.drawable.sym_action_call)
        .setContentIntent(openApp())

    private fun openApp(action: String = Intent.ACTION_MAIN, data: Uri? = null): PendingIntent {
        val intent = Intent(action, data, context, MainActivity::class.java)
        return PendingIntent.getActivity(context, 0, intent, PendingIntent.FLAG_IMMUTABLE)
    }

    private companion object {
        const val RINGING = "ringing"
        const val QUIET = "quiet"
        const val CALL_ID = 2
        const val TEXT_ID = 3
    }
}

/** The foreground service that keeps the process and its network alive during calls. */
class CallService : Service() {
    override fun onStartCommand(intent: Intent?, flags: Int, startId: Int): Int {
        when (intent?.action) {
            END -> ringApp.coordinator.end(intent.data?.schemeSpecificPart.orEmpty())
            STOP -> stopSelf(startId)
            else -> {
                val notification = ringApp.telecom.notifications.quiet("Call in progress")
                startForeground(1, notification, ServiceInfo.FOREGROUND_SERVICE_TYPE_PHONE_CALL)
            }
        }
        return START_NOT_STICKY
    }

    override fun onBind(intent: Intent?): IBinder? = null

    companion object {
        /** The stop is an intent, because Android kills an app whose service is stopped before `startForeground`. */
        fun setAwake(context: Context, awake: Boolean) {
            val intent = Intent(context, CallService::class.java)
            if (awake) context.startForegroundService(intent) else context.startService(intent.setAction(STOP))
        }
    }
}
