package com.example.ring

import android.app.Application
import android.content.Context
import android.net.ConnectivityManager
import android.net.Network
import android.os.SystemClock
import com.google.firebase.messaging.FirebaseMessaging
import com.google.firebase.messaging.FirebaseMessagingService
import com.google.firebase.messaging.RemoteMessage
import com.ringfleet.CallCoordinator
import com.ringfleet.Client
import com.ringfleet.Clock
import com.ringfleet.Platform
import com.ringfleet.Push
import com.ringfleet.PushRegistration
import java.util.UUID

private const val NODE = "ws://127.0.0.1:8080"

/** A real app passes a token function instead. */
private const val USER = "bob"

/** The name of the app in the nodes' push settings. */
private const val PUSH_APP = "android"

val Context.ringApp: RingApp get() = applicationContext as RingApp

/** Owns the one client of the process, because a push may start the process without an activity. */
class RingApp : Application() {
    lateinit var client: Client
    lateinit var telecom: TelecomCalls
    lateinit var coordinator: CallCoordinator

    override fun onCreate() {
        super.onCreate()
        val platform = Platform(Clock.system(SystemClock::elapsedRealtime), listenerExecutor = mainExecutor)
        client = Client(NODE, USER, deviceId(), platform = platform)
        telecom = TelecomCalls(this)
        coordinator = CallCoordinator(client, telecom)
        FirebaseMessaging.getInstance().token.addOnSuccessListener { setPushToken(it) }
        getSystemService(ConnectivityManager::class.java).registerDefaultNetworkCallback(
            object : ConnectivityManager.NetworkCallback() {
                override fun onAvailable(network: Network) = client.networkChanged()
            },
        )
    }

    fun setPushToken(token: String) = coordinator.setPushRegistration(PushRegistration(PUSH_APP, token))

    private fun deviceId(): String {
        val preferences = getSharedPreferences("ring", MODE_PRIVATE)
        return preferences.getString("device", null)
            ?: UUID.randomUUID().toString().also { preferences.edit().putString("device", it).apply() }
    }
}

/** Forwards Firebase's messages and tokens. */
class PushService : FirebaseMessagingService() {
    override fun onMessageReceived(message: RemoteMessage) {
        val push = Push.parse(message.data)
        if (push.kind == Push.Kind.TEST) ringApp.telecom.notifications.showText("test", "Notifications work")
        ringApp.coordinator.onPush(push)
    }

    override fun onNewToken(token: String) = ringApp.setPushToken(token)
}
