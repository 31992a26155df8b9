import 'dart:async';
import 'dart:convert';

import '../call.dart';
import '../calls/exchange.dart';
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
import 'microphone_watcher.dart';
import 'peer_connection.dart';
import 'relay_watcher.dart';
import 'signal.dart';
import 'stats_poller.dart';

/// Negotiates one connection with one leg of the other side.
///
/// Only the side that has the turn makes an offer, so offers never collide. This is safe because a call delivers its
/// messages in order and exactly once.
final class Negotiation implements PeerObserver {
  Negotiation(this._call, this._link, this._clock, this._microphone, this._open, this._onError);

  /// A path that is only disconnected often recovers by itself within this time.
  static const _firstRestart = Duration(seconds: 3);
  static const _earlyRestart = Duration(seconds: 5);
  static const _nextRestart = Duration(seconds: 10);
  static const _sendAgain = Duration(milliseconds: 250);
  static const _askAgain = Duration(seconds: 1);

  final Call _call;
  final Link _link;
  final Clock _clock;
  final MicrophoneWatcher _microphone;
  late final _relays = RelayWatcher(_call, _clock, needsPath: () => !_stopped && !_hasPath, onRelay: _restartNow);
  final FutureOr<PeerConnection> Function(String user, PeerObserver observer) _open;
  final void Function(String user, Object error, StackTrace stack) _onError;
  Future<void> _queue = Future.value();

  /// The signals in the queue, by their senders.
  final _waiting = <String, List<({Signal signal, SizedText text, Exchange? exchange})>>{};

  /// Null until the first task of the queue has opened the connection.
  PeerConnection? _opened;
  _Observer? _observer;
  Hold? _hold;
  StatsPoller? _stats;
  IceConfiguration? _applied;
  Timer? _restartTimer;
  var _hasPath = false;
  var _hasTurn = false;
  var _awaitsTurn = false;
  var _owesTurn = false;
  var _needsOffer = false;
  var _awaitsAnswer = false;
  var _hasDescribed = false;

  /// The early work waits for this. [followCall] completes it.
  Completer<void>? _step;

  /// The candidates of an early description that were not sent yet. Null if candidates go through the queue.
  List<IceCandidate>? _kept;

  /// The answer to the early offer, until it is sent.
  String? _keptAnswer;
  var _hasBegunOffer = false;
  var _hasTriedAnswer = false;
  var _isPausedUntilActive = false;

  /// Set from the caller's early offer until the callee's `answer` or `turn`.
  var _hasOfferedEarly = false;

  /// Set from the callee's early answer until it gets the turn. An `ask` in that time has crossed the answer.
  var _hasAnsweredEarly = false;

  /// Whether the negotiation is over. After a failure the media continues until the connection is closed.
  var _stopped = false;
  var _closed = false;

  PeerConnection get _connection => _opened!;

  String get user => _link.seat?.member.user ?? (_call is LiveCall ? _call.record.peer : _call.peer);

  bool get _isHeld => _call.held || (_link.seat?.member.held ?? _call.peerHeld);

  void _report({required bool connected}) {
    _hasPath = connected;
    _call.reportMedia(connected: connected, user: user);
    if (!connected) _microphone.note(_link, null);
  }

  void _reportStats(MediaStats stats, SoundLevels levels) {
    _call.reportStats(stats, user: user);
    _microphone.note(_link, _hasPath && !_isHeld ? levels : null);
  }

  /// Whether a crossing call has made this device the callee after it has begun its early offer.
  bool get isCrossed => _hasBegunOffer && _call.direction == CallDirection.incoming;

  /// The call, if this negotiation belongs to its link of two. Only that link has early offers.
  LiveCall? get _pairCall => _call is LiveCall && _call.pair == _link ? _call : null;

  bool get _awaitsOutcome => !_stopped && _call.outcome == null;

  bool get _canOfferEarly => _pairCall?.canOfferEarly ?? false;

  bool get _canAnswerEarly => _call.state == CallState.accepting && _pairCall?.earlyOffer != null;

  /// The first task of the queue lasts until the call is answered, so no signal is applied before that.
  void start({required bool Function() mayOpenEarly}) {
    _report(connected: false);
    _enqueue(() async {
      await _prepare(mayOpenEarly);
      if (await _call.answered is! Accepted) _stopped = true;
      if (!_stopped) await _activate();
    });
  }

  /// Does the work that need not wait for the answer (docs/clients/protocol-media.md).
  Future<void> _prepare(bool Function() mayOpen) async {
    while (_awaitsOutcome && mayOpen()) {
      if (_canOfferEarly) return _prepareAsCaller();
      if (_canAnswerEarly) return _prepareAsCallee();
      await _nextStep();
    }
  }

