import 'dart:convert';
import 'dart:typed_data';

import 'enums.dart';

/// A peer message. It has the members of both versions.
class RtmMessage {
  RtmMessage(this.text, int ts, bool offline) : serverReceivedTs = ts, isOfflineMessage = offline;

  RtmMessage.fromText(String text, {int ts = 0, bool offline = false}) : this(text, ts, offline);

  RtmMessage.fromRaw(this.rawMessage, this.text) : messageType = RtmMessageType.raw;

  factory RtmMessage.fromJson(Map<dynamic, dynamic> json) =>
      RtmMessage(
          json['text'] as String,
          (json['serverReceivedTs'] ?? json['ts']) as int? ?? 0,
          (json['isOfflineMessage'] ?? json['offline']) == true,
        )
        ..rawMessage = json['rawMessage'] as Uint8List?
        ..messageType = RtmMessageType.values[json['messageType'] as int? ?? 1];

  /// The text, or the description of a raw message.
  String text;
  Uint8List? rawMessage;
  RtmMessageType messageType = RtmMessageType.text;

  /// When this device received the message, in milliseconds since 1970.
  int? serverReceivedTs;

  /// Never true for a received message, because nodes store no messages.
  bool? isOfflineMessage;

  int get ts => serverReceivedTs ?? 0;
  bool get offline => isOfflineMessage ?? false;

  Map<String, dynamic> toJson() => {
    'text': text,
    'rawMessage': rawMessage,
    'messageType': messageType.toJson(),
    'serverReceivedTs': serverReceivedTs,
    'isOfflineMessage': isOfflineMessage,
    'ts': ts,
    'offline': offline,
  };

  @override
  String toString() => '{text: $text, ts: $ts, offline: $offline}';
}

typedef AgoraRtmMessage = RtmMessage;

/// These options have no effect.
class SendMessageOptions {
  SendMessageOptions({this.enableOfflineMessaging, this.enableHistoricalMessaging});

  bool? enableOfflineMessaging;
  bool? enableHistoricalMessaging;
}

// Nodes carry only text without U+0000. An ordinary text goes as it is, so that all clients can read it. Any other
// message goes as the marker and JSON, in the same way as in ringfleet/rtm for JavaScript.
const _marker = '\u0001';

String encodeMessage(RtmMessage message) {
  final RtmMessage(:text, :rawMessage) = message;
  if (message.messageType == RtmMessageType.raw) {
    return _marker + jsonEncode({'raw': base64Encode(rawMessage ?? []), 'description': text});
  }
  final isPlain = !text.startsWith(_marker) && !text.runes.any((r) => r == 0 || (r >= 0xd800 && r <= 0xdfff));
  return isPlain ? text : _marker + jsonEncode({'text': text});
}

RtmMessage decodeMessage(String encoded) {
  try {
    switch (encoded.startsWith(_marker) ? jsonDecode(encoded.substring(1)) : null) {
      case {'text': final String text}:
        return RtmMessage.fromText(text);
      case {'raw': final String raw, 'description': final String description}:
        return RtmMessage.fromRaw(base64Decode(raw), description);
    }
  } on FormatException {
    // Another client has sent a text that happens to begin with the marker.
  }
  return RtmMessage.fromText(encoded);
}
