import 'package:ringfleet/platform.dart';

import 'call_manager.dart';
import 'common_client.dart';
import 'exceptions.dart';
import 'invitations.dart' show LocalInvitation, RemoteInvitation;
import 'link.dart';

/// The client of version 1.1. It finds an invitation by the id of its peer.
class AgoraRtmClient extends CommonClient {
  AgoraRtmClient._(this._link) : _calls = newCallManager(_link), super(_link) {
    _link.onState = (state, reason) => onConnectionStateChanged?.call(state.toJson(), reason.toJson());
    _calls
      ..onLocalInvitationReceivedByPeer = ((i) => onLocalInvitationReceivedByPeer?.call(_local(i)))
      ..onLocalInvitationAccepted = ((i, _) => onLocalInvitationAccepted?.call(_local(i)))
      ..onLocalInvitationRefused = ((i, _) => onLocalInvitationRefused?.call(_local(i)))
      ..onLocalInvitationCanceled = ((i) => onLocalInvitationCanceled?.call(_local(i)))
      ..onLocalInvitationFailure = ((i, code) => onLocalInvitationFailure?.call(_local(i), code))
      ..onRemoteInvitationAccepted = ((i) => onRemoteInvitationAccepted?.call(_remote(i)))
      ..onRemoteInvitationRefused = ((i) => onRemoteInvitationRefused?.call(_remote(i)))
      ..onRemoteInvitationCanceled = ((i) => onRemoteInvitationCanceled?.call(_remote(i)))
      ..onRemoteInvitationFailure = ((i, code) => onRemoteInvitationFailure?.call(_remote(i), code));
  }

  /// Creates a client for the node at [address], such as `wss://ring.example.com`. An app id is rejected.
  static Future<AgoraRtmClient> createInstance(String address, {Network? network, Clock? clock}) async =>
      AgoraRtmClient._(Link(address, network, clock));

  static Future<String> getSdkVersion() async => 'ringfleet';

  final Link _link;
  final AgoraRtmCallManager _calls;
  void Function(AgoraRtmRemoteInvitation invitation)? _onReceived;

  void Function(int state, int reason)? onConnectionStateChanged;
  void Function(AgoraRtmLocalInvitation invitation)? onLocalInvitationReceivedByPeer;
  void Function(AgoraRtmLocalInvitation invitation)? onLocalInvitationAccepted;
  void Function(AgoraRtmLocalInvitation invitation)? onLocalInvitationRefused;
  void Function(AgoraRtmLocalInvitation invitation)? onLocalInvitationCanceled;
  void Function(AgoraRtmLocalInvitation invitation, int errorCode)? onLocalInvitationFailure;
  void Function(AgoraRtmRemoteInvitation invitation)? onRemoteInvitationAccepted;
  void Function(AgoraRtmRemoteInvitation invitation)? onRemoteInvitationRefused;
  void Function(AgoraRtmRemoteInvitation invitation)? onRemoteInvitationCanceled;
  void Function(AgoraRtmRemoteInvitation invitation, int errorCode)? onRemoteInvitationFailure;

  /// An invitation has arrived. While this is null, invitations wait for it.
  void Function(AgoraRtmRemoteInvitation invitation)? get onRemoteInvitationReceivedByPeer => _onReceived;

  set onRemoteInvitationReceivedByPeer(void Function(AgoraRtmRemoteInvitation invitation)? callback) {
    _onReceived = callback;
    _calls.onRemoteInvitationReceived = callback == null ? null : (invitation) => callback(_remote(invitation));
  }

  // In version 1.1 these four return a dynamic value. An app that uses it does not compile against `Future<void>`.

  @override
  Future<dynamic> login(String? token, String userId) => super.login(token, userId);

  @override
  Future<dynamic> logout() => super.logout();

  @override
  Future<dynamic> renewToken(String token) => super.renewToken(token);

  @override
  Future<dynamic> setLog(int level, int size, String path) => super.setLog(level, size, path);

  /// The values are true and false.
  Future<Map<String, dynamic>> queryPeersOnlineStatus(List<String> peerIds) => _link.online(peerIds);

  Future<void> sendLocalInvitation(Map<dynamic, dynamic> arguments) =>
      _asClient(_calls.sendLocalInvitation(LocalInvitation.fromJson(arguments)));

  Future<void> cancelLocalInvitation(Map<dynamic, dynamic> arguments) =>
      _asClient(_calls.cancelLocalInvitation(LocalInvitation.fromJson(arguments)));

  Future<void> acceptRemoteInvitation(Map<dynamic, dynamic> arguments) =>
      _asClient(_calls.acceptRemoteInvitation(RemoteInvitation.fromJson(arguments)));

  Future<void> refuseRemoteInvitation(Map<dynamic, dynamic> arguments) =>
      _asClient(_calls.refuseRemoteInvitation(RemoteInvitation.fromJson(arguments)));

  static Future<void> _asClient(Future<void> request) => request.onError<AgoraRtmCallManagerException>(
    (error, _) => throw AgoraRtmClientException(error.reason, error.code),
  );

  static AgoraRtmLocalInvitation _local(LocalInvitation i) => AgoraRtmLocalInvitation.fromJson(i.toJson());

  static AgoraRtmRemoteInvitation _remote(RemoteInvitation i) => AgoraRtmRemoteInvitation.fromJson(i.toJson());
}

class AgoraRtmLocalInvitation {
  AgoraRtmLocalInvitation(this.calleeId, {this.content, this.response, this.channelId, this.state = 0});

  AgoraRtmLocalInvitation.fromJson(Map<dynamic, dynamic> json)
    : calleeId = json['calleeId'] as String,
      content = json['content'] as String?,
      response = json['response'] as String?,
      channelId = json['channelId'] as String?,
      state = json['state'] as int? ?? 0;

  String calleeId;
  String? content;
  String? response;
  String? channelId;

  /// A LocalInvitationState of docs/codes.md.
  int state;

  Map<String, dynamic> toJson() => {
    'calleeId': calleeId,
    'content': content,
    'response': response,
    'channelId': channelId,
    'state': state,
  };

  @override
  String toString() => '${toJson()}';
}

class AgoraRtmRemoteInvitation {
  AgoraRtmRemoteInvitation(this.callerId, {this.content, this.response, this.channelId, this.state = 0});

  AgoraRtmRemoteInvitation.fromJson(Map<dynamic, dynamic> json)
    : callerId = json['callerId'] as String,
      content = json['content'] as String?,
      response = json['response'] as String?,
      channelId = json['channelId'] as String?,
      state = json['state'] as int? ?? 0;

  String callerId;
  String? content;
  String? response;
  String? channelId;

  /// A RemoteInvitationState of docs/codes.md.
  int state;

  Map<String, dynamic> toJson() => {
    'callerId': callerId,
    'content': content,
    'response': response,
    'channelId': channelId,
    'state': state,
  };

  @override
  String toString() => '${toJson()}';
}
