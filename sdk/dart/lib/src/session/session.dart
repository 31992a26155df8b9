import 'dart:async';

import '../connection.dart';
import '../exception.dart';
import '../platform/clock.dart';
import '../platform/log.dart';
import '../platform/network.dart';
import '../platform/program.dart';
import '../wire/bundle.dart';
import '../wire/endings.dart';
import '../wire/json.dart';
import '../wire/welcome.dart';
import 'backoff.dart';
import 'dialer.dart';
import 'liveness.dart';
import 'part.dart';
import 'scheduler.dart';
import 'tokens.dart';

const timedOut = RingfleetException(ErrorCode.timeout, 'the node did not answer in time');
const _loggedOut = RingfleetException(ErrorCode.loggedOut, 'logout() was called');

/// The session of each client. An app's own implementation of a client has none.
final sessionOf = Expando<Session>();

/// An Ice frame. Its time is from the wall clock, because a credential also expires while the device sleeps.
typedef DatedIce = ({Json frame, DateTime at});

/// The login of one device, over as many connections as it takes. Its [parts] handle the frames.
final class Session {
  Session({
    required List<Uri> urls,
    required String user,
    required this.device,
    required this.tokens,
    required this.profile,
    required this.network,
    required Clock clock,
    required this.onStatus,
  }) : _addresses = Addresses(urls),
       _givenUser = user {
    scheduler = Scheduler(clock, tick);
    liveness = Liveness(scheduler, isActive: _isActive, send: send, onSilent: _silent);
  }

  static const _attemptMs = 10000;
  static const _logoutMs = 10000;

  /// A script's login fails with the first attempt that reaches no node after this time.
  static const _scriptLoginMs = 15000;

  /// [reconnect] replaces an attempt that is older than this.
  static const _staleAttemptMs = 1000;

  /// The maximum size of a Login, not counting its token and the fields that the parts add.
  static const _loginBytes = 2048;

  final String device;
  final Tokens tokens;

  /// The fields of each Login that describe the user.
  final Frame profile;
  final Network network;
  final void Function(ConnectionChange change) onStatus;
  final parts = <SessionPart>[];
  late final Scheduler scheduler;
  late final Liveness liveness;
  final Addresses _addresses;
  final String _givenUser;
  final _backoff = Backoff();
  late final _bundler = Bundler((bundle) => _dialer?.send(encodeFrame({'callMessage': bundle})));

  /// Whether a first login that reaches no node, or gets no token, is tried again. Agora's interface does not do that.
  bool retriesLogin = true;
  ConnectionStatus status = ConnectionStatus.disconnected;

  /// Why the last connection or attempt has failed; null from the next Welcome on.
  RingfleetException? lastError;

  /// The first Welcome of the current connection.
  Welcome? welcome;

  /// The servers that have come with the last ring on the current connection.
  DatedIce? iceOfRing;
  Welcome? _lastWelcome;
  Dialer? _dialer;
  Completer<void>? _login;
  Completer<void>? _logout;
  bool Function()? _isWanted;
  Timer? _attemptTimer;
  Timer? _retryTimer;
  Timer? _lingerTimer;
  Timer? _logoutTimer;
  var _missedWelcomes = 0;
  var _logoutSent = false;
  var _inBackground = false;
  var _loginBeganAt = 0;

  /// An app waits for its login without a limit. A program that calls [suspend] or [resume] is an app, too.
  var _isApp = !isScript;

  /// The wall clock has jumped, and the probe that tells sleep from a change of the clock is unanswered.
  var _maybeSlept = false;

  /// The node has said that the Login of this connection waits in its queue.
  var _isQueued = false;

  /// The last Login has said that the client is active.
  var _hasClaimedActive = false;

  /// A leg in the last Login has changed since.
  var _isLoginOutdated = false;

  /// A Hurry was sent on this connection.
  var _hasHurried = false;

  /// The last Welcome of this session, or the defaults.
  Welcome get limits => _lastWelcome ?? Welcome.defaults;

  String get user => limits.user.isEmpty ? _givenUser : limits.user;

  /// Whether the app may make requests.
  bool get isOpen => _lastWelcome != null && _logout == null;

  /// Whether a new offer may ring now.
  bool get mayRing => _logout == null && !_maybeSlept;

  bool get _awaitsRetry => retriesLogin && _login != null && _dialer == null;

  /// The app's login is not retried in the background, because it might end a call on the user's other device.
  bool get isLoginPaused => _awaitsRetry && _inBackground && _isWanted == null;

