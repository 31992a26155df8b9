// The phone of the media test. sdk/js/test/media/dart.ts compiles it to JavaScript, and runs it in Chromium.

import 'dart:js_interop';

import 'package:flutter/fake.dart';
import 'package:flutter/foundation.dart';
import 'package:ringfleet_webrtc/ringfleet_webrtc.dart';

@JS()
external String get url;

@JS()
external String get user;

@JS()
external void output(String line);

@JS()
external set command(JSFunction handler);

final _app = FakeApp(TargetPlatform.android);

Future<void> main() => _app.run(() async {
  final client = Client(url, user: user, joinable: true);
  Talks(client, onError: (call, error) => output('error $error'));
  client.incomingCalls.listen((call) => _follow(call..accept()));
  command = ((String line) => _app.run(() => _obey(client, line))).toJS;
  await client.login();
  output('ready');
});

void _follow(Call call) => call.ended.then((_) => output('ended'));

void _obey(Client client, String line) => switch (line.split(' ')) {
  ['call', final user] => _follow(client.call(user)),
  ['hold' || 'resume'] => client.calls.last.hold(on: line == 'hold'),
  ['hangup'] => client.calls.lastOrNull?.hangUp(),
  _ => throw ArgumentError.value(line, 'command'),
};
