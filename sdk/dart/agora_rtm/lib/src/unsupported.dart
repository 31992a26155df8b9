// Channels, attributes and logs. They exist so that an app compiles. Methods that would need a service fail with the
// code 1, and settings have no effect.

import 'enums.dart';
import 'exceptions.dart';
import 'message.dart';

class AgoraRtmChannel {
  AgoraRtmChannel._(this.channelId);

  final String channelId;
  void Function(dynamic error)? onError;
  void Function(int memberCount)? onMemberCountUpdated;
  void Function(List<RtmChannelAttribute> attributes)? onAttributesUpdated;
  void Function(RtmMessage message, RtmChannelMember fromMember)? onMessageReceived;
  void Function(RtmChannelMember member)? onMemberJoined;
  void Function(RtmChannelMember member)? onMemberLeft;

  String getId() => channelId;
  Future<void> join() => _fail();
  Future<void> sendMessage(RtmMessage message, [bool? offline, bool? historical]) => _fail();
  Future<void> sendMessage2(RtmMessage message, [SendMessageOptions? options]) => _fail();
  Future<List<RtmChannelMember>> getMembers() => _fail();
  Future<void> leave() async {}
  Future<void> close() async {}
  Future<void> release() async {}

  Future<T> _fail<T>() async => throw AgoraRtmChannelException('ringfleet has no channels: it carries only calls', 1);
}

mixin UnsupportedMethods {
  Future<AgoraRtmChannel?> createChannel(String channelId) async => AgoraRtmChannel._(channelId);
  Future<void> releaseChannel(String channelId) async {}
  Future<List<RtmChannelMemberCount>> getChannelMemberCount(List<String> channelIds) => _fail();

  Future<void> setLocalUserAttributes(List<Map<String, String>> attributes) => _fail();
  Future<void> setLocalUserAttributes2(List<RtmAttribute> attributes) => _fail();
  Future<void> addOrUpdateLocalUserAttributes(List<Map<String, String>> attributes) => _fail();
  Future<void> addOrUpdateLocalUserAttributes2(List<RtmAttribute> attributes) => _fail();
  Future<void> deleteLocalUserAttributesByKeys(List<String> keys) => _fail();
  Future<void> clearLocalUserAttributes() => _fail();
  Future<Map<String, dynamic>> getUserAttributes(String userId) => _fail();
  Future<List<RtmAttribute>> getUserAttributes2(String userId) => _fail();
  Future<Map<String, dynamic>> getUserAttributesByKeys(String userId, List<String> keys) => _fail();
  Future<List<RtmAttribute>> getUserAttributesByKeys2(String userId, List<String> keys) => _fail();

  Future<void> setChannelAttributes(String id, List<RtmChannelAttribute> all, bool notify) => _fail();
  Future<void> setChannelAttributes2(String id, List<RtmChannelAttribute> all, [ChannelAttributeOptions? o]) => _fail();
  Future<void> addOrUpdateChannelAttributes(String id, List<RtmChannelAttribute> some, bool notify) => _fail();
  Future<void> addOrUpdateChannelAttributes2(String id, List<RtmChannelAttribute> some, [ChannelAttributeOptions? o]) =>
      _fail();
  Future<void> deleteChannelAttributesByKeys(String id, List<String> keys, bool notify) => _fail();
  Future<void> deleteChannelAttributesByKeys2(String id, List<String> keys, [ChannelAttributeOptions? o]) => _fail();
  Future<void> clearChannelAttributes(String id, bool notify) => _fail();
  Future<void> clearChannelAttributes2(String id, [ChannelAttributeOptions? o]) => _fail();
  Future<List<RtmChannelAttribute>> getChannelAttributes(String id) => _fail();
  Future<List<RtmChannelAttribute>> getChannelAttributesByKeys(String id, List<String> keys) => _fail();

  Future<void> setLog(int level, int size, String path) async {}
  Future<void> setLogFile(String filePath) async {}
  Future<void> setLogFilter(RtmLogFilter filter) async {}
  Future<void> setLogFileSize(int fileSizeInKBytes) async {}
  Future<void> setParameters(String parameters) async {}

  Future<T> _fail<T>() async =>
      throw AgoraRtmClientException('ringfleet has no channels and no attributes: keep that data in your back end', 1);
}

class RtmChannelMember {
  RtmChannelMember(this.userId, this.channelId);

  String userId;
  String channelId;
}

class RtmChannelMemberCount {
  RtmChannelMemberCount(this.channelId, this.memberCount);

  String channelId;
  int memberCount;
}

class RtmAttribute {
  RtmAttribute(this.key, this.value);

  String key;
  String value;
}

class RtmChannelAttribute {
  RtmChannelAttribute(this.key, this.value, {this.lastUpdateUserId, this.lastUpdateTs});

  String key;
  String value;
  String? lastUpdateUserId;
  int? lastUpdateTs;

  String get userId => lastUpdateUserId ?? '';
  int get updateTs => lastUpdateTs ?? 0;
}

class ChannelAttributeOptions {
  ChannelAttributeOptions(this.enableNotificationToChannelMembers);

  bool enableNotificationToChannelMembers;
}

class RtmServiceContext {
  RtmServiceContext({this.areaCode = const [RtmAreaCode.GLOB], this.proxyType = RtmCloudProxyType.noneProxy});

  List<RtmAreaCode> areaCode;
  RtmCloudProxyType proxyType;
}

typedef AgoraRtmMember = RtmChannelMember;
typedef AgoraRtmChannelAttribute = RtmChannelAttribute;
