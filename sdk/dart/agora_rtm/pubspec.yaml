name: agora_rtm
description: The login, call invitations and peer messages of agora_rtm 1.x on ringfleet. It is not a product of Agora.
version: 1.5.9
publish_to: none

environment:
  sdk: ^3.8.0

dependencies:
  ringfleet:
    path: ..
