import 'dart:async';

import 'outcome.dart';
import 'platform/clock.dart';
import 'platform/network.dart';
import 'wire/checks.dart';
import 'wire/ids.dart';
import 'wire/json.dart';

/// An app in the nodes' push settings. `provider` is `apns-voip`, `apns-alert`, `fcm` or `webpush`.
typedef PushApp = ({String name, String provider});

/// The purpose of a push.
enum PushKind {
  /// Announces a call.
  ring,

  /// The call no longer waits for this device.
  close,

  /// An operator's test, or data that is malformed, of a newer version or not from ringfleet.
  other,
}

/// The node's answer to a link of a push. `remaining` is set while the call waits, and `reason` after that.
typedef PushStatus = ({bool valid, Duration? remaining, Reason? reason});

/// The data of a push (docs/operators/push.md).
///
/// Its methods need no client and no connection, so they are safe in a background isolate. They take 4 seconds at
/// most, and never throw. They request the links in the data, so parse only data from the system's push service.
final class Push {
  /// Reads the data of a push, such as Firebase's `RemoteMessage.data`. Malformed data has the kind [PushKind.other].
  Push.parse(Map<Object?, Object?> data, {Network? network, Clock? clock})
    : data = Map.unmodifiable({
        for (final MapEntry(:key, :value) in data.entries)
          if (key is String && value is String && value.isNotEmpty) key: value,
      }),
      _network = network ?? Network.system(),
      _clock = clock ?? Clock.system();

  static const _timeout = Duration(seconds: 4);

  /// The fields of the push, to store them with the system's call or to pass them to another isolate.
  final Map<String, String> data;
  final Network _network;
  final Clock _clock;

  PushKind get kind => switch (data['kind']) {
    _ when !invitationIdPattern.hasMatch(id) => PushKind.other,
    null || 'ring' when isUser(caller) => PushKind.ring,
    'close' => PushKind.close,
    _ => PushKind.other,
  };

  /// The id of the invitation.
  String get id => data['invitation'] ?? '';
  String get callUuid => callUuidOf(id);
  String get caller => data['caller'] ?? '';
  String get callee => data['callee'] ?? '';
  String get channelId => data['channel_id'] ?? '';

  /// The caller's name as plain text, and the URL of a picture. Empty if they are unknown.
  String get callerName => data['caller_name'] ?? '';
  String get callerPicture => data['caller_picture'] ?? '';
  bool get video => data['video'] == 'true';

  /// How many users a group call has besides its caller and this callee. It is 0 in a call of two.
  int get others => Json(data).integer('others');

  /// In the ring of a transfer: the user who waits, and that user's name. Otherwise they are empty.
  String get transferred => data['transferred'] ?? '';
  String get transferredName => data['transferred_name'] ?? '';

  /// Empty unless the nodes are set to push the content.
  String get content => data['content'] ?? '';

  /// Why a close was sent.
  Reason? get reason => Json(data).reason;

  /// Whether a close asks the app to show a missed call.
  bool get missed => data['missed'] == 'true';

  /// How long to ring unless a link says otherwise. It is at least 5 seconds, because the device's clock may be wrong.
  Duration get ringTime {
    final left = DateTime.tryParse(data['expires_at'] ?? '')?.difference(_clock.now);
    return Duration(milliseconds: left?.inMilliseconds.clamp(5000, 600000) ?? 30000);
  }

  /// Refuses the call on all devices of the user, and returns whether a node has answered.
  Future<bool> decline([String response = '']) async =>
      await _request('POST', data['decline_url'], repairText(response, maxTextBytes)) != null;

  /// Removes the registration that this push was sent to, and returns whether a node has answered.
  ///
  /// Call it for a push to a user who has signed out.
  Future<bool> unregister() async => await _request('POST', data['unregister_url']) != null;

  Future<Json?> _request(String method, String? link, [String body = '']) async {
    final url = Uri.tryParse(link ?? '');
    if (url == null || url.host.isEmpty || !(url.isScheme('https') || url.isScheme('http'))) return null;
    final timeout = Completer<Null>();
    final timer = _clock.timer(_timeout, timeout.complete);
    try {
      final response = await Future.any([_network.request(method, url, body: body, timeout: _timeout), timeout.future]);
      return response != null && response.status ~/ 100 == 2 ? Json.parse(response.body) : null;
    } on Object {
      return null; // This includes the ArgumentError with which dart:io rejects a port.
    } finally {
      timer.cancel();
    }
  }
}

/// What only the client does with a push.
extension PushLinks on Push {
  bool get hasStatusLink => data.containsKey('ringing_url') || data.containsKey('valid_url');

  /// Tells the caller that this device rings, and returns whether the call still waits; null if the request failed.
  Future<PushStatus?> reportRinging() async {
    final json = await requestStatus();
    if (json == null) return null;
    return (valid: json.flag('valid'), remaining: json.duration('remaining_ms'), reason: json.reason);
  }

  /// Like [reportRinging], but returns the whole answer.
  Future<Json?> requestStatus() async {
    final ringing = data['ringing_url'];
    final json = await (ringing != null ? _request('POST', ringing) : _request('GET', data['valid_url']));
    return json != null && json.has('valid') ? json : null;
  }

  /// Like [Push.decline], but with the reason CALLEE_BUSY.
  Future<bool> declineAsBusy() async {
    final link = data['decline_url'];
    return link != null && await _request('POST', '$link${link.contains('?') ? '&' : '?'}busy=true') != null;
  }
}

/// Returns how a call screen names the user who waits in a transfer.
String waitingIn(Push push) => push.transferredName.isEmpty ? push.transferred : push.transferredName;
