import 'dart:async';

import '../call.dart';
import '../events.dart';
import '../exception.dart';
import '../session/part.dart';
import '../session/session.dart';
import '../wire/checks.dart';
import '../wire/ids.dart';
import '../wire/json.dart';
import '../wire/welcome.dart';
import 'limits.dart';

const _firstWaitMs = 1000;

/// Messages between users without a call (docs/clients/protocol-calls.md, "Messages without a call").
final class PeerMessages extends SessionPart {
  PeerMessages(this._session, this._limits);

  /// A message fails after this time without any receipt from its user.
  static const _timeoutMs = 10000;

  /// The number of senders for which the last sequence number is remembered.
  static const _maxSenders = 4096;

  final Session _session;
  final MessageLimits _limits;
  final received = Events<TextMessage>();
  final int _stream = randomId();

  /// The messages for each user. Only the first message of a queue is in flight, and no queue is empty.
  final _queues = <String, List<_Message>>{};

  /// The sequence number of the last message that was handed to the app, by sender and stream. The most recent sender
  /// is at the end.
  final _lastReceived = <(String, int), int>{};
  var _lastSeq = 0;

  Future<bool> send(String user, String text) async {
    checkUser('user', user);
    if (user == _session.user) throw invalid('a user cannot send a message to itself');
    final sized = _limits.check(text);
    if (!_session.isOpen) throw const RingfleetException(ErrorCode.notLoggedIn, 'call login() first');
    _limits.admit(sized, _queues[user]?.map((message) => message.text) ?? const []);
    final now = _session.scheduler.now;
    final message = _Message(sized, ++_lastSeq, next: now, until: now + _timeoutMs);
    (_queues[user] ??= []).add(message);
    _session
      ..wake()
      ..changed();
    _advance(user);
    return message.delivered.future;
  }

  /// Does what is due for the messages to one user.
  void _advance(String user) {
    final Session(:scheduler, :welcome) = _session;
    final queue = _queues[user] ?? [];
    while (queue.isNotEmpty) {
      final error = _failure(queue.first);
      if (error == null) break;
      queue.removeAt(0).delivered.completeError(error);
    }
    final first = queue.firstOrNull;
    if (first == null) _queues.remove(user);
    if (first == null || welcome == null || !scheduler.isDue(first.next)) return;
    final pause = _limits.pace(first.text);
    first.next = scheduler.wakeIn(pause > 0 ? pause : first.wait);
    if (pause > 0) return;
    first.wait *= 2;
    _session.send({
      'peerMessage': {'peer': user, 'stream': _stream, 'seq': first.seq, 'text': first.text.text},
    });
  }

  RingfleetException? _failure(_Message message) {
    if (!_session.scheduler.isDue(message.until)) return null;
    return message.error ?? const RingfleetException(ErrorCode.timeout, 'no device has confirmed the message in time');
  }

  @override
  void receive(Json frame) {
    if (frame.object('peerMessage') case final message?) return _receiveMessage(message);
    final answer = frame.object('peerReceipt') ?? frame.object('messageError');
    if (answer == null || answer.integer('stream') != _stream) return;
    final entry = _queues.entries.where((entry) => entry.value.first.seq == answer.integer('seq')).firstOrNull;
    if (entry == null) return;
    final MapEntry(key: user, value: queue) = entry;
    if (answer.error case final error?) {
      queue.first.error = error;
      if (error.code == ErrorCode.limitExceeded || error.code == ErrorCode.unavailable) return;
      queue.removeAt(0).delivered.completeError(error);
    } else if (answer.string('peer') == user) {
      queue.removeAt(0).delivered.complete(!answer.flag('offline'));
      for (final message in queue) {
        message.until = _session.scheduler.now + _timeoutMs;
      }
    }
    _advance(user);
  }

  /// Without a listener a message gets no receipt, so its sender repeats it.
  void _receiveMessage(Json message) {
    if (!received.hasActiveListener) return;
    final sender = (message.string('peer'), message.integer('stream'));
    final seq = message.integer('seq');
    if (seq > (_lastReceived[sender] ?? 0)) {
      _lastReceived
        ..remove(sender)
        ..[sender] = seq;
      if (_lastReceived.length > _maxSenders) _lastReceived.remove(_lastReceived.keys.first);
      received.add((text: message.string('text'), from: sender.$1));
    }
    _session.send({
      'peerReceipt': {'peer': sender.$1, 'stream': sender.$2, 'seq': seq},
    });
  }

  @override
  bool get isActive => _queues.isNotEmpty;

  @override
  void welcomed(Welcome welcome, {required bool first}) {
    for (final queue in _queues.values) {
      queue.first
        ..next = _session.scheduler.now
        ..wait = _firstWaitMs;
    }
  }

  @override
  void tick() => [..._queues.keys].forEach(_advance);

  @override
  void ended(RingfleetException error, {required bool loggedOut}) {
    for (final message in _queues.values.expand((queue) => queue)) {
      message.delivered.completeError(error);
    }
    _queues.clear();
  }
}

final class _Message {
  _Message(this.text, this.seq, {required this.next, required this.until});

  final SizedText text;
  final int seq;
  final delivered = Completer<bool>();
  int next;
  int until;

  /// The interval after the next transmission.
  int wait = _firstWaitMs;

  /// The node's last answer, if that was "try again".
  RingfleetException? error;
}
