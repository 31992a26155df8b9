package com.ringfleet.telecom

import android.Manifest
import android.app.NotificationManager
import android.app.Service
import android.content.Intent
import android.content.pm.PackageManager
import android.content.pm.ServiceInfo.FOREGROUND_SERVICE_TYPE_CAMERA
import android.content.pm.ServiceInfo.FOREGROUND_SERVICE_TYPE_MICROPHONE
import android.content.pm.ServiceInfo.FOREGROUND_SERVICE_TYPE_PHONE_CALL
import android.os.IBinder
import com.ringfleet.internal.logFailure

/** The foreground service that keeps the process, its network and its microphone working during calls. */
internal class CallService : Service() {
    private val system = AndroidCalls.current
    private var lastStartId = 0

    /** The types that Android has granted. They are never given up, because they cannot be had in the background. */
    private var types = 0

    /** The content of the notification. Android drops updates that come too often, so only changes are posted. */
    private var content: List<Any>? = null

    override fun onStartCommand(intent: Intent?, flags: Int, startId: Int): Int {
        lastStartId = startId
        types = 0
        // Android kills an app whose service stops before `startForeground`, even if the call is already over.
        show(null)
        system?.post { system.service = this } ?: stop()
        return START_NOT_STICKY
    }

    override fun onBind(intent: Intent?): IBinder? = null

    /** Shows the call in progress, if there is one. */
    fun show(shown: TelecomCall?) {
        val wanted = types or typesFor(shown)
        val next = shown?.run { listOf(call.key, name, call.isVideo, call.state.value, isHeld, connection.isAttached) }
        if (wanted == types && next == content) return
        content = next
        val notification = system?.notifications?.ongoing(shown) ?: return
        // Android may refuse the microphone while the app is not visible. The next activity causes another attempt.
        if (wanted != types && logFailure("startForeground") { startForeground(ONGOING_ID, notification, wanted) }) {
            types = wanted
        } else if (types != 0) {
            val manager = checkNotNull(getSystemService(NotificationManager::class.java))
            logFailure("NotificationManager") { manager.notify(ONGOING_ID, notification) }
        }
    }

    /** The id keeps the service running if the next call has already started it again. */
    fun stop() {
        system?.service = null
        stopForeground(STOP_FOREGROUND_REMOVE)
        stopSelf(lastStartId)
    }

    private fun typesFor(shown: TelecomCall?): Int {
        val microphone = shown != null && isAllowed(Manifest.permission.RECORD_AUDIO)
        val camera = shown?.call?.isVideo == true && isAllowed(Manifest.permission.CAMERA)
        return FOREGROUND_SERVICE_TYPE_PHONE_CALL or
            (if (microphone) FOREGROUND_SERVICE_TYPE_MICROPHONE else 0) or
            (if (camera) FOREGROUND_SERVICE_TYPE_CAMERA else 0)
    }

    private fun isAllowed(permission: String) = checkSelfPermission(permission) == PackageManager.PERMISSION_GRANTED
}
