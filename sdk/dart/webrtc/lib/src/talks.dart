import 'dart:async';

import 'package:ringfleet/ringfleet.dart';
import 'package:ringfleet/webrtc.dart';

import 'capture.dart';
import 'talk.dart';

/// Gives each call of a client a [Talk], until the client is closed.
///
/// Create it in `main`, because a call that is answered on the lock screen builds no widget. It turns on the client's
/// options `groups` and `joinable`, unless the app has set them to false.
final class Talks {
  /// The options are passed to each [Talk].
  Talks(this.client, {this.configuration = const {}, this.onError}) {
    handleGroups(client);
    client.changes.listen((_) => _follow(), onDone: _changes.close);
    _follow();
  }

  /// Asks the user for the microphone, and with [video] for the camera. Returns whether they could be opened.
  ///
  /// Call it before the first call, because the system cannot ask on the lock screen.
  static Future<bool> requestPermissions({bool video = false}) async {
    try {
      await release(await openMicrophone());
      await returnAudioFocus();
      if (video) await release(await openCamera());
      return true;
    } on Object {
      return false;
    }
  }

  final Client client;
  final Map<String, Object?> configuration;
  final void Function(Call call, Object error)? onError;
  final _talks = Expando<Talk>();
  final _changes = StreamController<void>.broadcast();

  /// Emits an event whenever the client, a call or a talk has changed.
  Stream<void> get changes => _changes.stream;

  Talk of(Call call) => _talks[call] ??= Talk(
    call,
    configuration: configuration,
    onError: onError == null ? null : (error) => onError!(call, error),
  )..changes.listen((_) => _notify());

  void _follow() {
    client.calls.forEach(of);
    _notify();
  }

  void _notify() {
    if (!_changes.isClosed) _changes.add(null);
  }
}
