name: ringfleet_example
description: Calls on the system's call screen, with ringfleet and flutter_callkit_incoming.
publish_to: none

environment:
  sdk: ^3.8.0

dependencies:
  firebase_core: any
  firebase_messaging: any
  flutter:
    sdk: flutter
  flutter_callkit_incoming: ^3.1.5
  ringfleet:
    path: ../../sdk/dart

flutter:
  uses-material-design: true
