name: ringfleet_webrtc
description: Audio and video for ringfleet's calls, with flutter_webrtc.
version: 0.1.0
publish_to: none

environment:
  sdk: ^3.8.0

dependencies:
  flutter:
    sdk: flutter
  flutter_webrtc: ^1.6.0
  ringfleet:
    path: ..
