import 'dart:async';

import '../call.dart';
import '../calls/phone.dart';
import '../client.dart';
import '../exception.dart';
import '../invitations/record.dart';
import '../lasting.dart';
import '../outcome.dart';
import '../platform/clock.dart';
import '../platform/network.dart';
import '../push.dart';
import '../session/session.dart';
import '../wire/ids.dart';
import 'background_calls.dart';
import 'end_reason.dart';
import 'system_calls.dart';

/// Keeps the calls of a [Client] and the system's call screen in step, in the app's main isolate.
///
/// The app makes, accepts and ends calls with the client as usual, and finds them in [Client.calls]. The coordinator
/// reports each call to the system, and applies what the user does there, also before there is a connection.
final class CallCoordinator {
  CallCoordinator(this._client, this._system, {Network? network, Clock? clock})
    : _background = BackgroundCalls(_system, network: network, clock: clock);

  /// How many ended calls are remembered, so that their late actions and pushes have no effect.
  static const _maxFinished = 128;

  final Client _client;
  final SystemCalls _system;
  final BackgroundCalls _background;
  final _subscriptions = <StreamSubscription<void>>[];
  final _entries = <String, _Entry>{};
  final _entryOf = Expando<_Entry>();
  final _pushOf = Expando<Map<String, String>>();
  final _finished = <String>{};

  /// The finished calls that were reported as missed.
  final _missed = <String>{};

  /// The finished calls that the user has declined on the screen before the client knew them.
  final _declined = <String>{};

  /// The last report that is in progress for each UUID.
  final _reports = <String, Future<void>>{};

  /// Takes over the calls that are already on the screen, and follows all calls from then on.
  ///
  /// Call it once, as early as possible. It does not need a login.
  Future<void> start() {
    _subscriptions.addAll([
      _system.actions.listen(_apply),
      _client.incomingCalls.listen(_follow),
      _client.changes.listen((_) => _followOutgoing()),
    ]);
    _followOutgoing();
    return _takeOver();
  }

  /// Call it in place of [Client.resume]. It also applies the answers whose actions the system has lost.
  Future<void> resume() {
    _client.resume();
    return _takeOver();
  }

  /// Handles a push that arrives in the main isolate. It ignores foreign data.
  Future<void> handlePush(Map<Object?, Object?> data) async {
    final push = Push.parse(data);
    if (push.kind == PushKind.ring) {
      if (_expect(data) case final call?) _pushOf[call] = push.data;
    } else if (!_entries.containsKey(push.callUuid) && (_mayBeMissed(push) || !_finished.contains(push.callUuid))) {
      await _background.handlePush(data);
    }
  }

  /// Whether a close says that a call which seemed answered was missed, for example because voicemail has taken it.
  bool _mayBeMissed(Push push) => push.missed && !_missed.contains(push.callUuid);

  /// Sets `audioReady` of all calls. A call screen for iOS sets it to whether CallKit has activated the audio session.
  void setAudioReady({required bool ready}) {
    final phone = sessionOf[_client]?.parts.whereType<Phone>().single;
    if (phone == null) return;
    phone.isAudioReady = ready;
    for (final call in [...phone.calls]) {
      call.update();
    }
  }

  /// Returns the UUID that [call] has on the screen. For an outgoing call it differs from [Call.callUuid].
  String? screenUuid(Call call) => _entryOf[call]?.uuid;

  /// Stops following new calls. The calls that are on the screen are still reported until they end.
  Future<void> close() => Future.wait(_subscriptions.map((subscription) => subscription.cancel()));

  Future<void> _takeOver() async {
    for (final call in await _system.shownCalls()) {
      _apply((kind: call.answered ? SystemActionKind.answer : SystemActionKind.shown, call: call));
    }
  }