  bool _isActive() => _logout != null || parts.any((part) => part.isActive);

  /// Sends a frame, and returns false if there is no connection to send it on.
  bool send(Frame frame) {
    _bundler.flush();
    if (welcome != null) _dialer?.send(encodeFrame(frame));
    return welcome != null;
  }

  /// Sends a CallMessage whose text has [bytes]. It may share its frame with the texts that follow at once.
  void sendText(Frame message, {required int bytes}) {
    if (welcome?.takesBundles ?? false) return _bundler.add(message, bytes: bytes, maxBytes: limits.maxMessageBytes);
    send({'callMessage': message});
  }

  /// Logs in, unless [isWanted] is false by the time that the socket opens. A login may log out another device.
  void loginWhile(bool Function() isWanted) {
    login().ignore();
    _isWanted = isWanted;
  }

  Future<void> login() {
    _isWanted = null;
    if (_logout case final logout?) return logout.future.then((_) => login());
    if (status != ConnectionStatus.disconnected) {
      hurryLogin();
      reconnect();
      return _login?.future ?? Future.value();
    }
    final done = _login = Completer<void>();
    lastError = null;
    _loginBeganAt = scheduler.now;
    _setStatus(ConnectionStatus.connecting);
    _connect();
    return done.future;
  }

  /// Ends the wait between two attempts of a first login.
  void hurryLogin() {
    if (!_awaitsRetry) return;
    _backoff.hurry();
    _connect();
  }

  Future<void> logout() {
    if (_logout case final logout?) return logout.future;
    final done = _logout = Completer<void>();
    if (_lastWelcome == null) {
      _end(_loggedOut); // Without a session this still ends a pushed call, which would log in again.
    } else {
      _logoutTimer = scheduler.after(_logoutMs, _giveUpLogout);
      wake();
      changed();
    }
    return done.future;
  }

  /// Makes sure that there is a working connection, without the usual waits.
  void reconnect() {
    if (!isLoginPaused) hurryLogin();
    if (status != ConnectionStatus.connected && status != ConnectionStatus.reconnecting) return;
    checkSleep();
    final dialer = _dialer;
    if (welcome != null) {
      if (!liveness.isProbing) liveness.probe();
    } else if (dialer == null || scheduler.now > dialer.startedAt + _staleAttemptMs) {
      _backoff.hurry();
      _connect();
    }
  }

  void suspend() {
    _isApp = _inBackground = true;
    changed();
  }

  void resume() {
    _isApp = true;
    _inBackground = false;
    wake();
    reconnect();
  }

  /// Connects if the session is suspended. In the background it is suspended again when no part needs the connection.
  void wake() {
    if (status != ConnectionStatus.suspended) return;
    _setStatus(ConnectionStatus.reconnecting);
    _awaitLinger();
    _connect();
  }

  /// A part may have begun or stopped to wait for the node.
  void changed() {
    if (status == ConnectionStatus.disconnected || status == ConnectionStatus.suspended) return;
    if (_logout != null && !_logoutSent && !parts.any((part) => part.delaysLogout)) {
      _logoutSent = true; // A part may call this method again.
      _each((part) => part.loggingOut());
      _logoutSent = send({'logout': <String, Object?>{}});
    }
    scheduler.wakeIn(0);
  }

  /// A leg in the last Login has changed. If that Login still waits, the node must ignore its legs.
  void outdateLogin() {
    _isLoginOutdated = true;
    _hurryInQueue();
  }

  /// Looks for a jump of the wall clock (docs/clients/protocol.md, "Sleep").
  void checkSleep() {
    final gap = scheduler.takeGap();
    if (gap == 0) return;
    _each((part) => part.maybeSlept(gap));
    if (welcome != null) {
      _maybeSlept = true;
      liveness.probe();
    } else {
      _each((part) => part.disconnected());
      if (_retryTimer?.isActive ?? false) _retryIn(0);
    }
  }

  void tick() {
    checkSleep();
    if (welcome != null && _logout == null && parts.any((part) => part.needsNewLogin)) _replaceConnection();
    _hurryInQueue();
    liveness.check();
    _each((part) => part.tick());
    if (!_inBackground || !isOpen || status == ConnectionStatus.suspended) return;
    if (parts.any((part) => part.needsConnection)) {
      scheduler.wakeIn(1000);
    } else {
      _disconnect();
      _lingerTimer?.cancel();
      _backoff.reset();
      scheduler.stop();
      _setStatus(ConnectionStatus.suspended);
    }
  }

