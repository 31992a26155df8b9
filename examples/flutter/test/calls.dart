import 'dart:async';

import 'package:flutter/foundation.dart';
import 'package:flutter/widgets.dart';
import 'package:flutter_callkit_incoming/fake.dart';
import 'package:ringfleet_webrtc/ringfleet_webrtc.dart';

import 'phone.dart';

void callScenarios() {
  scenario('Answer and End on the screen work, and nothing is captured while it rings', (bob) async {
    await bob.open();
    final call = await bob.calledBy('Alice', video: true);
    final shown = await bob.rings(call);
    await until(() => call.state == CallState.ringing);
    expect((shown.name, shown.params.type, bob.media.captures), ('Alice', 1, 0));
    bob.screen.answer(shown.id);
    await bob.talksWith(call);
    await until(() => bob.app.find<RTCVideoView>().length == 2 && bob.media.speaker);
    bob.screen.end(shown.id);
    expect((await call.ended).by, EndedBy.peer);
  });

  scenario('declining alice does not refuse carol', (bob) async {
    await bob.open();
    final (alice, carol) = (await bob.calledBy('Alice'), await bob.calledBy('Carol'));
    await (bob.rings(alice), bob.rings(carol)).wait;
    bob.screen.end(alice.callUuid);
    await Future.any([alice.answered, carol.answered]);
    expect(alice.outcome is Refused, true);
    bob.screen.answer(carol.callUuid);
    await bob.talksWith(carol);
  });

  scenario("an outgoing call plays the ringback tone, and shows the callee's name", (bob) async {
    await bob.open();
    final alice = await bob.user('Alice');
    alice.incomingCalls.listen(null);
    bob.dial(alice);
    await until(() => bob.screen.ringback && bob.screen.calls.values.singleOrNull?.name == 'Alice');
    final call = alice.calls.single..accept().ignore();
    await bob.talksWith(call);
    await until(() => !bob.screen.ringback && bob.screen.calls.values.single.name == 'Alice');
    await bob.tap('Hang up');
    await (call.ended, bob.isIdle()).wait;
  });

  scenario('a hold by the system, the app or the peer pauses the media, and keeps the mute', (bob) async {
    final (call, shown) = await bob.inCall();
    bool sends() => bob.connection.sending['audio']!;
    await bob.tap('Mute');
    await until(() => shown.muted || bob.screen is FakeAndroid);
    bob.connection.rejections = 1;
    bob.screen.hold(shown.id, true);
    await until(() => call.peerHeld && !sends());
    await bob.tap('Resume');
    await until(() => !call.peerHeld && !shown.held && sends());
    expect(bob.media.track('audio')!.enabled, false);
    await bob.tap('Unmute');
    await until(() => bob.media.track('audio')!.enabled && !shown.muted);
    call.hold(on: true);
    await until(() => !sends());
    await bob.tap('Camera on');
    await until(() => bob.connection.sending['video'] == false);
  });

  scenario("the peer's mute and a poor connection are shown, and a camera that is off is not", on: TargetPlatform.iOS, (
    bob,
  ) async {
    final (call, _) = await bob.inCall(video: true);
    await until(() => bob.app.find<RTCVideoView>().length == 2);
    call
      ..mute(on: true)
      ..setCameraOff(off: true);
    await bob.shows('The other side is muted');
    await until(() => bob.app.find<RTCVideoView>().length == 1);
    await bob.tap('Camera off');
    await until(() => call.members.single.cameraOff);
    bob.connection.loss = 40;
    await bob.shows('Poor sound: incomingLoss');
  });

  scenario('the screen names a user whom the peer adds, until that user leaves', on: TargetPlatform.iOS, (bob) async {
    final (call, _) = await bob.inCall();
    final carol = await bob.user('Carol');
    carol.incomingCalls.listen((added) => added.accept().ignore());
    await until(() => call.canAdd);
    await call.add(carol.user);
    await bob.shows('Alice, Carol');
    await carol.calls.single.hangUp();
    await bob.shows('Alice');
  });

  scenario('a shared screen stays visible while the camera is off', on: TargetPlatform.iOS, (bob) async {
    final (call, _) = await bob.inCall(video: true);
    await until(() => bob.app.find<RTCVideoView>().length == 2);
    await call.send('{"webrtc":"devices","screen":"slides"}');
    call.setCameraOff(off: true);
    await until(() => bob.app.find<RTCVideoView>().length == 1);
    bob.connection.receive('video', stream: 'slides');
    await until(() => bob.app.find<RTCVideoView>().length == 2);
  });

  scenario('a hold of either side hides the frozen picture', on: TargetPlatform.iOS, (bob) async {
    final (call, shown) = await bob.inCall(video: true);
    await until(() => bob.app.find<RTCVideoView>().length == 2);
    call.hold(on: true);
    await until(() => bob.app.find<RTCVideoView>().length == 1);
    call.hold(on: false);
    await until(() => bob.app.find<RTCVideoView>().length == 2);
    bob.screen.hold(shown.id, true);
    await until(() => bob.app.find<RTCVideoView>().length == 1);
  });

  scenario('the peer sees no frozen picture while the app is in the background', on: TargetPlatform.iOS, (bob) async {
    final (call, _) = await bob.inCall(video: true);
    for (final state in [AppLifecycleState.paused, AppLifecycleState.resumed]) {
      bob.app.enter(state);
      await until(() => call.members.single.cameraOff == (state == AppLifecycleState.paused));
    }
  });

  scenario('an audio call gains the speaker and the camera', (bob) async {
    await bob.inCall();
    expect((bob.media.speaker, bob.media.track('video'), bob.app.find<RTCVideoView>().length), (false, null, 0));
    for (final button in ['Speaker', 'Camera on', 'Switch camera']) {
      await bob.tap(button);
    }
    await until(() => bob.media.speaker && !bob.media.frontCamera && bob.connection.sending['video'] == true);
    await until(() => bob.screen.keepsDisplayOn);
    await bob.tap('Camera off');
    expect(bob.media.track('video')!.enabled, false);
    await until(() => !bob.screen.keepsDisplayOn);
  });

  for (final bobWantsVideo in [true, false]) {
    scenario('calls that cross leave the camera off if only ${bobWantsVideo ? 'bob' : 'alice'} wants video', (
      bob,
    ) async {
      await bob.open();
      final alice = await bob.user('Alice');
      final call = bobWantsVideo ? alice.call('bob') : alice.video.call('bob');
      bob.dial(alice, video: bobWantsVideo);
      await bob.talksWith(call);
      expect((bob.client.calls.single.video, bob.media.track('video')), (false, null));
    });
  }

  scenario('a video call has audio if the camera is denied', (bob) async {
    bob.media.denied.add('video');
    await bob.inCall(video: true);
    await bob.shows('Camera on');
  });

  scenario('a call ends if the microphone is denied', (bob) async {
    bob.media.denied.add('audio');
    await bob.open();
    final call = await bob.calledBy('Alice');
    await bob.shows('Answer');
    final own = bob.client.calls.single;
    await bob.tap('Answer');
    await call.ended;
    expect(own.microphone, MicrophoneState.blocked);
    expect(bob.app.log.removeLast().contains('NotAllowedError'), true);
  });

  scenario('a microphone that opens after the hang-up is released', (bob) async {
    final dialog = Completer<void>();
    bob.media.dialog = dialog.future;
    await bob.open();
    final call = await bob.calledBy('Alice', video: true);
    await bob.tap('Answer');
    await until(() => bob.media.captures == 1);
    final released = bob.talks.of(bob.client.calls.single).changes.drain<void>();
    await bob.tap('Hang up');
    await call.ended;
    dialog.complete();
    await released;
    expect((bob.media.captures, bob.media.track('audio')), (1, null));
  });

  scenario('asking for the permissions leaves no device open', (bob) async {
    await bob.open();
    await bob.tap('Allow calls');
    await until(() => bob.media.captures == 2);
  });
}
