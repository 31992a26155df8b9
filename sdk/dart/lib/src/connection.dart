import 'exception.dart';

/// The state of a client's session. It is not called `ConnectionState`, because Flutter exports that name.
enum ConnectionStatus {
  /// There is no session, and the client does not connect by itself.
  disconnected,

  /// The first login is in progress.
  connecting,
  connected,

  /// The connection was lost. Calls go on, and requests wait for the next connection.
  reconnecting,

  /// The app is in the background, and the client has closed its idle connection.
  suspended,
}

/// A new status, with the failure that caused it, if any.
typedef ConnectionChange = ({ConnectionStatus status, RingfleetException? error});
