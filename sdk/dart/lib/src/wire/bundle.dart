import 'dart:async';

import 'json.dart';

/// Makes one CallMessage of the texts that a stream sends in one turn of the event loop
/// (docs/clients/protocol-calls.md, "Bundles").
final class Bundler {
  Bundler(this._write);

  static const _maxTexts = 32;
  static const _streamFields = ['invitationId', 'peerLegId', 'peer'];

  final void Function(Frame bundle) _write;
  final _messages = <Frame>[];
  var _bytes = 0;

  /// Queues a CallMessage whose text has [bytes].
  void add(Frame message, {required int bytes, required int maxBytes}) {
    if (!_continuesWith(message) || _bytes + bytes > maxBytes) flush();
    if (_messages.isEmpty) scheduleMicrotask(flush);
    _messages.add(message);
    _bytes += bytes;
  }

  /// Writes the texts that wait. Call it before any other frame is sent, so that the order stays the same.
  void flush() {
    if (_messages.isEmpty) return;
    final [first, ...more] = _messages;
    final bundle = {
      ..._messages.last,
      'seq': first['seq'],
      'text': first['text'],
      if (more.isNotEmpty) 'moreTexts': [for (final message in more) message['text']],
    };
    _messages.clear();
    _bytes = 0;
    _write(bundle);
  }

  bool _continuesWith(Frame next) {
    final last = _messages.lastOrNull;
    if (last == null || _messages.length == _maxTexts) return false;
    final isSameStream = _streamFields.every((name) => next[name] == last[name]);
    return isSameStream && Json(next).integer('seq') == Json(last).integer('seq') + 1;
  }
}
