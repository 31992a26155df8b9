import 'dart:math';

import 'json.dart';

// On the web, shifts have only 32 bits and integers only 53 bits, so nothing here computes with wider numbers.

final _random = Random.secure();

/// The form of an invitation's id.
final invitationIdPattern = RegExp(r'^[0-9a-v]{26}$');

/// 128 random bits in hexadecimal.
String randomKey() => [for (var i = 0; i < 8; i++) _random.nextInt(0x10000).toRadixString(16).padLeft(4, '0')].join();

/// A random number of 32 bits that is not 0.
int randomId() => 1 + _random.nextInt(maxUint32);

/// A random number from 0 to [max].
int jitter(int max) => (_random.nextDouble() * max).floor();

/// Counts from a random number of 50 bits, so that no two requests of a device have the same id.
final class RequestIds {
  int _last = randomId() * 0x40000;

  String next() => '${++_last}';
}

/// Returns the `call_uuid` of an invitation (docs/clients/protocol.md), or an empty string for a malformed id.
String callUuidOf(String id) => invitationIdPattern.hasMatch(id)
    ? uuidOf((BigInt.parse(id, radix: 32) >> 2).toRadixString(16).padLeft(32, '0'))
    : '';

/// Returns 32 hexadecimal digits as a UUID of version 4.
String uuidOf(String hex) {
  final variant = (int.parse(hex[16], radix: 16) & 3 | 8).toRadixString(16);
  return '${hex.substring(0, 8)}-${hex.substring(8, 12)}-4${hex.substring(13, 16)}-'
      '$variant${hex.substring(17, 20)}-${hex.substring(20)}';
}
