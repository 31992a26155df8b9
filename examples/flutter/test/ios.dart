import 'package:flutter/foundation.dart';
import 'package:ringfleet_webrtc/ringfleet_webrtc.dart';

import 'phone.dart';

void _scenario(String name, Future<void> Function(Phone bob) body) => scenario(name, body, on: TargetPlatform.iOS);

void iosScenarios() {
  _scenario('an answer before Dart has started connects the call', (bob) async {
    final call = await bob.calledBy('Alice');
    await bob.ios.voipPush(bob.pushOf(call));
    bob.ios.answer(call.callUuid);
    await bob.startInBackground();
    await bob.talksWith(call);
    expect(bob.client.calls.single.audioReady, true);
    await call.hangUp();
    await bob.shows('bob: suspended');
  });

  _scenario('a decline before Dart has started is sent, and does not ring again', (bob) async {
    final call = await bob.calledBy('Alice');
    await bob.ios.voipPush(bob.pushOf(call));
    bob.ios.end(call.callUuid);
    await bob.startInBackground();
    await until(() => bob.declined.contains(call));
    expect(bob.client.connection, ConnectionStatus.disconnected);
    await bob.open();
    await until(() => call.outcome is Refused || bob.ios.calls.isNotEmpty);
    expect(bob.ios.calls.length, 0);
  });

  _scenario('a stale push does not end the live call', (bob) async {
    final stale = await bob.calledBy('Carol');
    final push = bob.pushOf(stale);
    await stale.hangUp();
    final live = await bob.calledBy('Alice');
    await bob.ios.voipPush(push, fromPushKit: true);
    await bob.ios.voipPush(bob.pushOf(live), fromPushKit: true);
    final shown = await bob.rings(stale);
    await bob.startInBackground();
    await until(() => bob.ios.calls.length < 2);
    expect((bob.ios.calls.keys.single, shown.endReason), (live.callUuid, 'unanswered'));
    bob.ios.answer(live.callUuid);
    await bob.talksWith(live);
  });

  _scenario('a cellular call is left alone', (bob) async {
    bob.ios.foreignCalls.add('AAAAAAAA-1111-4111-8111-111111111111');
    await bob.inCall();
    expect(bob.ios.foreignCalls.length, 1);
  });

  _scenario('an outgoing call that CallKit refuses is canceled', (bob) async {
    await bob.open();
    bob.ios.refuses = true;
    bob.dial(await bob.user('Alice'));
    expect(await bob.client.calls.single.answered is Canceled, true);
  });

  _scenario('an incoming call that CallKit refuses is not declined, and the app can answer it', (bob) async {
    bob.ios.refuses = true;
    final call = await bob.calledBy('Alice');
    await bob.ios.voipPush(bob.pushOf(call));
    await bob.open();
    await until(() => bob.ios.refusals == 2);
    bob.ios.refuses = false;
    await bob.tap('Answer');
    await bob.talksWith(call);
    expect(bob.declined.length, 0);
  });

  _scenario("the handle has only the caller, and the screen's mute reaches the microphone", (bob) async {
    final (_, shown) = await bob.inCall();
    expect(shown.callKitHandle, bob.client.calls.single.peer);
    bob.ios.mute(shown.id, true);
    await until(() => !bob.media.track('audio')!.enabled);
    await bob.tap('Unmute');
    await until(() => !shown.muted);
  });

  _scenario("the plugin's ring timer does not end a call after a second call was declined", (bob) async {
    const second = '11111111-1111-4111-8111-111111111111';
    final (_, shown) = await bob.inCall();
    await bob.ios.voipPush({'call_uuid': second});
    bob.ios
      ..end(second)
      ..elapse(const Duration(hours: 1));
    expect([...bob.ios.calls.values], [shown]);
  });

  _scenario('an outgoing video call takes the speaker only after CallKit has activated the audio', (bob) async {
    bob.ios.delaysAudio = true;
    await bob.open();
    bob.dial(await bob.user('Alice'), video: true);
    await until(() => bob.ios.calls.isNotEmpty);
    expect(bob.media.speaker, false);
    bob.ios.activateAudio();
    await until(() => bob.media.speaker);
    await bob.tap('Hang up');
  });

  _scenario('a call has media in the end, although CallKit never activates the audio', (bob) async {
    bob.ios.delaysAudio = true;
    await bob.inCall();
  });

  _scenario('after a call that ended on hold the next call waits for the audio, and a hang-up ends that', (bob) async {
    final (first, shown) = await bob.inCall();
    bob.ios.hold(shown.id, true);
    await first.hangUp();
    await bob.isIdle();
    bob.ios.delaysAudio = true;
    bob.ios.answer((await bob.rings(await bob.calledBy('Carol'))).id);
    await until(() => bob.client.calls.single.state == CallState.active);
    final released = bob.talks.of(bob.client.calls.single).changes.drain<void>();
    await bob.tap('Hang up');
    await released;
    expect(bob.media.captures, 1);
  });

  _scenario('a reset of CallKit ends the call', (bob) async {
    final (call, _) = await bob.inCall();
    bob.ios.reset();
    await call.ended;
  });
}
