import 'package:ringfleet/ringfleet.dart';

import 'exceptions.dart';
import 'link.dart';
import 'message.dart';
import 'unsupported.dart';

/// The members that are the same in both versions. The methods fail with an [AgoraRtmClientException].
abstract class CommonClient with UnsupportedMethods {
  CommonClient(this._link) {
    _messages = _link.feed((client) => client.messages, (message) {
      final decoded = decodeMessage(message.text)
        ..serverReceivedTs = _link.clock.now.millisecondsSinceEpoch
        ..isOfflineMessage = false;
      _onMessage?.call(decoded, message.from);
    });
    _link.onTokenExpired = () => onTokenExpired?.call();
  }

  static const _messageCodes = {'TIMEOUT': 2, 'LIMIT_EXCEEDED': 5, 'INVALID_ARGUMENT': 6, 'MESSAGE_TEXT': 7};

  final Link _link;
  late final Feed<TextMessage> _messages;
  void Function(RtmMessage message, String peerId)? _onMessage;

  /// This callback is never called.
  void Function(dynamic error)? onError;

  /// The connection was lost because of its token. The client reconnects after [renewToken].
  void Function()? onTokenExpired;

  /// While this is null, the device confirms no message.
  void Function(RtmMessage message, String peerId)? get onMessageReceived => _onMessage;

  set onMessageReceived(void Function(RtmMessage message, String peerId)? callback) {
    _onMessage = callback;
    _messages.isOn = callback != null;
  }

  /// Logs in with a JWT of your server. A node in development mode needs no token.
  Future<void> login(String? token, String userId) => _link.login(token, userId);

  Future<void> logout() => _link.logout();

  Future<void> renewToken(String token) => _link.renewToken(token);

  /// Fails with the code 3 if the peer is offline. The message is not stored, whatever the options say.
  Future<void> sendMessageToPeer(String peerId, RtmMessage message, [bool? offline, bool? historical]) async {
    final delivered = await translated(_messageCodes, () => _link.client.sendMessage(peerId, encodeMessage(message)));
    if (!delivered) throw AgoraRtmClientException('the peer is offline', 3);
  }

  /// Logs out if the client is logged in.
  Future<void> destroy() => _link.client.close();
}
