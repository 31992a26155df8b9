// The scenarios of examples/flutter/test cover the calls. These tests need a scripted node or other options.

import 'package:flutter/fake.dart';
import 'package:flutter/foundation.dart';
import 'package:flutter/widgets.dart';
import 'package:flutter_callkit_incoming/fake.dart';
import 'package:ringfleet_call_screen/ringfleet_call_screen.dart';

import '../../test/support/harness.dart';
import '../../test/support/scripted.dart';

void callScreenTests() {
  for (final (platform, name) in [(TargetPlatform.iOS, 'ios-voip'), (TargetPlatform.android, 'android')]) {
    final app = FakeApp(platform);
    test('${platform.name}: each push token is registered once in each session', () => app.run(() => _registers(name)));
  }
  test('a failed first login is retried, but not in the background', () => FakeApp(TargetPlatform.iOS).run(_retries));
  test(
    'android: the service outlasts the first of two calls, and close ends the second',
    () => FakeApp(TargetPlatform.android).run(_twoCalls),
  );
}

Future<void> _registers(String name) async {
  final node = ScriptedNode();
  final client = Client('ws://node.test', user: 'bob', network: node, clock: node.clock);
  final screen = await CallScreen.start(client);
  final setToken = switch (FakeScreen.current) {
    final FakeIos ios => ios.setVoipToken,
    _ => screen.setFcmToken,
  };
  Future<void> welcome() async {
    await until(() => node.hasSocket);
    await node.welcome({
      'pushApps': [
        {'name': name},
      ],
    });
  }

  Future<void> registered(String token) async {
    await until(() => node.sent('registerPush').isNotEmpty);
    final request = node.sent('registerPush').single;
    expect((request['app'], request['token'], request['sandbox'] == true), (name, token, name == 'ios-voip'));
    node.frames.clear();
    await node.say('pushAnswer', request);
  }

  setToken('one');
  expect(client.connection, ConnectionStatus.disconnected, 'a start in the background does not log in');
  FakeApp.current.enter(AppLifecycleState.resumed);
  await welcome();
  await registered('one');
  ['one', 'two'].forEach(setToken);
  await registered('two');
  client.logout().ignore();
  await node.clock.advance(const Duration(minutes: 1));
  client.login().ignore();
  await welcome();
  await registered('two');
}

Future<void> _retries() async {
  final node = ScriptedNode();
  var tries = 0;
  final client = Client('ws://node.test', token: () => throw Exception(tries++), network: node, clock: node.clock);
  FakeApp.current.enter(AppLifecycleState.resumed);
  await CallScreen.start(client);
  await node.clock.advance(const Duration(minutes: 1));
  expect((tries > 5, client.connection), (true, ConnectionStatus.connecting));
  FakeApp.current.enter(AppLifecycleState.paused);
  tries = 0;
  await node.clock.advance(const Duration(minutes: 1));
  expect(tries, 0);
}

Future<void> _twoCalls() async {
  final node = ScriptedNode();
  final android = FakeScreen.current as FakeAndroid;
  final client = Client('ws://node.test', user: 'bob', network: node, clock: node.clock, callWaiting: true);
  FakeApp.current.enter(AppLifecycleState.resumed);
  final screen = await CallScreen.start(client);
  await node.welcome();
  ['alice', 'carol'].forEach(client.call);
  await until(() => android.calls.length == 2);
  android.end(android.calls.keys.first);
  await until(() => android.hasService);
  await screen.close();
  await until(() => android.calls.isEmpty);
  expect((android.hasService, android.listener), (false, null));
}
