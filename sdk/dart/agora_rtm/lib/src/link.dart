import 'dart:async';

import 'package:ringfleet/platform.dart';
import 'package:ringfleet/ringfleet.dart';
// ignore: implementation_imports, because the two packages are released together
import 'package:ringfleet/src/session/agora.dart';

import 'enums.dart';
import 'exceptions.dart';

/// The login and the token of one agora_rtm client. Each login has a [Client] of its own, because the user is known
/// only at the login.
final class Link {
  Link(this._address, this._network, Clock? clock) : clock = clock ?? Clock.system() {
    if (RegExp(r'^[0-9a-fA-F]{32}$').hasMatch(_address)) {
      throw AgoraRtmClientException('pass the address of a node, like wss://ring.example.com, not an app id', 4);
    }
    try {
      client = Client(_address, network: _network, clock: clock);
    } on RingfleetException catch (error) {
      throw AgoraRtmClientException(error.message, 4);
    }
  }

  static const _loginCodes = {
    'INVALID_ARGUMENT': 3,
    'BAD_LOGIN': 3,
    'UNAUTHORIZED': 5,
    'TOKEN_EXPIRED': 6,
    'TIMEOUT': 9,
    'UNREACHABLE': 9,
    'LOGGED_OUT': 9,
  };
  static const _renewCodes = {'LIMIT_EXCEEDED': 4, 'TOKEN_EXPIRED': 5, 'UNAUTHORIZED': 6};
  static const _loginTimeout = Duration(seconds: 10);

  final String _address;
  final Network? _network;
  final Clock clock;
  final _feeds = <Feed<Object?>>[];

  /// The client of the last login. Before the first login it has no user, and rejects all requests.
  late Client client;
  void Function(RtmConnectionState state, RtmConnectionChangeReason reason)? onState;
  void Function()? onTokenExpired;
  void Function()? onTokenExpiring;

  var _token = '';

  /// Whether [_token] was sent to a node.
  var _tokenUsed = false;

  /// The token that a node has refused last. It keeps [onTokenExpired] from being called twice for one token.
  String? _refusedToken;

  /// Set while a reconnect waits for the app's next token.
  Completer<void>? _renewed;

  /// Stays true when the node ends the session, because apps respond to that with a logout.
  var _loggedIn = false;

  Client get loggedInClient =>
      _loggedIn && client.connection != ConnectionStatus.disconnected ? client : throw _notLoggedIn();

  /// Returns a [Feed] that follows the given stream of whichever client is current.
  Feed<T> feed<T>(Stream<T> Function(Client client) streamOf, void Function(T event) onEvent) {
    final feed = Feed._(() => streamOf(client).listen(onEvent));
    _feeds.add(feed);
    return feed;
  }

  Future<void> login(String? token, String user) => translated(_loginCodes, () async {
    client.networkChanged(); // An app that a push has woken logs in again, and its connection may be dead.
    if (client.connection != ConnectionStatus.disconnected) {
      throw AgoraRtmClientException('the client is already logged in: call logout() first', 8);
    }
    final next = client = Client(
      _address,
      user: user,
      token: _nextToken,
      onTokenExpiring: () => onTokenExpiring?.call(),
      network: _network,
      clock: clock,
    )..connectionChanges.listen(_changed);
    failLoginAtOnce(next);
    _token = token ?? '';
    _loggedIn = false;
    _renewed = null;
    _refusedToken = null;
    for (final feed in _feeds) {
      feed._restart();
    }
    // Without this timer, the client would repeat the login for as long as the node is overloaded.
    final timer = clock.timer(_loginTimeout, next.logout);
    await next.login().whenComplete(timer.cancel);
  });

  Future<void> logout() async {
    if (!_loggedIn && client.connection == ConnectionStatus.disconnected) throw _notLoggedIn();
    _loggedIn = false;
    await client.logout();
  }

  Future<void> renewToken(String token) => translated(_renewCodes, () async {
    final client = loggedInClient;
    if (token.isEmpty) throw AgoraRtmClientException('the token is empty', 2);
    await client.renewToken(token);
    _token = token;
    _tokenUsed = client.connection == ConnectionStatus.connected;
    _renewed?.complete();
    _renewed = null;
  });

  Future<Map<String, bool>> online(List<String> users) async {
    const codes = {'INVALID_ARGUMENT': 2, 'TIMEOUT': 4, 'LIMIT_EXCEEDED': 5};
    final states = await translated(codes, () => client.presence(users, withActivity: false));
    // An invitation may still reach a user whose state is unknown, but not a user who is missing from the answer.
    return {for (final user in users) user: states.containsKey(user) && states[user]?.online != false};
  }

  Future<String> _nextToken() async {
    if (_tokenUsed && _hasExpired(client.connectionError)) {
      if (_renewed == null) scheduleMicrotask(() => onTokenExpired?.call());
      await (_renewed ??= Completer()).future;
    } else if (_tokenUsed && _loggedIn && client.connectionError?.code == ErrorCode.unauthorized) {
      // Perhaps its key was withdrawn. Reconnects go on with it, so the session ends unless the app renews it.
      if (_refusedToken != _token) scheduleMicrotask(() => onTokenExpired?.call());
      _refusedToken = _token;
    }
    _tokenUsed = true;
    return _token;
  }

  void _changed(ConnectionChange change) {
    final error = change.error;
    _loggedIn |= change.status == ConnectionStatus.connected;
    final (state, reason) = switch (change.status) {
      ConnectionStatus.connecting => (RtmConnectionState.connecting, RtmConnectionChangeReason.login),
      ConnectionStatus.connected => (RtmConnectionState.connected, RtmConnectionChangeReason.loginSuccess),
      ConnectionStatus.reconnecting ||
      ConnectionStatus.suspended => (RtmConnectionState.reconnecting, RtmConnectionChangeReason.interrupt),
      _ when error == null => (RtmConnectionState.disconnected, RtmConnectionChangeReason.logout),
      _ when _loggedIn => (RtmConnectionState.aborted, _abortReason(error)),
      _ when _loginCodes[error.code.name] == 9 => (
        RtmConnectionState.disconnected,
        RtmConnectionChangeReason.loginTimeout,
      ),
      _ => (RtmConnectionState.disconnected, RtmConnectionChangeReason.loginFailure),
    };
    onState?.call(state, reason);
  }

  static RtmConnectionChangeReason _abortReason(RingfleetException error) => switch (error.code) {
    ErrorCode.remoteLogin => RtmConnectionChangeReason.remoteLogin,
    ErrorCode.unauthorized => RtmConnectionChangeReason.tokenExpired,
    _ => RtmConnectionChangeReason.bannedByServer,
  };

  static bool _hasExpired(RingfleetException? error) =>
      error?.code == ErrorCode.tokenExpired || error?.cause == 'TOKEN_EXPIRED';

  static Exception _notLoggedIn() => AgoraRtmClientException('call login() first', notLoggedInCode);
}

/// A subscription that exists only while the app has set its callback, because the device confirms arriving calls and
/// messages as soon as there is a listener. The subscription moves to the client of each new login.
final class Feed<T> {
  Feed._(this._listen);

  final StreamSubscription<T> Function() _listen;
  StreamSubscription<T>? _subscription;

  set isOn(bool on) {
    if (on) {
      _subscription ??= _listen();
    } else {
      _subscription?.cancel();
      _subscription = null;
    }
  }

  void _restart() {
    final wasOn = _subscription != null;
    isOn = false;
    isOn = wasOn;
  }
}
