name: ringfleet
description: Call signalling for Dart and Flutter. Rings users, and gives both sides the same outcome.
version: 0.1.0
publish_to: none

environment:
  sdk: ^3.8.0
