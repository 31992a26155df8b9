import 'dart:convert';
import 'dart:io';

import 'package:flutter/fake.dart';
import 'package:flutter/foundation.dart';
import 'package:flutter/material.dart';
import 'package:flutter_callkit_incoming/fake.dart';
import 'package:flutter_webrtc/fake.dart';
import 'package:flutter_webrtc/simulated.dart';
import 'package:ringfleet_example/home.dart';
import 'package:ringfleet_example/main.dart' as example;
import 'package:ringfleet_webrtc/ringfleet_webrtc.dart';

import '../../../sdk/dart/test/support/harness.dart';

export '../../../sdk/dart/test/support/harness.dart';

/// Declares a test for iOS and Android, or only for the platform [on].
void scenario(String name, Future<void> Function(Phone bob) body, {TargetPlatform? on}) {
  for (final platform in on == null ? [TargetPlatform.iOS, TargetPlatform.android] : [on]) {
    test('${platform.name}: $name', () => FakeApp(platform).run(() => Phone()._run(body)));
  }
}

/// Bob's phone with the example, and the users who call it through a real node.
final class Phone {
  static var _users = 0;

  final app = FakeApp.current;
  final screen = FakeScreen.current;
  final media = FakeMedia.current;
  final _others = <Client>[];
  final _pushed = <String, Call>{};

  /// Serves the links of the pushes. It does not pass a decline on to the node, which models a slow request.
  late final HttpServer _links;

  /// The calls whose decline link was requested.
  final declined = <Call>[];

  FakeIos get ios => screen as FakeIos;
  FakeAndroid get android => screen as FakeAndroid;
  Talks get talks => app.find<Home>().single.talks;
  Client get client => talks.client;
  Connection get connection => media.inUse.whereType<Connection>().single;

  Future<void> _run(Future<void> Function(Phone bob) body) async {
    _links = await HttpServer.bind(InternetAddress.loopbackIPv4, 0)
      ..listen(_serve);
    try {
      await body(this);
    } finally {
      await Future.wait([for (final other in _others) other.close()]);
      if (app.root != null) await client.close();
      await _links.close(force: true);
    }
    await isIdle();
    expect(app.log, <String>[]);
  }

  void _serve(HttpRequest request) {
    final [link, id] = request.uri.pathSegments;
    final call = _pushed[id]!;
    if (link == 'decline') declined.add(call);
    request.response
      ..write(jsonEncode({'valid': call.outcome == null, 'reason': call.outcome?.reason?.name}))
      ..close();
  }

  Future<void> open() async {
    app.enter(AppLifecycleState.resumed);
    if (app.root == null) await example.main();
    await shows('bob: connected');
  }

  Future<void> startInBackground() => example.main();

  /// Logs in a user with media of its own. Each has a new id, because the node limits the calls between two users.
  Future<Client> user(String name, {String? id}) async {
    id ??= '${name.toLowerCase()}${++_users}';
    final other = Client(const String.fromEnvironment('URL'), user: id, name: name);
    _others.add(other);
    FakeApp(TargetPlatform.linux).run(() => Talks(other));
    await other.login();
    return other;
  }

  /// Returns the caller's side of a new call to bob.
  Future<Call> calledBy(String name, {bool video = false}) async => calledFrom(await user(name), video: video);

  Future<Call> calledFrom(Client caller, {bool video = false}) async {
    final call = video ? caller.video.call('bob') : caller.call('bob');
    await until(() => call.id.isNotEmpty, () => call.outcome);
    return call;
  }

  Map<String, String> pushOf(Call call) {
    _pushed[call.id] = call;
    return {
      'kind': 'ring',
      'invitation': call.id,
      'call_uuid': call.callUuid,
      'caller': _others.singleWhere((other) => other.calls.contains(call)).user,
      'callee': 'bob',
      for (final link in ['ringing', 'decline']) '${link}_url': 'http://127.0.0.1:${_links.port}/$link/${call.id}',
    };
  }

  Future<ScreenCall> rings(Call call) async {
    await until(() => screen.calls[call.callUuid]?.rings ?? false, () => call.outcome);
    return screen.calls[call.callUuid]!;
  }

  Future<void> talksWith(Call call) async {
    await until(
      () => call.media == CallMedia.connected && screen.calls.values.any((shown) => shown.connected),
      () => (call, app.log),
    );
    await shows('connected');
  }

  /// Opens the app, and answers a call from alice on the system's screen.
  Future<(Call, ScreenCall)> inCall({bool video = false}) async {
    await open();
    final call = await calledBy('Alice', video: video);
    final shown = await rings(call);
    screen.answer(shown.id);
    await talksWith(call);
    return (call, shown);
  }

  bool get _isBusy => screen.ringback || screen.keepsDisplayOn;

  Future<void> isIdle() => until(
    () => screen.calls.isEmpty && media.inUse.isEmpty && !media.hasAudioFocus && !_isBusy,
    () => (screen.calls, media.inUse),
  );

  Future<void> shows(String text) {
    Iterable<String> texts() => app.find<Text>().map((widget) => widget.data);
    return until(() => texts().contains(text), () => '$text in ${[...texts()]}');
  }

  Future<void> tap(String label) async {
    await shows(label);
    button(label).onPressed!();
  }

  TextButton button(String label) =>
      app.find<TextButton>().singleWhere((button) => (button.parts.single as Text).data == label);

  void dial(Client callee, {bool video = false}) =>
      app.find<TextField>().elementAt(video ? 1 : 0).onSubmitted!(callee.user);
}
