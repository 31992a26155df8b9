// What the example uses of Firebase, which is not in Maven Central. An app has the real classes instead.
@file:Suppress("UnusedParameter")

package com.google.firebase.messaging

import android.app.Service
import android.content.Intent
import android.os.IBinder

open class FirebaseMessagingService : Service() {
    final override fun onBind(intent: Intent): IBinder? = null

    open fun onMessageReceived(message: RemoteMessage) = Unit

    open fun onNewToken(token: String) = Unit
}

class RemoteMessage(val data: Map<String, String>)

class FirebaseMessaging(val token: Task<String>) {
    companion object {
        fun getInstance(): FirebaseMessaging = error("a stub")
    }
}

interface Task<T> {
    fun addOnSuccessListener(listener: (T) -> Unit): Task<T>
}
