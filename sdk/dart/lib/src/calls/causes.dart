import '../exception.dart';

/// Returns the error of a join or an add that has failed with [cause].
RingfleetException callError(String cause) {
  final (code, message) = switch (cause) {
    'NOT_JOINABLE' => (ErrorCode.forbidden, 'both apps need the option joinable'),
    'GROUPS_UNSUPPORTED' => (ErrorCode.forbidden, 'all apps need the option groups'),
    'MEMBER_REMOVED' => (ErrorCode.forbidden, 'the back end has removed the user from this call'),
    'NOT_RINGING' => (ErrorCode.forbidden, 'the user does not ring'),
    'CALL_FULL' => (ErrorCode.limitExceeded, 'a call has at most 16 users'),
    'SEND_RATE' => (ErrorCode.limitExceeded, 'this user calls and joins too fast'),
    'CALL_MOVED' => (ErrorCode.notFound, 'another device has just taken over the call'),
    _ => (ErrorCode.notFound, 'the user has no such active call in which all apps are joinable'),
  };
  return RingfleetException(code, message, cause: cause);
}
