package com.ringfleet.callscreen;

import android.media.AudioManager;
import android.media.ToneGenerator;
import android.os.Build;
import android.telecom.CallAudioState;
import android.telecom.Connection;
import com.hiennv.flutter_callkit_incoming.CallkitConnection;
import io.flutter.embedding.engine.plugins.FlutterPlugin;
import io.flutter.plugin.common.MethodCall;
import io.flutter.plugin.common.MethodChannel;

/** Adds the ringback tone, and Telecom's hold and speaker, to flutter_callkit_incoming. */
public final class RingfleetCallScreenPlugin implements FlutterPlugin, MethodChannel.MethodCallHandler {
    private static final int VOLUME_PERCENT = 80;

    private MethodChannel channel;
    private ToneGenerator ringback;

    @Override
    public void onAttachedToEngine(FlutterPluginBinding binding) {
        channel = new MethodChannel(binding.getBinaryMessenger(), "ringfleet_call_screen");
        channel.setMethodCallHandler(this);
    }

    @Override
    public void onDetachedFromEngine(FlutterPluginBinding binding) {
        channel.setMethodCallHandler(null);
        setRingback(false);
    }

    @Override
    public void onMethodCall(MethodCall call, MethodChannel.Result result) {
        boolean on = Boolean.TRUE.equals(call.argument("on"));
        String id = call.argument("id");
        Connection connection = id == null ? null : CallkitConnection.Companion.find(id);
        switch (call.method) {
            case "ringback" -> setRingback(on);
            case "hold" -> setHeld(connection, on);
            case "speaker" -> setSpeaker(connection, on);
            default -> {
                result.notImplemented();
                return;
            }
        }
        result.success(null);
    }

    private void setRingback(boolean on) {
        if (ringback != null) ringback.release();
        ringback = null;
        if (!on) return;
        ringback = new ToneGenerator(AudioManager.STREAM_VOICE_CALL, VOLUME_PERCENT);
        ringback.startTone(ToneGenerator.TONE_SUP_RINGTONE);
    }

    private static void setHeld(Connection connection, boolean on) {
        if (connection == null) return;
        if (on) connection.setOnHold();
        else connection.setActive();
    }

    /** Telecom owns the route during its calls. The replacements of these methods need Android 14. */
    @SuppressWarnings("deprecation")
    private static void setSpeaker(Connection connection, boolean on) {
        if (connection == null || Build.VERSION.SDK_INT < Build.VERSION_CODES.O) return;
        CallAudioState state = connection.getCallAudioState();
        int headsets = CallAudioState.ROUTE_BLUETOOTH | CallAudioState.ROUTE_WIRED_HEADSET;
        if (state == null || (state.getRoute() & headsets) != 0) return;
        connection.setAudioRoute(on ? CallAudioState.ROUTE_SPEAKER : CallAudioState.ROUTE_WIRED_OR_EARPIECE);
    }
}
