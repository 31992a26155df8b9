import 'package:firebase_messaging/firebase_messaging.dart';
import 'package:flutter/foundation.dart';
import 'package:flutter/widgets.dart';
import 'package:ringfleet_example/main.dart';

import 'phone.dart';

void _scenario(String name, Future<void> Function(Phone bob) body) => scenario(name, body, on: TargetPlatform.android);

void androidScenarios() {
  _scenario('a push rings while the app is closed, and the answer connects the call', (bob) async {
    final call = await bob.calledBy('Alice');
    await onBackgroundPush(RemoteMessage(data: bob.pushOf(call)));
    bob.android.answer(call.callUuid);
    await bob.open();
    await bob.talksWith(call);
  });

  _scenario('a decline is sent although main has not run', (bob) async {
    final call = await bob.calledBy('Alice');
    await onBackgroundPush(RemoteMessage(data: bob.pushOf(call)));
    bob.android.end(call.callUuid);
    await until(() => bob.declined.contains(call));
  });

  _scenario('a push wakes the suspended client, and a cancel shows a missed call', (bob) async {
    await bob.open();
    bob.app.enter(AppLifecycleState.paused);
    await bob.shows('bob: suspended');
    final call = await bob.calledBy('Alice');
    await FirebaseMessaging.instance.fakeHandler!(RemoteMessage(data: bob.pushOf(call)));
    await bob.shows('Alice');
    await call.hangUp();
    await until(() => bob.android.missed[call.callUuid] == 'Alice');
    expect(bob.declined.length, 0);
  });

  _scenario('an answer in the app stops the ringtone and starts the service, and Telecom gets the route', (bob) async {
    await bob.open();
    final call = await bob.calledBy('Alice');
    FirebaseMessaging.instance.fakeMessages.add(RemoteMessage(data: bob.pushOf(call)));
    final shown = await bob.rings(call);
    await bob.tap('Answer');
    await bob.talksWith(call);
    expect((shown.rings, bob.android.hasService), (false, true));
    await bob.tap('Speaker');
    await until(() => shown.speaker);
  });
}
