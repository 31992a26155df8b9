import 'dart:async';

import 'package:ringfleet/ringfleet.dart';

/// A call screen that throws a [StateError] for each report that iOS or Android would reject.
///
/// Like the plugins, it answers asynchronously and repeats the reports of the app as actions.
final class FakeSystem implements SystemCalls, SystemCallUpdates {
  final _actions = StreamController<SystemAction>.broadcast();
  final _connected = <String>{};
  final screen = <String, SystemCall>{};
  final log = <String>[];
  bool refuses = false;

  /// While this is set, the system does not finish the report of a new call.
  Completer<void>? delay;

  /// Native code shows a call, as iOS demands for each VoIP push.
  void voipPush(String uuid, Map<String, String> push) =>
      _act(SystemActionKind.shown, screen[uuid] ??= SystemCall(uuid, push: push));

  /// The user answers. Set [lost] to drop the action, as happens while the app starts.
  void answer(String uuid, {bool lost = false}) {
    final call = screen[uuid] = SystemCall(uuid, push: screen[uuid]!.push, answered: true);
    if (!lost) _act(SystemActionKind.answer, call);
  }

  /// The user declines or hangs up.
  SystemAction end(String uuid) => _act(SystemActionKind.end, screen.remove(uuid)!);

  SystemAction _act(SystemActionKind kind, SystemCall call) {
    _actions.add((kind: kind, call: call));
    return (kind: kind, call: call);
  }

  @override
  Stream<SystemAction> get actions => _actions.stream;

  @override
  Future<List<SystemCall>> shownCalls() async => [...screen.values];

  @override
  Future<void> reportIncoming(SystemCall call) async {
    await _show('incoming', call);
    _act(SystemActionKind.shown, call);
  }

  @override
  Future<void> reportOutgoing(SystemCall call) => _show('outgoing', call);

  Future<void> _show(String direction, SystemCall call) async {
    if (!_uuid.hasMatch(call.uuid)) throw StateError('${call.uuid} is no UUID');
    if (screen.containsKey(call.uuid)) throw StateError('the call is already on the screen');
    await delay?.future;
    if (refuses) throw Exception('the system refuses the call');
    screen[call.uuid] = call;
    log.add('$direction ${call.displayName}');
  }

  @override
  Future<void> reportConnected(String uuid) async {
    if (!screen.containsKey(uuid) || !_connected.add(uuid)) throw StateError('the call cannot be connected');
    log.add('connected');
  }

  @override
  Future<void> reportEnded(String uuid, SystemEndReason reason) async {
    _act(SystemActionKind.end, screen.remove(uuid) ?? (throw StateError('the call is not on the screen')));
    log.add('ended ${reason.name}');
  }

  @override
  Future<void> reportMissed(SystemCall call) async => log.add('missed ${call.displayName}');

  @override
  Future<void> reportUpdated(SystemCall call) async => log.add('updated ${call.displayName}');

  static final _uuid = RegExp(r'^[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$');
}
