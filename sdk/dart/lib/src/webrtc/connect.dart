import 'dart:async';

import '../call.dart';
import '../calls/exchange.dart';
import '../calls/live_call.dart';
import '../calls/roster.dart';
import '../exception.dart';
import '../ice.dart';
import '../lasting.dart';
import '../members.dart';
import '../platform/clock.dart';
import 'microphone_watcher.dart';
import 'negotiation.dart';
import 'peer_connection.dart';

/// Negotiates a WebRTC connection over [call], restarts ICE when the path is lost, and closes the connection when the
/// call ends. It applies the node's ICE servers, reports the media to the call, and sends no media during a hold.
///
/// Both sides call it once, at any stage of the call. [open] makes the connection with its tracks. It is called after
/// the accept, and again whenever the other side has reloaded or moved.
///
/// With [openEarly] the first word arrives sooner, because [open] is also called while this device's own call rings,
/// and while this device accepts. No media is sent before the answer, and [open] is never called while an incoming call
/// only rings. It is called again if a crossing call replaces the own call, or if the early attempt has failed.
///
/// [onError] is called if [open] or the negotiation has failed. That connection then negotiates no more. The default
/// passes the error to the zone, and hangs up a call of two.
///
/// An app with the option `groups` uses [connectMembers] instead. In a group this function connects no further member,
/// and reports an error with the cause `GROUPS_UNSUPPORTED`.
void connect(
  Call call,
  FutureOr<PeerConnection> Function(PeerObserver observer) open, {
  void Function(Object error, StackTrace stack)? onError,
  bool openEarly = false,
}) => _Connector(
  call,
  (_, observer) => open(observer),
  onError == null ? null : (_, error, stack) => onError(error, stack),
  pairOnly: true,
  openEarly: openEarly,
).start();

/// Does the same as [connect] with one connection for each member, in a call of two and in a group.
///
/// [open] is called after [GroupCall.members] has listed the user, and again whenever that user has reloaded, moved or
/// come back. The connection is closed when the user leaves. A failure in a group affects only that connection.
///
/// [openEarly] has no effect in a group, and in a call to a team, whose user is not known before the answer.
void connectMembers(
  Call call,
  FutureOr<PeerConnection> Function(String user, PeerObserver observer) open, {
  void Function(String user, Object error, StackTrace stack)? onError,
  bool openEarly = false,
}) => _Connector(call, open, onError, pairOnly: false, openEarly: openEarly).start();

/// Keeps one negotiation for each link of a call.
final class _Connector {
  _Connector(this._call, this._open, this._onError, {required this.pairOnly, required this.openEarly});

  static const _groupError = RingfleetException(
    ErrorCode.forbidden,
    'connect makes one connection, but this call is a group: use connectMembers',
    cause: 'GROUPS_UNSUPPORTED',
  );

  final Call _call;
  final FutureOr<PeerConnection> Function(String user, PeerObserver observer) _open;
  final void Function(String user, Object error, StackTrace stack)? _onError;
  final bool pairOnly;
  final bool openEarly;
  late final _microphone = MicrophoneWatcher(_call);
  final _negotiations = <Link, Negotiation>{};
  final _subscriptions = <StreamSubscription<void>>[];

  /// Stands for the other side if the call is the app's own implementation of [Call].
  late final _onlyLink = Link();
  var _hasRejectedGroup = false;

  /// After a hang-up the end may wait for a connection to the node, but the media must stop at once.
  bool get _isOver => _call.state == CallState.ending || _call.state == CallState.ended;

  bool get _isGroup => _call is LiveCall && _call.leg.roster != null;

  /// The function of [connectMembers] needs the user, who is not known while a team or an address rings.
  bool get _canOpen {
    if (pairOnly) return true;
    if (_call is LiveCall && _call.shownAddress != null) return false;
    return _call.invitations.length == 1;
  }

  Iterable<Link> get _links =>
      _call is LiveCall ? _call.links.where((link) => !pairOnly || link == _call.pair) : [_onlyLink];

  Stream<Received> get _received =>
      _call is LiveCall ? _call.received : _call.messages.map((message) => (message: message, exchange: null));

  void start() {
    if (_isOver) return;
    _call.iceConfiguration().ignore(); // The call keeps the result for the first offer.
    _subscriptions.addAll([
      _received.listen(_receive),
      if (_call is LiveCall) _call.stepped.stream.listen((_) => _followLinks()),
      for (final events in <Stream<void>>[_call.peerJoins, _call.memberJoins, _call.changes])
        events.listen((_) => _update()),
    ]);
    _update();
  }

  void _receive(Received received) {
    _followLinks();
    for (final negotiation in _negotiations.values) {
      negotiation.receive(received);
    }
  }

  void _update() {
    _followLinks();
    for (final negotiation in _negotiations.values) {
      negotiation.followHold();
    }
    _microphone.followCall();
    if (_isOver) {
      for (final subscription in _subscriptions) {
        subscription.cancel();
      }
    } else if (pairOnly && _isGroup && !_hasRejectedGroup) {
      _hasRejectedGroup = true;
      _fail(_call.peer, _groupError, StackTrace.current);
    }
  }

  void _followLinks() {
    final links = {if (!_isOver) ..._links};
    for (final link in _negotiations.keys.toSet().difference(links)) {
      _negotiations.remove(link)?.close();
    }
    for (final link in links) {
      if (_negotiations[link]?.isCrossed ?? false) _negotiations.remove(link)?.close();
      final negotiation = _negotiations[link] ??= _begin(link);
      negotiation.followCall();
    }
  }

  Negotiation _begin(Link link) {
    final clock = _call is LiveCall ? _call.clock : Clock.system();
    return Negotiation(_call, link, clock, _microphone, _open, _fail)..start(mayOpenEarly: () => openEarly && _canOpen);
  }

  void _fail(String user, Object error, StackTrace stack) {
    if (_onError != null) return _onError(user, error, stack);
    if (!_isGroup) _call.hangUp().ignore();
    Zone.current.handleUncaughtError(error, stack);
  }
}
