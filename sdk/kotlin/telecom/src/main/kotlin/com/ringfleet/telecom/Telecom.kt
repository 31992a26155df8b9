package com.ringfleet.telecom

import android.app.Activity
import android.app.Application
import com.ringfleet.CallCoordinator
import com.ringfleet.Client
import com.ringfleet.Subscription
import java.util.function.Consumer

/**
 * Shows the calls of a client through Android's Telecom, with their notifications and a foreground service. It also
 * reports the app's visibility and changes of the network to the client.
 *
 * Create one for the life of the process, in `Application.onCreate`, because a push may start the process without an
 * activity. Use it on the main thread, where its listeners run too. Any thread may call [coordinator].
 *
 * @param screen the activity that shows [calls], also over the lock screen.
 * @param onTalk starts the media. It is called once for each call that the user starts, answers or joins.
 */
public class Telecom @JvmOverloads constructor(
    application: Application,
    client: Client,
    screen: Class<out Activity>,
    appearance: Appearance = Appearance(),
    onTalk: Consumer<TelecomCall>,
) {
    private val system = AndroidCalls(application, client, Notifications(application, screen, appearance), onTalk)

    /** Takes pushes, push tokens and outgoing calls. */
    public val coordinator: CallCoordinator get() = system.coordinator

    /** The calls that the system shows, the oldest first. */
    public val calls: List<TelecomCall> get() = system.calls.values.toList()

    init {
        AndroidCalls.current = system
        AppWatcher(client, system).register(application)
    }

    /** Calls the listener now, and after each change of [calls] or of one of them. */
    public fun subscribe(listener: Runnable): Subscription {
        system.listeners += listener
        listener.run()
        return Subscription { system.listeners -= listener }
    }
}