  void _each(void Function(SessionPart part) action) => parts.forEach(action);

  void _setStatus(ConnectionStatus next, [RingfleetException? error]) {
    if (status != next) onStatus((status: status = next, error: error));
  }

  void _connect() {
    _closeConnection();
    var credential = '';
    final dialer = _dialer = Dialer(
      network,
      scheduler,
      _addresses,
      isFirstLogin: _login != null,
      isActive: () => _isActive() || parts.any((part) => part.graceMs != null),
      onOpen: (afterMs) {
        liveness.opened(afterMs);
        _sendLogin(credential);
      },
      onText: (text) => _receive(Json.parse(text)),
      onLost: _lost,
    );
    _awaitWelcome();
    Future.microtask(tokens.next).then(
      (value) {
        credential = value;
        if (_dialer == dialer) dialer.dial();
      },
      onError: (Object error) {
        if (_dialer == dialer) _lost(RingfleetException(ErrorCode.token, 'no token: $error'), null);
      },
    );
  }

  void _awaitWelcome() {
    _attemptTimer?.cancel();
    _attemptTimer = scheduler.after(_attemptMs, () => _lost(timedOut, null));
  }

  /// Tells the node if the client has become active since its Login, or if a leg in that Login has changed.
  void _hurryInQueue() {
    if (!_isQueued || welcome != null || _hasHurried) return;
    final becameActive = !_hasClaimedActive && _isActive();
    if (!becameActive && !_isLoginOutdated) return;
    _hasHurried = true;
    _dialer?.send(encodeFrame({'hurry': <String, Object?>{}}));
  }

  void _sendLogin(String token) {
    checkSleep();
    final resume = _lastWelcome != null;
    if (!resume && !(_isWanted?.call() ?? true)) return logout().ignore();
    final login = <String, Object?>{
      'minVersion': 1,
      'maxVersion': 1,
      'user': user,
      'device': device,
      'token': token,
      'heartbeat': true,
      'takesBundles': true,
      'takesIce': true,
      'waits': true,
      'active': _hasClaimedActive = _isActive(),
      ...profile,
      if (resume) ...{'resume': true, 'stamp': limits.stamp, 'missedWelcomes': _missedWelcomes++},
    };
    for (final part in parts) {
      login.addAll(part.loginFields(resume: resume, room: limits.maxFrameBytes - _loginBytes - frameBytes(login)));
    }
    _isLoginOutdated = false;
    _dialer?.send(encodeFrame({'login': login}));
  }

  void _receive(Json frame) {
    checkSleep();
    if (frame.object('ending') case final json?) {
      // An Ending may have waited in a buffer, so it does not count as a sign of life.
      final ending = Ending.from(json.integer('code'));
      final error = RingfleetException(
        ending?.name ?? ErrorCode.unreachable,
        json.string('message'),
        cause: json.optionalString('cause'),
        retryAfter: json.duration('retryAfterMs'),
      );
      return _lost(error, ending);
    }
    if (liveness.heard(frame) && _maybeSlept) {
      _maybeSlept = false;
      _each((part) => part.stayedConnected());
    }
    if (frame.object('queued') != null && welcome == null) {
      _isQueued = true;
      _awaitWelcome();
      return _hurryInQueue();
    }
    if (frame.object('welcome') case final json?) return _welcomed(Welcome(json));
    if (frame.object('ice') case final ice? when ice.integer('requestId') == 0) {
      iceOfRing = (frame: ice, at: scheduler.clock.now);
    }
    _each((part) => part.receive(frame));
    liveness.check();
    if (_inBackground) changed();
  }

  void _welcomed(Welcome next) {
    if (limits.user.isNotEmpty && next.user.isNotEmpty && next.user != limits.user) {
      final message = 'the token is for "${next.user}", but the session is for "$user"';
      return _end(RingfleetException(ErrorCode.unauthorized, message, cause: 'TOKEN_OTHER_USER'));
    }
    final first = welcome == null;
    _lastWelcome = next;
    _missedWelcomes = 0;
    if (first) {
      welcome = next;
      tokens.wasRefused = false;
      lastError = null;
      _attemptTimer?.cancel();
      _lingerTimer?.cancel();
      _backoff.welcomed(scheduler.now);
      liveness.welcomed(next);
      _setStatus(ConnectionStatus.connected);
      _login?.complete();
      _login = null;
    }
    _each((part) => part.welcomed(next, first: first));
    // In the background the tick is postponed, because the app may make a request as soon as its login has completed.
    if (!_inBackground) tick();
    changed();
  }