  void _apply(SystemAction action) {
    final (:kind, call: shown) = action;
    if (kind == SystemActionKind.end) return _endedOnScreen(action);
    final entry = _entries[shown.uuid] ?? _adopt(shown);
    entry?.onScreen = true;
    if (kind == SystemActionKind.answer) entry?.call.accept().ignore();
  }

  void _endedOnScreen(SystemAction action) {
    final uuid = action.call.uuid;
    if (_entries[uuid] case final entry?) {
      entry.onScreen = false;
      _finish(entry);
      entry.call.hangUp().ignore();
    } else if (!_finished.contains(uuid)) {
      _remember(uuid);
      _declined.add(uuid);
      unawaited(_background.handleAction(action));
    }
  }

  /// Finds the call that belongs to a call screen which native code, another isolate or an earlier run of the app has
  /// shown.
  _Entry? _adopt(SystemCall shown) {
    final call = _finished.contains(shown.uuid) ? null : _expect(shown.push);
    if (call != null && _entryOf[call] == null) return _add(call, shown.uuid, onScreen: true);
    // iOS demands a screen for each VoIP push, also if the push is broken, a test or a repetition.
    _remember(shown.uuid);
    _enqueue(shown.uuid, () async {
      if (await _shown(shown.uuid) != null) await _system.reportEnded(shown.uuid, SystemEndReason.failed);
    });
    return null;
  }

  Call? _expect(Map<Object?, Object?> push) {
    try {
      return _client.expect(push);
    } on RingfleetException {
      return null;
    }
  }

  void _followOutgoing() => _client.calls.where(_startsHere).forEach(_follow);

  /// Whether the user has started the call on this device, so that it does not ring.
  static bool _startsHere(Call call) => call.direction == CallDirection.outgoing || call.isJoined;

  /// Puts a call of the client on the screen.
  void _follow(Call call) {
    if (_entryOf[call] != null) return;
    // The node's offer may arrive before the decline by HTTP has reached the node.
    if (!_startsHere(call) && _declined.contains(call.callUuid)) return call.hangUp().ignore();
    // An outgoing call gets its id only after it must be on the screen.
    final isOutgoing = _startsHere(call);
    final key = call.direction == CallDirection.outgoing ? call.key : randomKey();
    final entry = _add(call, isOutgoing ? uuidOf(key) : call.callUuid, onScreen: false);
    _enqueue(entry.uuid, () => isOutgoing ? _report(entry, _system.reportOutgoing) : _ring(entry));
  }

  Future<void> _ring(_Entry entry) async {
    // A push may have reached another isolate first.
    final shown = await _shown(entry.uuid);
    if (shown == null) return _report(entry, _system.reportIncoming);
    entry.onScreen = true;
    if (shown.answered) entry.call.accept().ignore();
  }

  Future<void> _report(_Entry entry, Future<void> Function(SystemCall call) report) async {
    final call = entry.call;
    if (entry.onScreen || entry.isFinished) return;
    entry.onScreen = true;
    final push = _pushOf[call];
    // The ring time in a push would be too short, because the request to its link is about to extend the ringing.
    final ringTime = push == null ? call.invitation.remaining : null;
    try {
      await report(entry.describe(push: push ?? {}, ringTime: ringTime));
    } on Exception {
      // The system has refused the call, for example because of a Focus. It would give an outgoing call no audio. An
      // incoming call is not declined, because the user's other devices may show it.
      entry.onScreen = false;
      if (_startsHere(call)) call.hangUp().ignore();
    }
  }

  _Entry _add(Call call, String uuid, {required bool onScreen}) {
    final entry = _entries[uuid] = _entryOf[call] = _Entry(call, uuid, onScreen: onScreen);
    call.changes.listen((_) => _update(entry));
    scheduleMicrotask(() => _update(entry));
    return entry;
  }

