import 'dart:typed_data';

import 'package:ringfleet/platform.dart';

import 'call_manager.dart';
import 'common_client.dart';
import 'enums.dart';
import 'invitations.dart';
import 'link.dart';
import 'message.dart';
import 'presence.dart';
import 'unsupported.dart';

/// The client of version 1.5, including the names that it has kept from version 1.1.
class AgoraRtmClient extends CommonClient {
  AgoraRtmClient._(this._link) : _calls = newCallManager(_link), super(_link) {
    _presence = Presence(_link, (changes) => onPeersOnlineStatusChanged?.call(changes));
    _link
      ..onState = ((state, reason) => onConnectionStateChanged2?.call(state, reason))
      ..onTokenExpiring = () => onTokenPrivilegeWillExpire?.call();
  }

  /// Creates a client for the node at [address], such as `wss://ring.example.com`. An app id is rejected.
  static Future<AgoraRtmClient> createInstance(String address, {Network? network, Clock? clock}) async =>
      AgoraRtmClient._(Link(address, network, clock));

  static Future<String> getSdkVersion() async => 'ringfleet';

  /// Has no effect.
  static Future<void> setRtmServiceContext(RtmServiceContext context) async {}

  final Link _link;
  final AgoraRtmCallManager _calls;
  late final Presence _presence;

  void Function(RtmConnectionState state, RtmConnectionChangeReason reason)? onConnectionStateChanged2;

  /// The token expires in about a minute, so call [renewToken].
  void Function()? onTokenPrivilegeWillExpire;

  /// The client polls every 5 seconds, so it misses changes that last less than that.
  void Function(Map<String, RtmPeerOnlineState> peersStatus)? onPeersOnlineStatusChanged;

  AgoraRtmCallManager getRtmCallManager() => _calls;

  Future<void> release() => destroy();

  RtmMessage createTextMessage(String text) => RtmMessage.fromText(text);

  RtmMessage createRawMessage(Uint8List raw, String? description) => RtmMessage.fromRaw(raw, description ?? '');

  Future<void> sendMessageToPeer2(String peerId, RtmMessage message, [SendMessageOptions? options]) =>
      sendMessageToPeer(peerId, message);

  Future<Map<String, RtmPeerOnlineState>> queryPeersOnlineStatus(List<String> peerIds) async => {
    for (final MapEntry(key: user, value: online) in (await _link.online(peerIds)).entries)
      user: online ? RtmPeerOnlineState.online : RtmPeerOnlineState.offline,
  };

  Future<void> subscribePeersOnlineStatus(List<String> peerIds) async => _presence.add(peerIds);

  Future<void> unsubscribePeersOnlineStatus(List<String> peerIds) async => _presence.remove(peerIds);

  Future<List<String>> queryPeersBySubscriptionOption(RtmPeerSubscriptionOption option) async => _presence.users;

  // The names of version 1.1.

  set onConnectionStateChanged(void Function(int state, int reason)? callback) =>
      onConnectionStateChanged2 = (state, reason) => callback?.call(state.toJson(), reason.toJson());

  set onLocalInvitationReceivedByPeer(void Function(LocalInvitation invitation)? callback) =>
      _calls.onLocalInvitationReceivedByPeer = callback;

  set onLocalInvitationAccepted(void Function(LocalInvitation invitation, String response)? callback) =>
      _calls.onLocalInvitationAccepted = callback;

  set onLocalInvitationRefused(void Function(LocalInvitation invitation, String response)? callback) =>
      _calls.onLocalInvitationRefused = callback;

  set onLocalInvitationCanceled(void Function(LocalInvitation invitation)? callback) =>
      _calls.onLocalInvitationCanceled = callback;

  set onLocalInvitationFailure(void Function(LocalInvitation invitation, int errorCode)? callback) =>
      _calls.onLocalInvitationFailure = callback;

  set onRemoteInvitationReceivedByPeer(void Function(RemoteInvitation invitation)? callback) =>
      _calls.onRemoteInvitationReceived = callback;

  set onRemoteInvitationAccepted(void Function(RemoteInvitation invitation)? callback) =>
      _calls.onRemoteInvitationAccepted = callback;

  set onRemoteInvitationRefused(void Function(RemoteInvitation invitation)? callback) =>
      _calls.onRemoteInvitationRefused = callback;

  set onRemoteInvitationCanceled(void Function(RemoteInvitation invitation)? callback) =>
      _calls.onRemoteInvitationCanceled = callback;

  set onRemoteInvitationFailure(void Function(RemoteInvitation invitation, int errorCode)? callback) =>
      _calls.onRemoteInvitationFailure = callback;

  Future<void> sendLocalInvitation(Map<String, dynamic> arguments) =>
      _calls.sendLocalInvitation(LocalInvitation.fromJson(arguments));

  Future<void> cancelLocalInvitation(Map<String, dynamic> arguments) =>
      _calls.cancelLocalInvitation(LocalInvitation.fromJson(arguments));

  Future<void> acceptRemoteInvitation(Map<String, dynamic> arguments) =>
      _calls.acceptRemoteInvitation(RemoteInvitation.fromJson(arguments));

  Future<void> refuseRemoteInvitation(Map<String, dynamic> arguments) =>
      _calls.refuseRemoteInvitation(RemoteInvitation.fromJson(arguments));
}
