import 'dart:async';
import 'dart:convert';

import '../call.dart';
import '../calls/limits.dart';
import '../calls/live_call.dart';
import '../calls/roster.dart';
import '../exception.dart';
import '../ice.dart';
import '../lasting.dart';
import '../outcome.dart';
import '../platform/clock.dart';
import '../quality.dart';
import 'hold.dart';
import 'peer_connection.dart';
import 'signal.dart';
import 'stats_poller.dart';

/// Negotiates one connection with one leg of the other side.
///
/// Only the side that has the turn makes an offer, so offers never collide. This is safe because a call delivers its
/// messages in order and exactly once.
final class Negotiation implements PeerObserver {
  Negotiation(this._call, this._link, this._clock, this._onError);

  /// A path that is only disconnected often recovers by itself within this time.
  static const _firstRestart = Duration(seconds: 3);
  static const _nextRestart = Duration(seconds: 10);
  static const _sendAgain = Duration(milliseconds: 250);
  static const _askAgain = Duration(seconds: 1);

  final Call _call;
  final Link _link;
  final Clock _clock;
  final void Function(String user, Object error, StackTrace stack) _onError;
  Future<void> _queue = Future.value();

  /// The signals in the queue, by their senders.
  final _waiting = <String, List<SizedText>>{};

  /// Null until the first task of the queue has opened the connection.
  PeerConnection? _opened;
  Hold? _hold;
  StatsPoller? _stats;
  IceConfiguration? _applied;
  Timer? _restartTimer;
  var _hasTurn = false;
  var _awaitsTurn = false;
  var _owesTurn = false;
  var _needsOffer = false;
  var _awaitsAnswer = false;
  var _hasDescribed = false;

  /// Whether the negotiation is over. After a failure the media continues until the connection is closed.
  var _stopped = false;
  var _closed = false;

  PeerConnection get _connection => _opened!;

  String get user => _link.seat?.member.user ?? _call.peer;

  void _report({required bool connected}) => _call.reportMedia(connected: connected, user: user);

  void start(FutureOr<PeerConnection> Function(PeerObserver observer) open) {
    _report(connected: false);
    _enqueue(() async {
      if (await _call.answered is! Accepted) _stopped = true;
      if (_stopped) return;
      _opened = await open(this);
      if (_closed) return _connection.close();
      if (_opened case final StatsSource source) {
        _stats = StatsPoller(source, _clock, (stats) => _call.reportStats(stats, user: user));
      }
      _hold = Hold(_connection, _clock);
      followHold();
      // The caller asks for the turn, and the callee gives it unasked. Either message starts the negotiation, in case
      // an app's own listener has consumed the other message.
      _owesTurn = _link.seat?.leads ?? _call.direction == CallDirection.incoming;
      _needsOffer = !_owesTurn;
    });
  }

  void followHold() => _hold?.set(paused: _call.held || (_link.seat?.member.held ?? _call.peerHeld));

  void close() {
    _stopped = _closed = true;
    _restartTimer?.cancel();
    _hold?.close();
    _stats?.close();
    _opened?.close().ignore();
    _report(connected: false);
  }

  /// Drops a signal if its sender has more signals waiting than any negotiation needs.
  void receive(TextMessage message) {
    if (_stopped || (_link.seat != null && message.from != user)) return;
    final (signal, text, waiting) = (
      Signal.parse(message.text),
      SizedText(message.text),
      _waiting[message.from] ??= [],
    );
    if (signal == null || !waiting.hasRoomFor(text)) return;
    waiting.add(text);
    _enqueue(() async {
      waiting.remove(text);
      // Any member of a team can send messages while the call rings, but only the member who has accepted gets media.
      if (message.from == user) await _handle(signal);
    });
  }

