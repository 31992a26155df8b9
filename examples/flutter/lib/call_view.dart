import 'package:flutter/material.dart';
import 'package:ringfleet_webrtc/ringfleet_webrtc.dart';

/// The buttons and the pictures of one call.
class CallView extends StatelessWidget {
  const CallView(this.talk, {super.key});

  final Talk talk;

  /// The other side can add users, who then get the camera and the microphone, so the screen names all members.
  String get _names {
    final call = talk.call;
    final members = call.members.where((member) => member.state != MemberState.left);
    if (members.isEmpty) return call.peerName.isEmpty ? call.peer : call.peerName;
    return members.map((member) => member.name.isEmpty ? member.user : member.name).join(', ');
  }

  @override
  Widget build(BuildContext context) {
    final call = talk.call;
    final active = call.state == CallState.active;
    final buttons = <String, void Function()>{
      if (call.direction == CallDirection.incoming && call.state == CallState.ringing) 'Answer': call.accept,
      'Hang up': call.hangUp,
      call.muted ? 'Unmute' : 'Mute': () => call.mute(on: !call.muted),
      call.usesSpeaker ? 'Earpiece' : 'Speaker': () => call.useSpeaker(on: !call.usesSpeaker),
      talk.cameraOn ? 'Camera off' : 'Camera on': () => talk.setCamera(on: !talk.cameraOn),
      if (talk.localVideo != null) 'Switch camera': talk.switchCamera,
      if (active) call.held ? 'Resume' : 'Hold': () => call.hold(on: !call.held),
    };
    return Column(
      children: [
        Text(_names),
        Text(active ? (call.media ?? CallMedia.connecting).name : call.state.name),
        if (call.peerHeld) const Text('You are on hold'),
        if (call.members.any((member) => member.muted)) const Text('The other side is muted'),
        if (call.qualityReason case final reason?) Text('Poor sound: ${reason.name}'),
        Wrap(
          children: [
            for (final MapEntry(:key, :value) in buttons.entries) TextButton(onPressed: value, child: Text(key)),
          ],
        ),
        if (talk.remoteVideo case final video?) SizedBox(height: 320, child: RTCVideoView(video)),
        if (talk.localVideo case final video?) SizedBox(height: 120, child: RTCVideoView(video, mirror: true)),
      ],
    );
  }
}
