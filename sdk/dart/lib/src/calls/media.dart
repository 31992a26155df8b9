import 'dart:math';

import '../lasting.dart';
import '../quality.dart';
import '../wire/json.dart';
import 'quality_meter.dart';

/// What the app has said about the media of one call. All legs of the call share it.
final class Media {
  static const _connectMs = 15000;

  CallMedia? state;
  bool held = false;
  bool muted = false;
  bool cameraOff = false;
  MicrophoneState microphone = MicrophoneState.ok;
  MicrophoneSilence? reportedSilence;

  /// Null until the user chooses.
  bool? speaker;

  /// When the app reported [state].
  int since = 0;

  /// The values whose changes the node must learn.
  Object get reported => (state, held, muted, cameraOff, microphone, silence);

  /// A silent microphone is no trouble while the user does not want to be heard, or while it has a worse trouble.
  MicrophoneSilence? get silence => muted || held || microphone != MicrophoneState.ok ? null : reportedSilence;

  bool get hasConnected => state == CallMedia.connected || state == CallMedia.stopped;

  /// Takes what the user had turned off from the field `joined` of a view.
  void inherit(Json joined) {
    held = joined.flag('hold');
    muted = joined.flag('muted');
    cameraOff = joined.flag('cameraOff');
  }

  void report(int now, {required bool connected}) {
    final next = connected ? CallMedia.connected : (hasConnected ? CallMedia.stopped : state ?? CallMedia.connecting);
    if (next != state) since = now;
    state = next;
  }

  /// Notes that the media has not connected in time, or returns when that will be so.
  int? advance(int now, int answeredAt) {
    final failsAt = max(since, answeredAt) + _connectMs;
    if (state == CallMedia.connecting && now >= failsAt) state = CallMedia.failed;
    return state == CallMedia.connecting ? failsAt : null;
  }

  Frame fields(int answeredAt) => {
    'hold': held,
    'muted': muted,
    'cameraOff': cameraOff,
    'microphone': microphoneField(microphone),
    'microphoneSilence': silenceField(silence),
    ...switch (state) {
      null => {},
      CallMedia.connecting || CallMedia.failed => {'media': 'MEDIA_CONNECTING'},
      CallMedia.connected => {'media': 'MEDIA_CONNECTED'},
      CallMedia.stopped => {'media': 'MEDIA_STOPPED', 'mediaUntilMs': max(since - answeredAt, 0)},
    },
  };
}
