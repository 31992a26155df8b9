import 'enums.dart';

/// An invitation that this user sends. Set [content] and [channelId] before it is sent.
class LocalInvitation {
  LocalInvitation.fromJson(Map<dynamic, dynamic> json)
    : calleeId = json['calleeId'] as String,
      content = json['content'] as String?,
      response = json['response'] as String?,
      channelId = json['channelId'] as String?,
      state = RtmLocalInvitationState.values[json['state'] as int? ?? 0],
      handle = json['hashCode'] as int? ?? 0;

  String calleeId;
  String? content;
  String? response;
  String? channelId;
  RtmLocalInvitationState state;

  /// Identifies the invitation and its copies. If the handle is 0, the invitation is found by [calleeId], as in version
  /// 1.1.
  int handle;

  Map<String, dynamic> toJson() => {
    'calleeId': calleeId,
    'content': content,
    'response': response,
    'channelId': channelId,
    'state': state.toJson(),
    'hashCode': handle,
  };
}

/// An invitation that this user has received. Set [response] before it is accepted or refused.
class RemoteInvitation {
  RemoteInvitation.fromJson(Map<dynamic, dynamic> json)
    : callerId = json['callerId'] as String,
      content = json['content'] as String?,
      response = json['response'] as String?,
      channelId = json['channelId'] as String?,
      state = RtmRemoteInvitationState.values[json['state'] as int? ?? 0],
      handle = json['hashCode'] as int? ?? 0;

  String callerId;
  String? content;
  String? response;
  String? channelId;
  RtmRemoteInvitationState state;

  /// Identifies the invitation and its copies. If the handle is 0, the invitation is found by [callerId], as in version
  /// 1.1.
  int handle;

  Map<String, dynamic> toJson() => {
    'callerId': callerId,
    'content': content,
    'response': response,
    'channelId': channelId,
    'state': state.toJson(),
    'hashCode': handle,
  };
}

typedef AgoraRtmLocalInvitation = LocalInvitation;
typedef AgoraRtmRemoteInvitation = RemoteInvitation;