  Future<void> _prepareAsCaller() async {
    _hasBegunOffer = true;
    _kept = [];
    try {
      await _openConnection();
      await _renewServers();
      if (!_stopped) await _offerEarly();
    } on Object {
      return _discardConnection(); // The usual order follows, and reports the failure if that occurs again.
    }
    await _sendKeptUntilOutcome(() => _hasAnswerFrom(_pairCall?.confirmedExchange));
  }

  Future<void> _offerEarly() async {
    if (_call.state != CallState.sending && _call.state != CallState.ringing) return;
    final sdp = await _connection.offer();
    _relays.note(sdp, _applied);
    _hasOfferedEarly = _hasDescribed = true;
    if (!_stopped) _pairCall?.offerEarly(sdp);
  }

  Future<void> _prepareAsCallee() async {
    try {
      await _openConnection();
    } on Object {
      // A second attempt could ask the user for the microphone again. The failure matters only if the accept succeeds.
      if (await _call.answered is Accepted) rethrow;
      return;
    }
    await _answerEarlyOffer();
    if (_keptAnswer == null || !_awaitsOutcome) return;
    _isPausedUntilActive = true;
    if (!await _hold!.pause()) return; // With the answer, a modified caller could get media without confirming.
    await _sendKeptAnswer();
    await _sendKeptUntilOutcome(() => true);
  }

  /// Sets the answer to the early offer, if there is one, and keeps that answer and its candidates.
  Future<void> _answerEarlyOffer() async {
    final offer = _pairCall?.earlyOffer;
    if (offer == null || _hasTriedAnswer) return;
    _hasTriedAnswer = true;
    await _renewServers();
    if (_stopped) return;
    _kept = [];
    _hasDescribed = true;
    try {
      final sdp = _keptAnswer = await _connection.answer(offer);
      _relays.note(sdp, _applied);
      _hasAnsweredEarly = true;
    } on Object {
      _discardConnection(); // The caller makes a new offer when it gets the turn.
    }
  }

  Future<void> _sendKeptAnswer() async {
    final sdp = _keptAnswer;
    _keptAnswer = null;
    if (sdp != null) await _send('answer', {'sdp': sdp});
  }

  Future<void> _sendKeptUntilOutcome(bool Function() isAllowed) async {
    while (_awaitsOutcome) {
      if (_kept case final kept? when kept.isNotEmpty && isAllowed()) {
        await _sendCandidate(kept.removeAt(0));
      } else {
        await _nextStep();
      }
    }
  }

  /// Stops keeping candidates, and sends the kept candidates that [sdp] lacks.
  Future<void> _releaseKept([String sdp = '']) async {
    final kept = _kept ?? [];
    _kept = null;
    for (final candidate in kept) {
      // The fields after the candidate's type differ between an event and a description.
      final essence = candidate.candidate.split(' ').take(8).join(' ');
      if (!sdp.contains(essence)) await _sendCandidate(candidate);
    }
  }

  /// Reports whether an answer from the leg of [exchange] is in the queue.
  bool _hasAnswerFrom(Exchange? exchange) =>
      _waiting[user]?.any((entry) => entry.signal.kind == 'answer' && entry.exchange == exchange) ?? false;

  /// Begins the negotiation of the answered call.
  Future<void> _activate() async {
    _isPausedUntilActive = false;
    if (_opened == null) await _openConnection();
    await _answerEarlyOffer();
    if (_opened == null) await _openConnection(); // The early offer was of no use.
    if (_stopped) return;
    if (_opened case final StatsSource source) {
      _stats = StatsPoller(source, _clock, _reportStats);
    }
    followHold();
    if (_hasOfferedEarly) {
      // The network may have changed since the candidates were gathered.
      if (_restartTimer == null) _restartAfter(_earlyRestart);
      _awaitsTurn = true;
      if (!_hasAnswerFrom(_pairCall?.exchangeOf(_link))) await _send('ask');
      return;
    }
    await _sendKeptAnswer();
    await _releaseKept();
    if (_hasAnsweredEarly) return _relays.start();
    // The caller asks for the turn, and the callee gives it unasked. Either message starts the negotiation, in case
    // an app's own listener has consumed the other message.
    _owesTurn = _link.seat?.leads ?? _call.direction == CallDirection.incoming;
    _needsOffer = !_owesTurn;
  }

