name: ringfleet_call_screen
description: Shows ringfleet's calls on the call screen of iOS and Android, also while the app is closed.
version: 0.1.0
publish_to: none

environment:
  sdk: ^3.8.0

dependencies:
  flutter:
    sdk: flutter
  # The version is exact, because this package works around its faults and calls its native classes.
  flutter_callkit_incoming: 3.1.5
  ringfleet:
    path: ..

flutter:
  plugin:
    platforms:
      android:
        package: com.ringfleet.callscreen
        pluginClass: RingfleetCallScreenPlugin
      ios:
        pluginClass: RingfleetCallScreenPlugin