  /// Resumes the session on a new connection. The app hears of that only if the next attempt fails.
  void _replaceConnection() {
    const soon = Duration(milliseconds: 1);
    const error = RingfleetException(ErrorCode.unreachable, 'the client replaces its connection', retryAfter: soon);
    _lost(error, Ending.shutdown);
  }

  void _silent({required bool probed}) {
    _lost(timedOut, null);
    if (probed) reconnect();
  }

  /// A connection, or an attempt to open one, has ended.
  void _lost(RingfleetException error, Ending? ending) {
    final now = scheduler.now;
    final wasWelcomed = welcome != null;
    final isNewCause = lastError?.message != error.message;
    lastError = error;
    _disconnect();
    tokens.wasRefused |= error.code == ErrorCode.unauthorized || error.code == ErrorCode.tokenExpired;
    // A 401 may come from a proxy's passing fault, or from a cookie that the app is about to renew.
    final mayPass = error.cause == Dialer.http401;
    final retryMayHelp = tokens.exist || mayPass;
    final hasOtherToken = retryMayHelp && _login == null && _logout == null;
    final sparesCall = mayPass && parts.any((part) => part.graceMs != null);
    if (sparesCall || parts.any((part) => part.hasMedia)) _backoff.forgetRefusals();
    final hasTime = _isApp || now < _loginBeganAt + _scriptLoginMs;
    final retries = retriesLogin && hasTime && (_isWanted?.call() ?? true);
    final refused = ending == null
        ? _login != null && !retries
        : _backoff.endsSession(ending, error, now, wasWelcomed: wasWelcomed, hasOtherToken: hasOtherToken);
    final left = wasWelcomed && _logoutSent && !parts.any((part) => part.owesReport);
    if (refused || left) return _end(error);
    _logoutSent = false;
    if (wasWelcomed) _awaitLinger();
    _retryIn(_backoff.next(ending, error, now, parts.map((part) => part.graceMs).nonNulls));
    // A node that shuts down hands its clients over. The app only hears of that if the next attempt fails.
    final handedOver = wasWelcomed && ending == Ending.shutdown && error.retryAfter != null;
    if (_login == null && !handedOver) _setStatus(ConnectionStatus.reconnecting, error);
    if (_login != null && retriesLogin) {
      // The log is for a developer who has no listener.
      if (isNewCause) logWarning('the login is being retried: ${error.message}');
      onStatus((status: status, error: error));
    }
    if (_inBackground) changed();
  }

  void _retryIn(int ms) {
    _retryTimer?.cancel();
    _retryTimer = scheduler.after(ms, () {
      if (!isLoginPaused) _connect();
    });
  }

  void _awaitLinger() => _lingerTimer = scheduler.after(limits.linger, () => _each((part) => part.lingerPassed()));

  void _closeConnection() {
    _bundler.flush();
    if (welcome == null && (_dialer?.isOpen ?? false)) _backoff.abandonedLogin(scheduler.now);
    _dialer?.close();
    _dialer = welcome = iceOfRing = null;
    _maybeSlept = _isQueued = _hasHurried = false;
    _attemptTimer?.cancel();
    _retryTimer?.cancel();
    liveness.closed();
  }

  /// Closes the connection, and counts the time that the device has slept as time without one.
  void _disconnect() {
    _closeConnection();
    checkSleep();
    _each((part) => part.disconnected());
  }

  void _giveUpLogout() {
    if (!parts.any((part) => part.delaysLogout)) return _end(_loggedOut);
    _logoutTimer = scheduler.after(1000, _giveUpLogout);
  }

  void _end(RingfleetException error) {
    final (login, logout) = (_login, _logout);
    _closeConnection();
    _lastWelcome = _login = _logout = null;
    _logoutSent = false;
    _lingerTimer?.cancel();
    _logoutTimer?.cancel();
    _backoff.reset();
    final loggedOut = logout != null || error.code == ErrorCode.remoteLogin || error.code == ErrorCode.loggedOut;
    _each((part) => part.ended(error, loggedOut: loggedOut));
    scheduler.stop();
    lastError = logout == null ? error : null;
    _setStatus(ConnectionStatus.disconnected, lastError);
    // An app that logs out during its login need not handle the failure of that login.
    if (logout != null) login?.future.ignore();
    login?.completeError(error);
    logout?.complete();
  }
}
