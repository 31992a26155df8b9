import 'dart:async';

import 'package:firebase_messaging/firebase_messaging.dart';
import 'package:flutter/foundation.dart';
import 'package:flutter/widgets.dart';
import 'package:ringfleet/ringfleet.dart';
import 'package:ringfleet/webrtc.dart';

import 'phone.dart';

void _scenario(String name, Future<void> Function(Phone bob) body) => scenario(name, body, on: TargetPlatform.android);

void androidScenarios() {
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
    expect((shown.rings, bob.android.showsFullScreen, bob.android.hasService), (false, false, true));
    await bob.tap('Speaker');
    await until(() => shown.speaker);
  });

  _scenario('Telecom does not take a caller for an emergency number, whatever surrounds the digits', (bob) async {
    await bob.open();
    final caller = await bob.user('Agent', id: 'agent-911');
    await bob.rings(await bob.calledFrom(caller));
    await caller.calls.single.hangUp();
    await until(() => bob.android.missed.isNotEmpty);
  });

  for (final getsWindow in [false, true]) {
    final result = getsWindow ? 'is requested in the next window, and stays muted' : 'ends the call';
    _scenario('without a window a microphone that lacks its permission $result', (bob) async {
      await bob.open();
      final call = await bob.calledBy('Alice');
      final shown = await bob.rings(call);
      final own = bob.client.calls.single;
      bob.media.denied.add('audio');
      bob.app.enter(AppLifecycleState.detached);
      bob.screen.answer(shown.id);
      await until(() => own.microphone != MicrophoneState.ok);
      if (getsWindow) {
        own.mute(on: true);
        bob.media.denied.clear();
        bob.app.enter(AppLifecycleState.resumed);
        await until(() => own.microphone == MicrophoneState.ok);
        expect(bob.media.track('audio')?.enabled, false);
        own.mute(on: false);
        await bob.talksWith(call);
      } else {
        await until(() => call.end != null);
        expect(own.microphone, MicrophoneState.blocked);
        expect(bob.app.log.removeLast().contains('no window'), true);
      }
    });
  }

  _scenario('without a window a video call has audio, and the camera starts with the window', (bob) async {
    await bob.open();
    final call = await bob.calledBy('Alice', video: true);
    final shown = await bob.rings(call);
    bob.media.denied.add('video');
    bob.app.enter(AppLifecycleState.detached);
    bob.screen.answer(shown.id);
    await bob.talksWith(call);
    await until(() => call.members.single.cameraOff);
    bob.media.denied.clear();
    bob.app.enter(AppLifecycleState.resumed);
    await until(() => bob.connection.sending['video'] == true && !call.members.single.cameraOff);
  });

  for (final hangsUp in [false, true]) {
    _scenario('the audio does not wait for the camera, which is ${hangsUp ? 'released' : 'sent'} later', (bob) async {
      final dialog = Completer<void>();
      bob.media.cameraDialog = dialog.future;
      final (call, _) = await bob.inCall(video: true);
      if (hangsUp) {
        await call.hangUp();
        await bob.isIdle();
      }
      dialog.complete();
      await Future<void>.delayed(Duration.zero);
      if (!hangsUp) await until(() => bob.connection.sending['video'] == true);
    });
  }

  _scenario('the permissions include the local network', (bob) async {
    await bob.open();
    await bob.tap('Allow calls');
    await until(() => bob.android.hasLocalNetwork);
  });
}
