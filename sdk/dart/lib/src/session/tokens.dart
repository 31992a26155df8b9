import 'dart:async';

/// The app's functions that return tokens.
final class Tokens {
  Tokens(this._usual, this._fresh);

  final FutureOr<String> Function()? _usual;
  final FutureOr<String> Function()? _fresh;

  /// Whether a node has refused the last token. It outlasts the session, because the app's cache does, too.
  bool wasRefused = false;

  bool get exist => _usual != null || _fresh != null;

  /// Returns the next token, which is empty if the app has no function.
  FutureOr<String> next() => (wasRefused ? _fresh ?? _usual : _usual ?? _fresh)?.call() ?? '';
}
