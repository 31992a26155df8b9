/// The interface of agora_rtm 1.1 on ringfleet. This library is not a product of Agora.
///
/// Version 1.5 has changed the types of some names, so the two versions cannot share one library.
library;

export 'src/client_v1_1.dart';
export 'src/exceptions.dart' show AgoraRtmChannelException, AgoraRtmClientException;
export 'src/message.dart' show AgoraRtmMessage;
export 'src/unsupported.dart' show AgoraRtmChannel, AgoraRtmChannelAttribute, AgoraRtmMember;
