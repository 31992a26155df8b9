import '../exception.dart';

/// The code with which a node ends a connection (docs/codes.md).
extension type const Ending(int code) {
  static const shutdown = Ending(4000);
  static const replaced = Ending(4005);
  static const unauthorized = Ending(4502);

  /// Returns null for a code that does not come from a node.
  static Ending? from(int? code) => code != null && code >= 4000 && code < 5000 ? Ending(code) : null;

  /// Whether the client must not reconnect by itself.
  bool get isFinal => code >= 4500;

  /// The name, or the number if this client does not know the code.
  ErrorCode get name => ErrorCode((isFinal ? _final : _temporary).elementAtOrNull(code % 500) ?? '$code');

  static const _temporary = [
    'SHUTDOWN',
    'SLOW_READER',
    'IDLE',
    'OVERLOADED',
    'LOGIN_TIMEOUT',
    'REPLACED',
    'INTERNAL',
    'TOKEN_EXPIRED',
  ];

  static const _final = [
    'REMOTE_LOGIN',
    'LOGGED_OUT',
    'UNAUTHORIZED',
    'BAD_FRAME',
    'FRAME_TOO_LARGE',
    'RATE_EXCEEDED',
    'BAD_VERSION',
    'BAD_LOGIN',
    'TOO_MANY_DEVICES',
    'ORIGIN_REFUSED',
  ];
}
