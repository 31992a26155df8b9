import 'dart:async';

import 'package:ringfleet/ringfleet.dart';

import 'enums.dart';
import 'exceptions.dart';
import 'invitations.dart';
import 'link.dart';

/// The error numbers of agora_rtm for failed requests (docs/codes.md).
const _requestCodes = {
  ErrorCode.invalidArgument: 1,
  ErrorCode.notStarted: 2,
  ErrorCode.alreadyEnd: 3,
  ErrorCode.alreadyAccept: 4,
  ErrorCode.alreadySent: 5,
  ErrorCode.limitExceeded: 100,
  ErrorCode.notFound: 101,
  ErrorCode.forbidden: 102,
  ErrorCode.unavailable: 103,
};

/// The error numbers of agora_rtm for failed invitations, on both sides. Any other failure counts as "expired", which
/// is 3.
const _failureCodes = {
  ErrorCode.remoteOffline: 1,
  ErrorCode.localOffline: 1,
  ErrorCode.remoteNoResponse: 2,
  ErrorCode.acceptFailure: 2,
  ErrorCode.notLoggedIn: 4,
};

Exception _rejection(ErrorCode code, [String? message]) =>
    AgoraRtmCallManagerException(message ?? 'the request was rejected: ${code.name}', _requestCodes[code] ?? 1);

AgoraRtmCallManager newCallManager(Link link) => AgoraRtmCallManager._(link);

/// Sends and receives call invitations. The methods fail with an [AgoraRtmCallManagerException].
class AgoraRtmCallManager {
  AgoraRtmCallManager._(this._link) {
    _offers = _link.feed((client) => client.incomingInvitations, _received);
  }

  final Link _link;
  late final Feed<IncomingInvitation> _offers;

  /// The invitations that have not ended, by their handles.
  final _outgoing = <int, OutgoingInvitation>{};
  final _incoming = <int, (IncomingInvitation, RemoteInvitation)>{};
  var _lastHandle = 0;
  void Function(RemoteInvitation invitation)? _onReceived;

  /// This callback is never called.
  void Function(dynamic error)? onError;

  /// Always precedes [onLocalInvitationAccepted] and [onLocalInvitationRefused].
  void Function(LocalInvitation invitation)? onLocalInvitationReceivedByPeer;
  void Function(LocalInvitation invitation, String response)? onLocalInvitationAccepted;
  void Function(LocalInvitation invitation, String response)? onLocalInvitationRefused;
  void Function(LocalInvitation invitation)? onLocalInvitationCanceled;
  void Function(LocalInvitation invitation, int errorCode)? onLocalInvitationFailure;
  void Function(RemoteInvitation invitation)? onRemoteInvitationAccepted;
  void Function(RemoteInvitation invitation)? onRemoteInvitationRefused;
  void Function(RemoteInvitation invitation)? onRemoteInvitationCanceled;
  void Function(RemoteInvitation invitation, int errorCode)? onRemoteInvitationFailure;

  /// While this is null, invitations wait for it.
  void Function(RemoteInvitation invitation)? get onRemoteInvitationReceived => _onReceived;

  set onRemoteInvitationReceived(void Function(RemoteInvitation invitation)? callback) {
    _onReceived = callback;
    _offers.isOn = callback != null;
  }

  Future<LocalInvitation> createLocalInvitation(String calleeId) async =>
      LocalInvitation.fromJson({'calleeId': calleeId, 'hashCode': ++_lastHandle});

  /// Completes when the node has accepted the send. If the node rejects it, the future fails, and no callback follows.
  Future<void> sendLocalInvitation(LocalInvitation invitation) async {
    if (_outgoing.containsKey(invitation.handle)) throw _rejection(ErrorCode.alreadySent);
    if (invitation.handle != 0 && _wasSent(invitation)) throw _rejection(ErrorCode.alreadyEnd);
    final LocalInvitation(:calleeId, :content, :channelId) = invitation;
    final OutgoingInvitation sent;
    try {
      sent = _link.client.invite(calleeId, content: content ?? '', channelId: channelId ?? '');
    } on RingfleetException catch (error) {
      throw _rejection(error.code, error.message);
    }
    if (invitation.handle == 0) invitation.handle = ++_lastHandle;
    _outgoing[invitation.handle] = sent;
    invitation.state = RtmLocalInvitationState.sentToRemote;
    final taken = sent.changes.firstWhere((_) => sent.id.isNotEmpty || sent.outcome != null);
    sent.changes.where((state) => state == InvitationState.ringing).listen((_) => _rang(invitation));
    unawaited(sent.ended.then((outcome) => _localEnded(invitation, outcome)));
    await taken;
    if (sent.outcome case Failed(:final code, :final error) when _requestCodes.containsKey(code)) {
      throw _rejection(code, error?.message);
    }
  }

