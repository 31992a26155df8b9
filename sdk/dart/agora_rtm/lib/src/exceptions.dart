import 'package:ringfleet/ringfleet.dart';

/// An error with the number that agora_rtm has for it. [reason] says what to do.
abstract class RtmException implements Exception {
  RtmException(this.reason, this.code);

  final String reason;
  final int code;

  Map<String, dynamic> toJson() => {'reason': reason, 'code': code};

  @override
  String toString() => '$reason (code $code)';
}

class AgoraRtmClientException extends RtmException {
  AgoraRtmClientException(super.reason, super.code);
}

class AgoraRtmCallManagerException extends RtmException {
  AgoraRtmCallManagerException(super.reason, super.code);
}

class AgoraRtmChannelException extends RtmException {
  AgoraRtmChannelException(super.reason, super.code);
}

/// The code of all methods for a missing login.
const notLoggedInCode = 102;

/// Runs [request], and translates its failure. [codes] maps causes and codes to the error numbers of agora_rtm. Any
/// other failure gets the number 1.
Future<T> translated<T>(Map<String, int> codes, Future<T> Function() request) async {
  try {
    return await request();
  } on RingfleetException catch (error) {
    final noLogin = error.code == ErrorCode.notLoggedIn || error.code == ErrorCode.loggedOut;
    final code = codes[error.cause] ?? codes[error.code.name] ?? (noLogin ? notLoggedInCode : 1);
    throw AgoraRtmClientException(error.message, code);
  }
}
