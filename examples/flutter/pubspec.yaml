name: ringfleet_example
description: A phone with audio, video and the system's call screen.
publish_to: none

environment:
  sdk: ^3.8.0

dependencies:
  firebase_core: any
  firebase_messaging: any
  flutter:
    sdk: flutter
  ringfleet_call_screen:
    path: ../../sdk/dart/call_screen
  ringfleet_webrtc:
    path: ../../sdk/dart/webrtc

flutter:
  uses-material-design: true
