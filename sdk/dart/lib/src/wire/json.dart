import 'dart:convert';

import '../exception.dart';
import '../outcome.dart';

/// A frame to send, or a part of one. Fields with zero values are left out when it is encoded.
typedef Frame = Map<String, Object?>;

/// The largest integer that is exact on the web.
const _maxInteger = 0x1fffffffffffff;

/// The largest value of a field of 32 bits.
const maxUint32 = 0xffffffff;

/// A received object in protobuf's JSON mapping. A field that is absent or has another type reads as zero.
extension type const Json(Map<String, Object?> _fields) implements Object {
  /// Returns an empty object if [text] is no JSON object.
  factory Json.parse(String text) {
    try {
      if (jsonDecode(text) case final Map<String, Object?> fields) return Json(fields);
    } on FormatException {
      // The sender is not a node. The request that waits for it times out.
    }
    return const Json({});
  }

  bool has(String name) => _fields[name] != null;

  bool flag(String name) => _fields[name] == true;

  String string(String name) => switch (_fields[name]) {
    final String text => text,
    _ => '',
  };

  String? optionalString(String name) => string(name).isEmpty ? null : string(name);

  /// Reads a field of 32 bits.
  int integer(String name) => _number(name, maxUint32);

  /// Reads a field of 32 bits in which 0 means "unknown".
  int? optionalInteger(String name) => integer(name) == 0 ? null : integer(name);

  /// Reads a field of 64 bits as text, because numbers on the web have only 53 bits.
  String digits(String name) => _fields[name] is num ? '${_number(name, _maxInteger)}' : string(name);

  DateTime time(String name) => DateTime.fromMillisecondsSinceEpoch(_number(name, 8640000000000000));

  Duration? duration(String name) => integer(name) == 0 ? null : Duration(milliseconds: integer(name));

  /// Reads the name of an enumeration's value, without the prefix of the enumeration.
  String? enumeration(String name) => switch (_fields[name]) {
    final String text when text.isNotEmpty => text.replaceFirst(_prefix, ''),
    final num number when number != 0 => '$number',
    _ => null,
  };

  Reason? get reason => switch (enumeration('reason')) {
    null || 'UNSPECIFIED' => null,
    final name => Reason(name),
  };

  /// The error of an answer; null if the request has succeeded.
  RingfleetException? get error => switch (enumeration('error')) {
    null || 'OK' => null,
    final name => RingfleetException(
      ErrorCode(name),
      optionalString('message') ?? 'the node has rejected the request',
      cause: optionalString('cause'),
      retryAfter: duration('retryAfterMs'),
    ),
  };

  Json? object(String name) => switch (_fields[name]) {
    final Map<String, Object?> fields => Json(fields),
    _ => null,
  };

  Iterable<Json> objects(String name) => _list(name).whereType<Map<String, Object?>>().map(Json.new);

  Iterable<String> strings(String name) => _list(name).whereType<String>();

  List<Object?> _list(String name) => switch (_fields[name]) {
    final List<Object?> list => list,
    _ => const [],
  };

  int _number(String name, int max) {
    final value = _fields[name];
    final number = value is String ? num.tryParse(value) : value;
    return number is num && number.isFinite ? number.clamp(0, max).toInt() : 0;
  }

  static final _prefix = RegExp('^.*?(STATE|ERROR|REASON)_');
}

String encodeFrame(Frame frame) => jsonEncode(_withoutZeros(frame));

/// The size of a frame on the wire.
int frameBytes(Frame frame) => utf8.encode(encodeFrame(frame)).length;

Object? _withoutZeros(Object? value) => switch (value) {
  Frame() => {
    for (final MapEntry(:key, :value) in value.entries)
      if (value case != null && != '' && != 0 && != false) key: _withoutZeros(value),
  },
  List<Object?>() => [...value.map(_withoutZeros)],
  _ => value,
};
