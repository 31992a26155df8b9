import 'dart:math';

import '../exception.dart';
import '../session/session.dart';
import '../wire/checks.dart';

/// A text with its size as nodes count it: UTF-8 bytes, with 6 bytes for each control character that JSON must escape
/// with a number.
final class SizedText {
  SizedText(this.text) : bytes = text.runes.fold(0, (sum, rune) => sum + _size(rune));

  final String text;
  final int bytes;

  static int _size(int rune) => rune < 0x20 && rune != 0x09 && rune != 0x0a && rune != 0x0d ? 6 : utf8Length(rune);
}

extension Backlog on Iterable<SizedText> {
  int get bytes => fold(0, (sum, text) => sum + text.bytes);

  bool hasRoomFor(SizedText text) => length < 512 && bytes + text.bytes <= 262144;
}

/// The limits of the messages that a client sends, in calls and without one (docs/clients/protocol-calls.md, "Limits").
final class MessageLimits {
  MessageLimits(this._session);

  final Session _session;
  final _admitted = _Bucket(framesPerSecond: 50, burst: 1000);
  final _transmitted = _Bucket(framesPerSecond: 80, burst: 2000);

  /// Throws unless nodes accept [text].
  SizedText check(String text) {
    final maxBytes = _session.limits.maxMessageBytes;
    checkText('a message', text, maxBytes, cause: 'MESSAGE_TEXT');
    final sized = SizedText(text);
    if (sized.bytes <= maxBytes) return sized;
    throw invalid('a message has more than $maxBytes bytes; a control character counts as 6', cause: 'MESSAGE_TEXT');
  }

  /// Counts a message of the app, or throws. [waiting] has the earlier messages for the same receiver.
  void admit(SizedText text, Iterable<SizedText> waiting, {int copies = 1}) {
    if (!waiting.hasRoomFor(text)) {
      throw const RingfleetException(
        ErrorCode.limitExceeded,
        '512 messages or 256 KB wait for the other side: wait for earlier messages before you send more',
        cause: 'MESSAGE_BACKLOG',
      );
    }
    final wait = _admitted.take(text, _session.scheduler.now, copies);
    if (wait == 0) return;
    throw RingfleetException(
      ErrorCode.limitExceeded,
      'this client sends more than 50 messages or 100 KB a second: send again after retryAfter',
      cause: 'MESSAGE_RATE',
      retryAfter: Duration(milliseconds: wait),
    );
  }

  /// Counts one transmission and returns 0, or returns the milliseconds to wait.
  ///
  /// A message goes to each device that rings and may be repeated, so [admit] alone does not keep the client below the
  /// node's frame rate.
  int pace(SizedText text) => _transmitted.take(text, _session.scheduler.now);
}

final class _Bucket {
  _Bucket({required int framesPerSecond, required this.burst}) : _frameMs = 1000 / framesPerSecond;

  final double _frameMs;
  final int burst;
  double _fullAt = 0;

  int take(SizedText text, int now, [int copies = 1]) {
    final next = max(_fullAt, now.toDouble()) + (1 + text.bytes ~/ 2048) * copies * _frameMs;
    final wait = (next - now - burst * _frameMs).ceil();
    if (wait > 0) return wait;
    _fullAt = next;
    return 0;
  }
}
