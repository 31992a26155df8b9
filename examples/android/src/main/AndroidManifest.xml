<?xml version="1.0" encoding="utf-8"?>
<manifest xmlns:android="http://schemas.android.com/apk/res/android">
  <!-- The manifest of ringfleet-telecom adds its services and the other permissions. -->
  <uses-permission android:name="android.permission.CAMERA" />
  <!-- Android 17 needs it to reach a node or a peer in the same Wi-Fi. Declare it only with the target SDK 37. -->
  <uses-permission android:name="android.permission.ACCESS_LOCAL_NETWORK" />
  <uses-feature android:name="android.hardware.camera" android:required="false" />

  <!-- Cleartext is only for the node on your own machine. A backup would give two phones one device id. -->
  <application
    android:name="com.example.ring.RingApp"
    android:allowBackup="false"
    android:label="Ring"
    android:theme="@android:style/Theme.DeviceDefault.NoActionBar"
    android:usesCleartextTraffic="true">

    <activity
      android:name="com.example.ring.MainActivity"
      android:exported="true">
      <intent-filter>
        <action android:name="android.intent.action.MAIN" />
        <category android:name="android.intent.category.LAUNCHER" />
      </intent-filter>
    </activity>

    <!-- Only this screen shows over the lock screen. It closes with the last call. -->
    <activity
      android:name="com.example.ring.CallActivity"
      android:exported="false"
      android:launchMode="singleTask"
      android:showWhenLocked="true"
      android:turnScreenOn="true" />

    <service
      android:name="com.example.ring.PushService"
      android:exported="false">
      <intent-filter>
        <action android:name="com.google.firebase.MESSAGING_EVENT" />
      </intent-filter>
    </service>
  </application>
</manifest>
