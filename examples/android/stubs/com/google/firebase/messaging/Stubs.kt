// The parts of Firebase that the example uses, without any push. A real app has Firebase's classes instead.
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
        fun getInstance(): FirebaseMessaging = FirebaseMessaging(Task())
    }
}

/** It never succeeds, like the request for a token on a phone without Google Play. */
class Task<T> {
    fun addOnSuccessListener(listener: (T) -> Unit): Task<T> = this
}
