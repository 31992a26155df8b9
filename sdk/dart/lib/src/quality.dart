import 'call.dart';
import 'calls/live_call.dart';
import 'lasting.dart';

/// Whether an app can use a microphone, from the best state to the worst.
enum MicrophoneState {
  ok,

  /// The user has not answered the request for permission.
  waiting,

  /// The device has no microphone, or cannot open it.
  missing,

  /// The user or the system has denied the permission.
  blocked,
}

/// Why an open microphone gives no sound. With [noSignal] it delivers only zeros.
enum MicrophoneSilence { noSignal, systemMuted }

/// Whether the sound of a call is good.
enum MediaQuality { good, poor }

/// Why the quality of a call is poor, from the worst reason to the mildest.
enum QualityReason {
  microphone,

  /// This user hears another user badly.
  incomingLoss,

  /// Another user hears this user badly.
  outgoingLoss,
  delay,
}

/// The statistics of the connection to one user since the last report.
final class MediaStats {
  const MediaStats({
    this.received = 0,
    this.lost = 0,
    this.outgoingLoss = 0,
    this.roundTrip,
    this.relayed = false,
    this.concealed = 0,
    this.outgoingLossRepeated = false,
  });

  /// How many audio packets have arrived from that user, and how many were lost.
  final int received;
  final int lost;

  /// The percentage of this side's packets that the user has last reported as lost.
  final int outgoingLoss;

  /// Whether [outgoingLoss] is no new measurement. It is then ignored.
  final bool outgoingLossRepeated;

  /// The percentage of the played sound that the decoder has made up, because packets were lost or late.
  final int concealed;

  /// Null unless it was measured since the last report.
  final Duration? roundTrip;

  /// Whether the media passes through a TURN server.
  final bool relayed;
}

/// The camera, the microphone and the quality of a call (docs/apps/quality.md). [Call.changes] reports each change.
///
/// They are an extension, so that an app's own implementation of [Call] need not have them.
extension MeasuredCall on Call {
  LiveCall? get _live => switch (this) {
    final LiveCall live => live,
    _ => null,
  };

  /// Whether this user sends no picture. A call that was joined has the value of the device that had it.
  bool get cameraOff => _live?.leg.media.cameraOff ?? false;

  /// Tells the others whether the camera is off, so that they show no frozen picture.
  void setCameraOff({required bool off}) => _live?.changeMedia((media, _) => media.cameraOff = off);

  MicrophoneState get microphone => _live?.leg.media.microphone ?? MicrophoneState.ok;

  /// Tells the others and the call's record whether the app can use a microphone.
  void reportMicrophone(MicrophoneState state) => _live?.changeMedia((media, _) => media.microphone = state);

  /// The last value that [reportMicrophoneSilence] has got. It is null during this user's mute or hold, and while
  /// [microphone] is not ok.
  MicrophoneSilence? get microphoneSilence => _live?.leg.media.silence;

  /// Tells the others and the call's record that the open microphone gives no sound, or with null that it works again.
  ///
  /// `connect` reports [MicrophoneSilence.noSignal] by itself.
  void reportMicrophoneSilence(MicrophoneSilence? silence) =>
      _live?.changeMedia((media, _) => media.reportedSilence = silence);

  /// [LastingCall.media] says whether there is any media.
  MediaQuality get quality => qualityReason == null ? MediaQuality.good : MediaQuality.poor;

  /// Null while the quality is good.
  QualityReason? get qualityReason => _live?.leg.quality?.reason;

  /// Reports the connection to [user], who is [peer] by default.
  ///
  /// Call it about every 2 s while that user's media is reported as connected. `connect` does that by itself.
  void reportStats(MediaStats stats, {String? user}) =>
      _live?.changeMedia((_, _) => _live?.leg.reportStats(user ?? peer, stats));
}
