package com.ringfleet.callscreen;

import android.app.Service;
import android.content.Context;
import android.content.Intent;
import android.os.IBinder;
import android.util.Log;

/**
 * Keeps Android from freezing the process while Dart sends a decline.
 *
 * <p>It is a background service, so it needs no notification. Android allows such a service for about a minute after
 * the app has left the foreground, and an app counts as in the foreground while Telecom has its call.
 */
public final class DeclineService extends Service {
    /** The number of declines in progress. Only the main thread uses it. */
    private static int declines;

    /** Each decline calls it with true at its start, and with false at its end. */
    static void setDeclining(Context context, boolean on) {
        declines += on ? 1 : -1;
        Intent intent = new Intent(context, DeclineService.class);
        try {
            if (on) context.startService(intent);
            else if (declines == 0) context.stopService(intent);
        } catch (IllegalStateException e) {
            Log.w("ringfleet", "Android has refused the service, so a decline may be lost", e);
        }
    }

    @Override
    public int onStartCommand(Intent intent, int flags, int startId) {
        return START_NOT_STICKY;
    }

    @Override
    public IBinder onBind(Intent intent) {
        return null;
    }
}
