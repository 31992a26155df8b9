import 'dart:async';

import '../platform/clock.dart';
import '../platform/network.dart';
import '../push.dart';
import 'end_reason.dart';
import 'system_calls.dart';

/// Handles pushes and the system's call screen in a background isolate, over HTTP alone.
///
/// That isolate must not log in, because a second login of the device would replace the login of the app and cancel its
/// calls. An answer starts the app, whose `CallCoordinator` takes the call over from the screen.
final class BackgroundCalls {
  /// If [user] is set, a push for another user does not ring, and removes that user's registration.
  BackgroundCalls(this._system, {this.user, Network? network, Clock? clock})
    : _network = network,
      _clock = clock ?? Clock.system();

  static const _retryPause = Duration(seconds: 2);

  /// Android stops a background service after about this time.
  static const _maxDeclineTime = Duration(minutes: 1);

  final SystemCalls _system;
  final String? user;
  final Network? _network;
  final Clock _clock;

  /// Rings, stops ringing or shows a missed call. It waits 4 seconds at most for a node, and ignores foreign data.
  Future<void> handlePush(Map<Object?, Object?> data) async {
    final push = _parse(data);
    if (push.kind == PushKind.other) return;
    if (user != null && push.callee.isNotEmpty && push.callee != user) {
      await push.unregister();
    } else {
      await (push.kind == PushKind.ring ? _ring(push) : _close(push));
    }
  }

  /// Declines a call that the user has ended on the screen without answering it.
  ///
  /// It retries until the call expires, for a minute at most. Keep the process alive until it returns.
  Future<void> handleAction(SystemAction action) async {
    if (action.kind != SystemActionKind.end || action.call.answered) return;
    final push = _parse(action.call.push);
    if (!push.data.containsKey('decline_url')) return;
    final deadline = _clock.elapsed + (push.ringTime < _maxDeclineTime ? push.ringTime : _maxDeclineTime);
    while (!await push.decline() && _clock.elapsed < deadline) {
      final pause = Completer<void>();
      _clock.timer(_retryPause, pause.complete);
      await pause.future;
    }
  }

  Future<void> _ring(Push push) async {
    final status = await push.reportRinging();
    // The push was repeated, or the app's connection was faster.
    if (await _shown(push) != null) return;
    if (status == null || status.valid) {
      try {
        await _system.reportIncoming(_describe(push, ringTime: status?.remaining ?? push.ringTime));
      } on Exception {
        // The system has refused the call. Other devices ring on, and a close follows if the call is missed.
      }
    } else if (!(status.reason?.isElsewhere ?? false)) {
      await _system.reportMissed(_describe(push)); // Android lowers the priority of pushes that show nothing.
    }
  }

  static SystemCall _describe(Push push, {Duration? ringTime}) => SystemCall(
    push.callUuid,
    peer: push.caller,
    peerName: push.callerName,
    peerPicture: push.callerPicture,
    video: push.video,
    others: push.others,
    waiting: waitingIn(push),
    push: push.data,
    ringTime: ringTime,
  );

  Future<void> _close(Push push) async {
    final shown = await _shown(push);
    if (shown != null && shown.answered) return; // The app is starting, and ends the call if it is over.
    if (shown != null) await _system.reportEnded(push.callUuid, systemEndReason(push.reason));
    if (push.missed) await _system.reportMissed(_describe(push));
  }

  Future<SystemCall?> _shown(Push push) async =>
      (await _system.shownCalls()).where((call) => call.uuid == push.callUuid).firstOrNull;

  Push _parse(Map<Object?, Object?> data) => Push.parse(data, network: _network, clock: _clock);
}
