import 'call.dart';
import 'calls/live_call.dart';

/// The user's audio settings for a call. [Call.changes] reports each change.
///
/// The call only stores them, so that the app, the media and the system's call screen agree. The packages
/// ringfleet_webrtc and ringfleet_call_screen apply them.
extension CallAudio on Call {
  LiveCall? get _live => switch (this) {
    final LiveCall live => live,
    _ => null,
  };

  /// The others see it, and a call that was joined has the value of the device that had it.
  bool get muted => _live?.leg.media.muted ?? false;

  void mute({required bool on}) => _live?.changeMedia((media, _) => media.muted = on);

  /// Whether the speaker replaces the earpiece, which is the default for a video call. A headset has priority.
  bool get usesSpeaker => _live?.leg.media.speaker ?? video;

  void useSpeaker({required bool on}) => _live?.changeMedia((media, _) => media.speaker = on);

  /// False until CallKit has activated the audio session. A microphone that opens before that may stay silent.
  bool get audioReady => _live?.isAudioReady ?? true;
}
