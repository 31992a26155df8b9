package com.ringfleet.telecom

import android.app.Activity
import android.app.Application
import android.net.ConnectivityManager
import android.net.Network
import android.os.Bundle
import com.ringfleet.Client

/** Reports the app's visibility and changes of the network. */
internal class AppWatcher(private val client: Client, private val system: AndroidCalls) :
    ConnectivityManager.NetworkCallback(),
    Application.ActivityLifecycleCallbacks {
    private val visible = mutableSetOf<Activity>()

    fun register(application: Application) {
        application.registerActivityLifecycleCallbacks(this)
        checkNotNull(application.getSystemService(ConnectivityManager::class.java)).registerDefaultNetworkCallback(this)
    }

    override fun onAvailable(network: Network) = client.networkChanged()

    override fun onActivityStarted(activity: Activity) {
        visible += activity
        system.coordinator.setForeground(true)
    }

    override fun onActivityStopped(activity: Activity) {
        visible -= activity
        if (visible.isEmpty() && !activity.isChangingConfigurations) system.coordinator.setForeground(false)
    }

    /** The service may get the microphone now, because the app is visible or the user has granted the permission. */
    override fun onActivityResumed(activity: Activity) = system.post()

    override fun onActivityCreated(activity: Activity, savedInstanceState: Bundle?) = Unit

    override fun onActivityPaused(activity: Activity) = Unit

    override fun onActivitySaveInstanceState(activity: Activity, outState: Bundle) = Unit

    override fun onActivityDestroyed(activity: Activity) = Unit
}