  Future<void> _openConnection() async {
    if (_stopped) return;
    final observer = _observer = _Observer(this);
    final connection = await _open(user, observer);
    if (_closed) return connection.close();
    _opened = connection;
    _hold = Hold(connection, _clock);
    followHold();
  }

  /// Closes the connection and forgets its state, so that the negotiation can begin with another connection.
  void _discardConnection() {
    _observer?.target = null;
    _restartTimer?.cancel();
    _hold?.close();
    _opened?.close().ignore();
    _restartTimer = null;
    _hold = null;
    _opened = null;
    _applied = null;
    _kept = null;
    _hasDescribed = false;
    _hasOfferedEarly = false;
    _needsOffer = false;
  }

  Future<void> _nextStep() => (_step ??= Completer()).future;

  /// Resumes the early work, whose conditions may have changed.
  void followCall() {
    _step?.complete();
    _step = null;
  }

  void followHold() => _hold?.set(paused: _isHeld || _isPausedUntilActive);

  void close() {
    _stopped = _closed = true;
    _stats?.close();
    _relays.stop();
    _discardConnection();
    followCall();
    _report(connected: false);
  }

  /// Drops a signal if its sender has more signals waiting than any negotiation needs.
  void receive(Received received) {
    final (:message, :exchange) = received;
    if (_stopped || (_link.seat != null && message.from != user)) return;
    final signal = Signal.parse(message.text);
    if (signal == null) return;
    final entry = (signal: signal, text: SizedText(message.text), exchange: exchange);
    final waiting = _waiting[message.from] ??= [];
    if (!waiting.map((other) => other.text).hasRoomFor(entry.text)) return;
    waiting.add(entry);
    _enqueue(() async {
      waiting.remove(entry);
      // Any device of a callee or a team can send messages while the call rings, but only the confirmed one gets media.
      final isFromPeer = _call is LiveCall ? exchange == _call.exchangeOf(_link) : message.from == user;
      if (isFromPeer) await _handle(signal);
    });
    followCall();
  }

  Future<void> _handle(Signal signal) async {
    switch (signal.kind) {
      case 'ask':
        if (!_hasAnsweredEarly) _owesTurn = true;
      case 'turn':
        _hasTurn = true;
        _awaitsTurn = false;
        _needsOffer |= _hasOfferedEarly; // The callee has not used the early offer.
        _hasOfferedEarly = _hasAnsweredEarly = false;
      case 'offer':
        await _describe('answer', () => _connection.answer(signal.sdp));
        _relays.start();
      case 'answer':
        await _releaseKept();
        await _connection.applyAnswer(signal.sdp);
        _relays.start();
        _awaitsAnswer = false;
        followHold();
        if (_hasOfferedEarly) {
          _hasTurn = true;
          _awaitsTurn = _hasOfferedEarly = false;
        }
      case 'candidate':
        try {
          if (signal.candidate case final candidate?) await _connection.addCandidate(candidate);
        } on Object {
          // A candidate may be out of date after an ICE restart, and the other candidates may still work.
        }
    }
  }

  @override
  void onCandidate(IceCandidate candidate) {
    final kept = _kept;
    if (kept == null) return _enqueue(() => _sendCandidate(candidate));
    kept.add(candidate);
    followCall();
  }

  Future<void> _sendCandidate(IceCandidate candidate) => _send('candidate', {
    'candidate': {
      'candidate': candidate.candidate,
      'sdpMid': candidate.sdpMid,
      'sdpMLineIndex': candidate.sdpMLineIndex,
    },
  });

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

  void _restartNow() {
    _restartTimer?.cancel();
    _restartAfter(Duration.zero);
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
    _relays.note(sdp, _applied);
    followHold();
    await _send(kind, {'sdp': sdp});
    await _releaseKept(sdp);
  }

  /// Any description may restart ICE, which needs a TURN credential that is still valid.
  Future<void> _renewServers() async {
    while (!_stopped) {
      try {
        final configuration = await _call.iceConfiguration();
        final mustUseRelay = _call is LiveCall && _call.mustUseRelay;
        if (!_stopped && mustUseRelay && _applied?.relayOnly != true) {
          await _connection.setIceConfiguration(_applied = const IceConfiguration(relayOnly: true));
        }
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

/// Passes on the events of one connection until that connection is discarded.
final class _Observer implements PeerObserver {
  _Observer(this.target);

  PeerObserver? target;

  @override
  void onCandidate(IceCandidate candidate) => target?.onCandidate(candidate);

  @override
  void onNegotiationNeeded() => target?.onNegotiationNeeded();

  @override
  void onPathState(PathState state) => target?.onPathState(state);
}
