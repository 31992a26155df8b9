<?xml version="1.0" encoding="utf-8"?>
<manifest xmlns:android="http://schemas.android.com/apk/res/android" package="com.ringfleet.telecom">
  <uses-sdk android:minSdkVersion="31" />

  <!-- ACCESS_LOCAL_NETWORK is left to the app. If an app that targets Android 16 declares it, it loses the access that
       INTERNET implies. -->
  <uses-permission android:name="android.permission.INTERNET" />
  <uses-permission android:name="android.permission.ACCESS_NETWORK_STATE" />
  <uses-permission android:name="android.permission.MANAGE_OWN_CALLS" />
  <uses-permission android:name="android.permission.RECORD_AUDIO" />
  <uses-permission android:name="android.permission.MODIFY_AUDIO_SETTINGS" />
  <uses-permission android:name="android.permission.FOREGROUND_SERVICE" />
  <uses-permission android:name="android.permission.FOREGROUND_SERVICE_PHONE_CALL" />
  <uses-permission android:name="android.permission.FOREGROUND_SERVICE_MICROPHONE" />
  <uses-permission android:name="android.permission.FOREGROUND_SERVICE_CAMERA" />
  <uses-permission android:name="android.permission.POST_NOTIFICATIONS" />
  <uses-permission android:name="android.permission.USE_FULL_SCREEN_INTENT" />

  <application>
    <activity
      android:name="com.ringfleet.telecom.AnswerActivity"
      android:excludeFromRecents="true"
      android:exported="false"
      android:showWhenLocked="true"
      android:taskAffinity=""
      android:theme="@android:style/Theme.Translucent.NoTitleBar" />

    <receiver
      android:name="com.ringfleet.telecom.EndReceiver"
      android:exported="false" />

    <service
      android:name="com.ringfleet.telecom.CallService"
      android:exported="false"
      android:foregroundServiceType="phoneCall|microphone|camera" />

    <service
      android:name="com.ringfleet.telecom.TelecomService"
      android:exported="true"
      android:permission="android.permission.BIND_TELECOM_CONNECTION_SERVICE">
      <intent-filter>
        <action android:name="android.telecom.ConnectionService" />
      </intent-filter>
    </service>
  </application>
</manifest>
