import '../call.dart';
import '../call_audio.dart';
import '../calls/roster.dart';
import '../lasting.dart';
import '../members.dart';
import '../quality.dart';

/// How loud this side's audio track and the peer's tracks are, from 0 to 1, as far as that is known.
typedef SoundLevels = ({Object? track, double? own, List<double> peer});

/// Reports an open microphone that gives no sound (docs/apps/quality.md, "A silent microphone").
final class MicrophoneWatcher {
  MicrophoneWatcher(this._call);

  final Call _call;

  /// The last levels of each connection that carries sound.
  final _levels = <Link, SoundLevels>{};
  _TrackSignal? _signal;

  /// Only a change is reported, so that the app's own reports stay.
  MicrophoneSilence? _reported;

  bool get _isWatching {
    final isSilentOnPurpose = _call.muted || _call.held || _call.peerHeld;
    return _call.state == CallState.active && _call.media == CallMedia.connected && !isSilentOnPurpose;
  }

  /// Takes the levels of a link's connection, or null if that connection carries no sound.
  void note(Link link, SoundLevels? reading) {
    reading == null ? _levels.remove(link) : _levels[link] = reading;
    // All connections send the same microphone, so only the readings of one connection count.
    final source = _levels.entries.where((entry) => entry.value.own != null).firstOrNull?.key;
    if (reading?.own case final level? when link == source && _isWatching) _add(reading?.track, level);
    followCall();
  }

  void followCall() {
    if (!_isWatching) _signal?.zeroReadings = 0;
    final silence = (_signal?.isMissing ?? false) ? MicrophoneSilence.noSignal : null;
    if (silence != _reported) _call.reportMicrophoneSilence(_reported = silence);
  }

  void _add(Object? track, double level) {
    // A user whose sound begins later, for example after a move, may have said hello already.
    final isFirst = _signal == null && _call.talkTime < const Duration(seconds: 30);
    if (_signal == null || _signal?.track != track) _signal = _TrackSignal(track, isFirst: isFirst);
    // A transfer makes a call of two that has a group's id.
    final isGroup = _call.isOpen || _call.members.where((member) => member.isInCall).length > 1;
    _signal?.add(level, _levels.values.expand((levels) => levels.peer), isGroup: isGroup);
  }
}

/// Judges the levels of one track.
///
/// A headset with a noise gate delivers zeros while its owner listens, like a dead microphone. So zeros count only if
/// the track has passed on the room's noise before, or has never given a signal although its user is expected to speak.
final class _TrackSignal {
  _TrackSignal(this.track, {required this.isFirst});

  static const _readingsUntilSilent = 5;
  static const _readingsUntilUngated = 3;
  static const _minSignal = 1e-7;

  /// The noise of a room lies between this level and [_minSpeech].
  static const _minNoise = 0.0001;
  static const _minSpeech = 0.03;

  final Object? track;

  /// Whether the call has begun with this track.
  final bool isFirst;
  int zeroReadings = 0;
  var _noiseReadings = 0;
  var _isUngated = false;
  var _wasHeard = false;

  bool get isMissing => zeroReadings >= _readingsUntilSilent;

  void add(double level, Iterable<double> others, {required bool isGroup}) {
    _noiseReadings = level >= _minNoise && level < _minSpeech ? _noiseReadings + 1 : 0;
    if (level >= _minSignal) {
      if (zeroReadings > 0) _isUngated = false; // The zeros may have come from a gate after all.
      _isUngated |= _noiseReadings >= _readingsUntilUngated;
      _wasHeard = true;
      zeroReadings = 0;
      return;
    }
    // Everybody says hello in a call of two. Otherwise a user may only listen, for as long as another user speaks.
    final owesGreeting = isFirst && !isGroup;
    final areOthersQuiet = others.isNotEmpty && others.every((other) => other < _minSpeech);
    final isSuspect = _wasHeard ? _isUngated : owesGreeting || areOthersQuiet;
    zeroReadings = isSuspect || isMissing ? zeroReadings + 1 : 0;
  }
}