  void _update(_Entry entry) {
    final _Entry(:call, :uuid) = entry;
    if (entry.isFinished) return;
    if (_system case final SystemCallUpdates system when entry.takeChange()) {
      _enqueue(uuid, () async {
        if (entry.onScreen) await system.reportUpdated(entry.describe());
      });
    }
    if (call.state == CallState.active && !entry.isConnected) {
      entry.isConnected = true;
      _enqueue(uuid, () async {
        // A call that the system has refused needs the screen for its audio, now that the user has taken it in the app.
        await _report(entry, _system.reportOutgoing);
        if (entry.onScreen) await _system.reportConnected(uuid);
      });
    }
    // The screen closes at the user's hang-up, because the end of the call may need a connection.
    if (call.state != CallState.ending && call.state != CallState.ended) return;
    final reason = _endReason(call);
    final missed = reason == SystemEndReason.unanswered && call.direction == CallDirection.incoming;
    if (missed) _missed.add(uuid);
    _finish(entry);
    _enqueue(uuid, () async {
      if (entry.onScreen) await _system.reportEnded(uuid, reason);
      if (missed) await _system.reportMissed(entry.describe());
    });
  }

  static SystemEndReason _endReason(Call call) => switch ((call.outcome, call.end)) {
    _ when _wasBusy(call) => SystemEndReason.unanswered,
    (_, CallEnd(moved: true)) => SystemEndReason.answeredElsewhere,
    (_, CallEnd(reason: != CallEndReason.hungUp && != CallEndReason.notAccepted)) => SystemEndReason.failed,
    (_, null || CallEnd(by: EndedBy.self)) => SystemEndReason.localEnded,
    (Accepted() || Refused(), _) => SystemEndReason.remoteEnded,
    (final outcome, _) => systemEndReason(outcome?.reason),
  };

  static bool _wasBusy(Call call) => switch (call.invitation) {
    Incoming(:final refusedAsBusy) => refusedAsBusy,
    _ => false,
  };

  Future<SystemCall?> _shown(String uuid) async =>
      (await _system.shownCalls()).where((call) => call.uuid == uuid).firstOrNull;

  /// Runs [report] after the earlier reports about a call. A failure goes to the zone, and does not stop later reports.
  void _enqueue(String uuid, Future<void> Function() report) {
    final earlier = _reports[uuid] ?? Future.value();
    final done = _reports[uuid] = earlier.then((_) => report()).catchError(Zone.current.handleUncaughtError);
    done.then((_) => _reports.removeWhere((_, last) => last == done));
  }

  void _finish(_Entry entry) {
    entry.isFinished = true;
    _entries.remove(entry.uuid);
    _remember(entry.uuid);
  }

  void _remember(String uuid) {
    _finished.add(uuid);
    if (_finished.length <= _maxFinished) return;
    _declined.remove(_finished.first);
    _missed.remove(_finished.first);
    _finished.remove(_finished.first);
  }
}

/// A call of the client, and what the system knows of it.
final class _Entry {
  _Entry(this.call, this.uuid, {required this.onScreen}) : _look = _lookOf(call);

  final Call call;
  final String uuid;
  bool onScreen;
  bool isConnected = false;
  bool isFinished = false;
  Object _look;

  static Object _lookOf(Call call) => (call.peer, call.peerName, call.peerPicture, call.video, _othersOf(call));

  static int _othersOf(Call call) => switch (call.invitation) {
    Incoming(:final others) when call.outcome is! Accepted => others,
    _ => 0,
  };

  /// Returns whether what the screen shows of the call has changed since the last time.
  bool takeChange() {
    final before = _look;
    _look = _lookOf(call);
    return _look != before;
  }

  SystemCall describe({Map<String, String> push = const {}, Duration? ringTime}) => SystemCall(
    uuid,
    peer: call.peer,
    peerName: call.peerName,
    peerPicture: call.peerPicture,
    video: call.video,
    others: _othersOf(call),
    waiting: switch (call.invitation) {
      Incoming(:final waiting) => waiting,
      _ => '',
    },
    push: push,
    ringTime: ringTime,
  );
}
