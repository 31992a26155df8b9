import 'dart:async';
import 'dart:math';

import '../call.dart';
import '../events.dart';
import 'limits.dart';

/// The messages that the app has sent over one link. A message has the same sequence number in all its exchanges.
/// The numbers start at 1.
final class Outbox {
  Outbox({required bool isCaller}) : keepThrough = isCaller ? null : 0;

  final _messages = <SizedText>[];

  /// The pending results of `send`, by the sequence numbers of their messages.
  final _receipts = <int, Completer<bool>>{};

  /// How many messages were removed from the front.
  var _dropped = 0;

  /// No message is removed until a number higher than this one is acknowledged, because until then a new leg may need
  /// all messages. It is null while a caller's invitation rings.
  int? keepThrough;

  int get lastSeq => _dropped + _messages.length;

  /// Returns the messages that the leg of [exchange] has not acknowledged. If [exchange] is null, it returns all
  /// messages that are kept.
  Iterable<SizedText> backlog(Exchange? exchange) => _messages.skip(max((exchange?._acked ?? 0) - _dropped, 0));

  Future<bool> add(SizedText message) {
    _messages.add(message);
    return (_receipts[lastSeq] = Completer()).future;
  }

  /// Completes the pending results with false.
  void giveUp() => _settle(lastSeq, delivered: false);

  void clear() => _dropThrough(lastSeq);

  void _acknowledged(int seq) {
    _settle(seq, delivered: true);
    if (keepThrough case final kept? when seq > kept) _dropThrough(seq);
  }

  void _settle(int through, {required bool delivered}) {
    while (_receipts.isNotEmpty && _receipts.keys.first <= through) {
      _receipts.remove(_receipts.keys.first)?.complete(delivered);
    }
  }

  void _dropThrough(int seq) {
    if (seq <= _dropped) return;
    _messages.removeRange(0, seq - _dropped);
    _dropped = seq;
  }
}

/// The messages to and from one leg of the other side (docs/clients/protocol-calls.md, "Messages in a call").
final class Exchange {
  Exchange(this.legId);

  static const _firstWaitMs = 1000;
  static const _maxWaitMs = 8000;
  static const _maxUnacked = 32;
  static const _maxUnackedBytes = 65536;
  static const _ackDelayMs = 200;

  final int legId;

  /// The sequence number of the last message that was accepted for the app.
  int received = 0;

  /// When the unacknowledged messages are repeated.
  int? repeatAt;

  /// When [received] is acknowledged, unless a text carries the acknowledgement earlier. Null if none waits.
  int? ackAt;
  var _connected = false;
  var _acked = 0;

  /// The sequence number of the last message that was sent. It goes back to [_acked] for a repetition.
  var _sent = 0;
  var _wait = _firstWaitMs;

  bool get connected => _connected;

  /// Notes whether a view lists the other leg as connected. The messages that it has not acknowledged will be sent
  /// again if they may have been lost on an earlier path.
  void followView({required bool connected, bool samePaths = false}) {
    final isUnbroken = samePaths && _connected && connected;
    _connected = connected;
    if (!isUnbroken) _rewind(_firstWaitMs);
  }

  void delayAck(int now) => ackAt ??= now + _ackDelayMs;

  void _rewind(int wait) {
    _sent = _acked;
    repeatAt = null;
    _wait = wait;
  }

  /// Returns the message that may be sent now, if any. [markSent] follows when it is sent.
  SizedText? next(Outbox outbox, int now) {
    if (repeatAt case final time? when time <= now) _rewind(min(2 * _wait, _maxWaitMs));
    final unacked = _sent - _acked;
    if (!connected || _acked < outbox._dropped || _sent >= outbox.lastSeq || unacked >= _maxUnacked) return null;
    final window = outbox.backlog(this).take(unacked + 1);
    return window.skip(1).bytes <= _maxUnackedBytes ? window.last : null;
  }

  /// Reports whether the receiver may delay its acknowledgement of the message that [next] has returned.
  ///
  /// An app may wait for each message, so the first one is acknowledged at once. So is each message in the second half
  /// of the window, because the following message may not fit.
  bool ackMayWait(Outbox outbox) {
    final position = _sent - _acked + 1;
    if (position == 1 || position >= _maxUnacked ~/ 2) return false;
    return outbox.backlog(this).take(position).skip(1).bytes < _maxUnackedBytes ~/ 2;
  }

  /// Returns the number of the message.
  int markSent(int now) {
    repeatAt ??= now + _wait;
    return ++_sent;
  }

  void acknowledge(Outbox outbox, int ack, int now) {
    if (ack <= _acked || ack > outbox.lastSeq) return;
    _acked = ack;
    _sent = max(_sent, ack);
    _wait = _firstWaitMs;
    repeatAt = _sent > ack ? now + _firstWaitMs : null;
    outbox._acknowledged(ack);
  }
}

/// A text, and the exchange in which it has arrived. That is null if the app implements [Call] itself.
typedef Received = ({TextMessage message, Exchange? exchange});

/// The received messages that wait for a listener. While the inbox is full, further messages are not acknowledged.
final class Inbox {
  final _waiting = <({SizedText message, String from, Exchange exchange})>[];
  late final _events = Events<Received>(onListen: _deliver);
  var _closing = false;

  late final Stream<TextMessage> stream = received.map((entry) => entry.message);

  /// The same messages as [stream], with the legs that have sent them.
  Stream<Received> get received => _events.stream;

  /// Takes a message if it is the next one of its exchange, and if there is room. Returns whether it has.
  bool offer(Exchange exchange, int seq, String text, String from) {
    final message = SizedText(text);
    if (seq != exchange.received + 1 || !_waiting.map((entry) => entry.message).hasRoomFor(message)) return false;
    exchange.received = seq;
    _waiting.add((message: message, from: from, exchange: exchange));
    _deliver();
    return true;
  }

  /// Drops the messages of the devices that have not answered the call.
  void retain(Exchange? exchange) => _waiting.retainWhere((entry) => entry.exchange == exchange);

  /// Ends the stream after the messages that wait.
  void close() {
    _closing = true;
    _deliver();
  }

  void _deliver() => scheduleMicrotask(() {
    while (_waiting.isNotEmpty && _events.hasActiveListener) {
      final entry = _waiting.removeAt(0);
      _events.addNow((message: (text: entry.message.text, from: entry.from), exchange: entry.exchange));
    }
    if (_closing && _waiting.isEmpty) _events.close();
  });
}