  Future<void> cancelLocalInvitation(LocalInvitation invitation) async {
    final sent = invitation.handle == 0
        ? _outgoing.values.where((sent) => sent.peer == invitation.calleeId).lastOrNull
        : _outgoing[invitation.handle];
    if (sent == null) throw _rejection(_wasSent(invitation) ? ErrorCode.alreadyEnd : ErrorCode.notStarted);
    if (sent.outcome != null || sent.state == InvitationState.accepting) throw _rejection(ErrorCode.alreadyEnd);
    unawaited(sent.cancel());
  }

  Future<void> acceptRemoteInvitation(RemoteInvitation invitation) async {
    final (offer, shown) = _ringing(invitation);
    final outcome = offer.accept(invitation.response ?? '');
    // The invitation can still be ringing only if the response was invalid.
    if (offer.state == InvitationState.ringing) {
      await outcome.onError<RingfleetException>((error, _) => throw _rejection(error.code, error.message));
    }
    shown
      ..response = invitation.response
      ..state = RtmRemoteInvitationState.acceptSentToLocal;
  }

  Future<void> refuseRemoteInvitation(RemoteInvitation invitation) async {
    final (offer, shown) = _ringing(invitation);
    shown.response = invitation.response;
    unawaited(offer.refuse(invitation.response ?? ''));
  }

  Future<void> release() async => onRemoteInvitationReceived = null;

  static bool _wasSent(LocalInvitation invitation) => invitation.state != RtmLocalInvitationState.idle;

  (IncomingInvitation, RemoteInvitation) _ringing(RemoteInvitation invitation) {
    final entry = invitation.handle == 0
        ? _incoming.values.where((entry) => entry.$1.peer == invitation.callerId).lastOrNull
        : _incoming[invitation.handle];
    return switch (entry?.$1.state) {
      InvitationState.ringing => entry!,
      InvitationState.accepting => throw _rejection(ErrorCode.alreadyAccept),
      _ => throw _rejection(ErrorCode.alreadyEnd),
    };
  }

  void _rang(LocalInvitation invitation) {
    if (invitation.state != RtmLocalInvitationState.sentToRemote) return;
    invitation.state = RtmLocalInvitationState.receivedByRemote;
    // An exception of the app must not suppress the callback that may follow.
    Zone.current.runGuarded(() => onLocalInvitationReceivedByPeer?.call(invitation));
  }

  void _localEnded(LocalInvitation invitation, Outcome outcome) {
    _outgoing.remove(invitation.handle);
    if (outcome is Accepted || outcome is Refused) _rang(invitation);
    switch (outcome) {
      case Accepted(:final response):
        invitation
          ..state = RtmLocalInvitationState.acceptedByRemote
          ..response = response;
        onLocalInvitationAccepted?.call(invitation, response);
      case Refused(:final response):
        invitation
          ..state = RtmLocalInvitationState.refusedByLocal
          ..response = response;
        onLocalInvitationRefused?.call(invitation, response);
      case Canceled():
        invitation.state = RtmLocalInvitationState.canceled;
        onLocalInvitationCanceled?.call(invitation);
      case Failed(:final code) when _requestCodes.containsKey(code):
        invitation.state = RtmLocalInvitationState.idle; // It was never sent, so it may be sent again.
      case Failed(:final code):
        invitation.state = RtmLocalInvitationState.failure;
        onLocalInvitationFailure?.call(invitation, _failureCodes[code] ?? 3);
    }
  }

  void _received(IncomingInvitation offer) {
    // The app may have removed its callback and set it again.
    if (_incoming.values.any((entry) => entry.$1 == offer)) return;
    final invitation = RemoteInvitation.fromJson({
      'callerId': offer.peer,
      'content': offer.content,
      'channelId': offer.channelId,
      'response': '',
      'state': RtmRemoteInvitationState.invitationReceived.toJson(),
      'hashCode': ++_lastHandle,
    });
    _incoming[invitation.handle] = (offer, invitation);
    offer.ended.then((outcome) => _remoteEnded(invitation, outcome));
    _onReceived?.call(invitation);
  }

  void _remoteEnded(RemoteInvitation invitation, Outcome outcome) {
    _incoming.remove(invitation.handle);
    switch (outcome) {
      case Accepted():
        invitation.state = RtmRemoteInvitationState.accepted;
        onRemoteInvitationAccepted?.call(invitation);
      case Refused():
        invitation.state = RtmRemoteInvitationState.refused;
        onRemoteInvitationRefused?.call(invitation);
      case Canceled():
        invitation.state = RtmRemoteInvitationState.canceled;
        onRemoteInvitationCanceled?.call(invitation);
      case Failed(:final code):
        invitation.state = RtmRemoteInvitationState.failure;
        onRemoteInvitationFailure?.call(invitation, _failureCodes[code] ?? 3);
    }
  }
}
