package com.example.ring

import android.app.Activity
import android.app.ForegroundServiceStartNotAllowedException
import android.app.Notification
import android.app.NotificationManager
import android.app.PendingIntent
import android.app.Service
import android.content.ComponentName
import android.content.Intent
import android.os.Looper
import android.telecom.CallAudioState
import android.telecom.Connection
import android.telecom.TelecomManager
import android.widget.TextView
import org.robolectric.Robolectric
import org.robolectric.RuntimeEnvironment
import org.robolectric.Shadows.shadowOf
import org.robolectric.android.controller.ActivityController
import org.robolectric.annotation.Implementation
import org.robolectric.annotation.Implements
import org.robolectric.shadow.api.Shadow
import org.robolectric.shadows.ShadowContextImpl
import org.robolectric.shadows.ShadowTelecomManager
import org.robolectric.util.ReflectionHelpers

/** The user, and the parts of Android that Robolectric leaves to a test. It starts only components of the manifest. */
class Device {
    val app = RuntimeEnvironment.getApplication().ringApp
    val telecom: ShadowTelecomManager = shadowOf(app.getSystemService(TelecomManager::class.java))
    val manager: NotificationManager = checkNotNull(app.getSystemService(NotificationManager::class.java))
    val screens = mutableListOf<ActivityController<out Activity>>()
    var service: Service? = null
        private set
    private var startId = 0
    private var isRunning = true

    val notifications: List<Notification> get() = shadowOf(manager).allNotifications
    val incoming get() = callNotification(Notification.CallStyle.CALL_TYPE_INCOMING)
    val ongoing get() = callNotification(Notification.CallStyle.CALL_TYPE_ONGOING)
    val rings get() = incoming?.let { it.flags and Notification.FLAG_INSISTENT != 0 } == true

    fun until(what: String, condition: () -> Boolean) = poll(what) {
        settle()
        condition()
    }

    fun settle() {
        shadowOf(Looper.getMainLooper()).idle()
        if (service?.let { shadowOf(it).stopSelfId } == startId) service = null
        generateSequence { shadowOf(app).nextStartedService }.forEach(::startService)
        generateSequence { shadowOf(app).nextStartedActivity }.filter { it.component != null }.forEach(::open)
        screens.filter { it.get().isFinishing }.forEach { screens -= it.pause().stop().destroy() }
        shadowOf(Looper.getMainLooper()).idle()
    }

    /** Robolectric has one application for a test, so its next process begins with another `onCreate`. */
    fun startProcess() {
        if (!isRunning) app.onCreate()
        isRunning = true
    }

    /** Drops all that refers to the app's objects. Its client must be idle, because its threads cannot be killed. */
    fun killProcess() {
        val client = checkNotNull(app.phone).client
        check(client.calls.value.isEmpty()) { "Android has ended the process during a call" }
        ReflectionHelpers.getField<MutableList<*>>(app, "mActivityLifecycleCallbacks").clear()
        ReflectionHelpers.setStaticField(Class.forName("com.ringfleet.telecom.AndroidCalls"), "current", null)
        ReflectionHelpers.setField(app, "phone", null)
        isRunning = false
    }

    /** Destroys the windows. Android keeps the process if a service runs. */
    fun removeTask() {
        screens.toList().forEach { screens -= it.pause().stop().destroy() }
        service?.onTaskRemoved(Intent())
        settle()
    }

    fun open(intent: Intent) {
        startProcess()
        val name = app.packageManager.getActivityInfo(checkNotNull(intent.component), 0).name
        screens += Robolectric.buildActivity(Class.forName(name).asSubclass(Activity::class.java), intent).setup()
    }

    fun view(label: String): TextView {
        fun find() = screens.lastOrNull()?.get()?.window?.decorView?.touchables.orEmpty().filterIsInstance<TextView>()
            .find { "${it.hint ?: it.text}" == label }
        until(label) { find() != null }
        return checkNotNull(find())
    }

    fun tap(label: String) {
        view(label).performClick()
        settle()
    }

    fun tap(notification: Notification?, button: String) {
        refusesServices = false
        checkNotNull(notification?.extras?.getParcelable(button, PendingIntent::class.java)).send()
        settle()
    }

    /** Reports the audio routes to a connection, and grants its requests for a route. */
    fun route(connection: Connection?, first: Int = CallAudioState.ROUTE_EARPIECE): Connection {
        val supported = first or CallAudioState.ROUTE_EARPIECE or CallAudioState.ROUTE_SPEAKER
        Shadow.extract<RoutedConnection>(checkNotNull(connection)).onRoute = {
            report(connection, CallAudioState(false, it and supported, supported))
        }
        report(connection, CallAudioState(false, first, supported))
        settle()
        return connection
    }

    @Suppress("DEPRECATION")
    fun report(connection: Connection, state: CallAudioState) = connection.onCallAudioStateChanged(state)

    private fun startService(intent: Intent) {
        val info = app.packageManager.getServiceInfo(checkNotNull(intent.component), 0)
        val started = service ?: Robolectric.setupService(Class.forName(info.name).asSubclass(Service::class.java))
        service = started
        started.onStartCommand(intent, 0, ++startId)
        checkNotNull(shadowOf(started).lastForegroundNotification) { "the service has not called startForeground" }
    }

    private fun callNotification(type: Int) =
        notifications.singleOrNull { it.extras.getInt(Notification.EXTRA_CALL_TYPE) == type }
}

/** Android refuses a service from the background after a push with a lowered priority, until the user acts. */
@Volatile
var refusesServices = false

@Implements(className = "android.app.ContextImpl")
class RefusingContext : ShadowContextImpl() {
    @Implementation
    public override fun startForegroundService(service: Intent): ComponentName? {
        if (refusesServices) throw ForegroundServiceStartNotAllowedException("this exception is part of the test")
        return super.startForegroundService(service)
    }
}

@Implements(Connection::class)
class RoutedConnection {
    var onRoute: (Int) -> Unit = {}

    @Implementation
    fun setAudioRoute(route: Int) = onRoute(route)
}
