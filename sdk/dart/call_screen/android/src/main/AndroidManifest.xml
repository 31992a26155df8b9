<manifest xmlns:android="http://schemas.android.com/apk/res/android">
    <!-- ACCESS_LOCAL_NETWORK is left to the app. If an app that targets Android 16 declares it, it loses the access
         that INTERNET implies. -->
    <uses-permission android:name="android.permission.ACCESS_NETWORK_STATE" />
    <uses-permission android:name="android.permission.MODIFY_AUDIO_SETTINGS" />

    <application>
        <service android:name="com.ringfleet.callscreen.DeclineService" android:exported="false" />
    </application>
</manifest>
