package com.ringfleet.callscreen;

import android.app.Activity;
import android.content.Context;
import android.content.pm.PackageManager;
import android.media.AudioManager;
import android.media.ToneGenerator;
import android.os.Build;
import android.telecom.CallAudioState;
import android.telecom.Connection;
import android.view.WindowManager;
import com.hiennv.flutter_callkit_incoming.CallkitConnection;
import com.hiennv.flutter_callkit_incoming.CallkitIncomingActivity;
import io.flutter.embedding.engine.plugins.FlutterPlugin;
import io.flutter.embedding.engine.plugins.activity.ActivityAware;
import io.flutter.embedding.engine.plugins.activity.ActivityPluginBinding;
import io.flutter.plugin.common.MethodCall;
import io.flutter.plugin.common.MethodChannel;

/** Gives the package's Dart code the functions that flutter_callkit_incoming lacks. */
public final class RingfleetCallScreenPlugin implements FlutterPlugin, ActivityAware, MethodChannel.MethodCallHandler {
    private static final int VOLUME_PERCENT = 80;

    // These two have no constants before the SDK of Android 17.
    private static final int ANDROID_17 = 37;
    private static final String LOCAL_NETWORK = "android.permission.ACCESS_LOCAL_NETWORK";
    private static final int LOCAL_NETWORK_REQUEST = 0x7266;

    private MethodChannel channel;
    private Context context;
    private ToneGenerator ringback;
    private boolean keepsDisplayOn;

    /** Null while the engine has no window. */
    private Activity activity;

    /** Not null while Android asks the user for the local network. */
    private MethodChannel.Result permissionResult;

    @Override
    public void onAttachedToEngine(FlutterPluginBinding binding) {
        context = binding.getApplicationContext();
        channel = new MethodChannel(binding.getBinaryMessenger(), "ringfleet_call_screen");
        channel.setMethodCallHandler(this);
    }

    @Override
    public void onDetachedFromEngine(FlutterPluginBinding binding) {
        channel.setMethodCallHandler(null);
        setRingback(false);
    }

    @Override
    public void onAttachedToActivity(ActivityPluginBinding binding) {
        activity = binding.getActivity();
        if (keepsDisplayOn) keepDisplayOn(true);
        binding.addRequestPermissionsResultListener((request, permissions, results) -> {
            if (request != LOCAL_NETWORK_REQUEST) return false;
            finishPermissionRequest();
            return true;
        });
    }

    @Override
    public void onReattachedToActivityForConfigChanges(ActivityPluginBinding binding) {
        onAttachedToActivity(binding);
    }

    @Override
    public void onDetachedFromActivityForConfigChanges() {
        activity = null;
    }

    @Override
    public void onDetachedFromActivity() {
        activity = null;
        finishPermissionRequest();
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
            case "keepDisplayOn" -> keepDisplayOn(on);
            case "closeFullScreen" -> closeFullScreen();
            case "declining" -> DeclineService.setDeclining(context, on);
            case "requestLocalNetwork" -> {
                requestLocalNetwork(result);
                return;
            }
            default -> {
                result.notImplemented();
                return;
            }
        }
        result.success(null);
    }

    private void keepDisplayOn(boolean on) {
        keepsDisplayOn = on;
        if (activity == null) return;
        int flag = WindowManager.LayoutParams.FLAG_KEEP_SCREEN_ON;
        activity.getWindow().setFlags(on ? flag : 0, flag);
    }

    /**
     * The plugin's own broadcast names the activity as its component. Android never delivers such a broadcast to a
     * receiver that was registered at run time, and the activity has only that kind of receiver.
     */
    private void closeFullScreen() {
        context.sendBroadcast(CallkitIncomingActivity.Companion.getIntentEnded(context, false).setComponent(null));
    }

    /** The result waits for the user, because Android cancels a second request while it shows the first. */
    private void requestLocalNetwork(MethodChannel.Result result) {
        boolean isMissing = Build.VERSION.SDK_INT >= ANDROID_17
                && context.getApplicationInfo().targetSdkVersion >= ANDROID_17
                && context.checkSelfPermission(LOCAL_NETWORK) != PackageManager.PERMISSION_GRANTED;
        if (!isMissing || activity == null || permissionResult != null) {
            result.success(null);
            return;
        }
        permissionResult = result;
        activity.requestPermissions(new String[] {LOCAL_NETWORK}, LOCAL_NETWORK_REQUEST);
    }

    private void finishPermissionRequest() {
        if (permissionResult != null) permissionResult.success(null);
        permissionResult = null;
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
