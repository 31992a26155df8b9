/// The interface of agora_rtm 1.5 on ringfleet. This library is not a product of Agora.
///
/// An app keeps its code, and gives `createInstance` the address of a node in place of an app id.
library;

export 'src/call_manager.dart' show AgoraRtmCallManager;
export 'src/client.dart';
export 'src/enums.dart';
export 'src/exceptions.dart' show AgoraRtmCallManagerException, AgoraRtmChannelException, AgoraRtmClientException;
export 'src/invitations.dart';
export 'src/message.dart' show AgoraRtmMessage, RtmMessage, SendMessageOptions;
export 'src/unsupported.dart' hide UnsupportedMethods;
