/// Why a request, a connection or an invitation has failed, by its name in docs/codes.md.
///
/// Newer nodes may send other codes, so a `switch` needs a default case.
extension type const ErrorCode(String name) {
  // Failures of an invitation that was sent.
  static const remoteOffline = ErrorCode('REMOTE_OFFLINE');
  static const remoteNoResponse = ErrorCode('REMOTE_NO_RESPONSE');
  static const expire = ErrorCode('EXPIRE');
  static const localOffline = ErrorCode('LOCAL_OFFLINE');
  static const acceptFailure = ErrorCode('ACCEPT_FAILURE');

  // Requests that were not carried out.
  static const notLoggedIn = ErrorCode('NOT_LOGGED_IN');
  static const invalidArgument = ErrorCode('INVALID_ARGUMENT');
  static const notStarted = ErrorCode('NOT_STARTED');
  static const alreadyEnd = ErrorCode('ALREADY_END');
  static const alreadyAccept = ErrorCode('ALREADY_ACCEPT');
  static const alreadySent = ErrorCode('ALREADY_SENT');
  static const limitExceeded = ErrorCode('LIMIT_EXCEEDED');
  static const notFound = ErrorCode('NOT_FOUND');
  static const forbidden = ErrorCode('FORBIDDEN');
  static const unavailable = ErrorCode('UNAVAILABLE');

  // The ends of a connection that apps usually handle.
  static const replaced = ErrorCode('REPLACED');
  static const tokenExpired = ErrorCode('TOKEN_EXPIRED');
  static const remoteLogin = ErrorCode('REMOTE_LOGIN');
  static const loggedOut = ErrorCode('LOGGED_OUT');
  static const unauthorized = ErrorCode('UNAUTHORIZED');
  static const badLogin = ErrorCode('BAD_LOGIN');

  /// The connection could not be opened, or broke.
  static const unreachable = ErrorCode('UNREACHABLE');

  /// The node, or the receiver of a message, did not answer in time.
  static const timeout = ErrorCode('TIMEOUT');

  /// The app's token function has thrown.
  static const token = ErrorCode('TOKEN');
}

/// The only exception that this library throws.
final class RingfleetException implements Exception {
  const RingfleetException(this.code, this.message, {this.cause, this.retryAfter});

  final ErrorCode code;

  /// A description for developers.
  final String message;

  /// The rule that was applied, such as `TOKEN_EXPIRED`, if there is more detail than [code] gives.
  final String? cause;

  /// How long to wait before another attempt, if that is known.
  final Duration? retryAfter;

  @override
  String toString() {
    // The messages of a node begin with the code.
    final prefix = '${code.name}: ';
    final text = message.startsWith(prefix) ? message.substring(prefix.length) : message;
    return 'RingfleetException(${code.name}): $text';
  }
}
