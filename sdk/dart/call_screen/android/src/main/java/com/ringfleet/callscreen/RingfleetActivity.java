package com.ringfleet.callscreen;

import android.content.Context;
import io.flutter.embedding.android.FlutterActivity;
import io.flutter.embedding.engine.FlutterEngine;

/**
 * The base class of an app's main activity. A call continues when the user swipes this activity away.
 *
 * <p>A plain {@link FlutterActivity} destroys its engine, and with it the client and the media. It does not destroy an
 * engine from {@link #provideFlutterEngine}, and it runs {@code main} only if that engine does not run Dart yet.
 */
public class RingfleetActivity extends FlutterActivity {
    /** It lives as long as the process. Its constructor registers the app's plugins. */
    private static FlutterEngine engine;

    @Override
    public FlutterEngine provideFlutterEngine(Context context) {
        if (engine == null) engine = new FlutterEngine(context.getApplicationContext());
        return engine;
    }
}