  Future<void> _handle(Signal signal) async {
    switch (signal.kind) {
      case 'ask':
        _owesTurn = true;
      case 'turn':
        _hasTurn = true;
        _awaitsTurn = false;
      case 'offer':
        await _describe('answer', () => _connection.answer(signal.sdp));
      case 'answer':
        await _connection.applyAnswer(signal.sdp);
        _awaitsAnswer = false;
        followHold();
      case 'candidate':
        try {
          if (signal.candidate case final candidate?) await _connection.addCandidate(candidate);
        } on Object {
          // A candidate may be out of date after an ICE restart, and the other candidates may still work.
        }
    }
  }

  @override
  void onCandidate(IceCandidate candidate) => _enqueue(
    () => _send('candidate', {
      'candidate': {
        'candidate': candidate.candidate,
        'sdpMid': candidate.sdpMid,
        'sdpMLineIndex': candidate.sdpMLineIndex,
      },
    }),
  );

  @override
  void onNegotiationNeeded() {
    // The first offer and its answer have everything that was added before them.
    if (!_hasDescribed) return;
    _needsOffer = true;
    _enqueue(followHold);
  }

  @override
  void onPathState(PathState state) {
    if (_closed) return;
    _report(connected: state == PathState.connected);
    if (state == PathState.connected) {
      _restartTimer?.cancel();
      _restartTimer = null;
    } else if (_restartTimer == null && state != PathState.connecting) {
      _restartAfter(state == PathState.failed ? Duration.zero : _firstRestart);
    }
  }

  /// Restarts continue until there is a path, because a restart that finds no network causes no further event.
  void _restartAfter(Duration delay) => _restartTimer = _clock.timer(delay, () {
    if (_stopped) return;
    _restartAfter(_nextRestart);
    _enqueue(() async {
      if (_restartTimer == null) return;
      await _connection.restartIce();
      _needsOffer = true;
    });
  });

  /// Runs [task] after all earlier tasks, and then takes the steps that have become possible.
  void _enqueue(FutureOr<void> Function() task) => _queue = _queue.then((_) async {
    try {
      if (!_stopped) await task();
      if (!_stopped) await _proceed();
    } on Object catch (error, stack) {
      if (_stopped) return;
      _stopped = true;
      _onError(user, error, stack);
    }
  });

  Future<void> _proceed() async {
    if (_awaitsAnswer) return;
    if (_owesTurn) {
      _owesTurn = _hasTurn = false;
      await _send('turn');
    }
    if (!_needsOffer || _awaitsTurn) return;
    if (_hasTurn) {
      _awaitsAnswer = true;
      return _describe('offer', _connection.offer);
    }
    _awaitsTurn = true;
    await _send('ask');
  }

  Future<void> _describe(String kind, Future<String> Function() create) async {
    await _renewServers();
    if (_stopped) return;
    _needsOffer = false; // WebRTC asks for a negotiation again if an answer does not cover everything.
    _hasDescribed = true;
    final sdp = await create();
    followHold();
    await _send(kind, {'sdp': sdp});
  }

  /// Any description may restart ICE, which needs a TURN credential that is still valid.
  Future<void> _renewServers() async {
    while (!_stopped) {
      try {
        final configuration = await _call.iceConfiguration();
        if (_stopped || configuration.servers.isEmpty || configuration == _applied) return;
        return _connection.setIceConfiguration(_applied = configuration);
      } on RingfleetException {
        await _sleep(_askAgain);
      }
    }
  }

  Future<void> _send(String kind, [Map<String, Object?> fields = const {}]) async {
    while (!_stopped) {
      try {
        final text = jsonEncode({'webrtc': kind, ...fields});
        return (_call is LiveCall ? _call.sendOver([_link], text) : _call.send(text)).ignore();
      } on RingfleetException catch (error) {
        if (error.cause != 'MESSAGE_RATE' && error.cause != 'MESSAGE_BACKLOG') rethrow;
        await _sleep(_sendAgain);
      }
    }
  }

  Future<void> _sleep(Duration time) {
    final over = Completer<void>();
    _clock.timer(time, over.complete);
    return over.future;
  }
}
