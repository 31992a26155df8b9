import 'dart:math';

import '../lasting.dart';
import '../wire/json.dart';

/// What the app has said about the media of one call. All legs of the call share it.
final class Media {
  static const _connectMs = 15000;

  CallMedia? state;
  bool held = false;
  bool muted = false;

  /// Null until the user chooses.
  bool? speaker;

  /// When the app reported [state].
  int since = 0;

  bool get hasConnected => state == CallMedia.connected || state == CallMedia.stopped;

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
    ...switch (state) {
      null => {},
      CallMedia.connecting || CallMedia.failed => {'media': 'MEDIA_CONNECTING'},
      CallMedia.connected => {'media': 'MEDIA_CONNECTED'},
      CallMedia.stopped => {'media': 'MEDIA_STOPPED', 'mediaUntilMs': max(since - answeredAt, 0)},
    },
  };
}
