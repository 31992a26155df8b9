import '../exception.dart';
import '../wire/json.dart';
import '../wire/welcome.dart';

/// A part of a client that has frames of its own. The session calls its parts in the order in which they were added.
abstract base class SessionPart {
  /// Whether the part waits for the node. A silent connection is then noticed within seconds.
  bool get isActive => false;

  /// Whether the part keeps the connection open while the app is in the background.
  bool get needsConnection => isActive;

  /// How long the nodes keep the part's calls or invitations without a connection; null if it has none.
  int? get graceMs => null;

  /// Whether people may still talk, so that refused tokens must not end the session.
  bool get hasMedia => false;

  /// Whether the part has changed in a way that only a Login can tell the node.
  bool get needsNewLogin => false;

  /// The Logout is about to be sent.
  void loggingOut() {}

  /// Whether the Logout has to wait.
  bool get delaysLogout => false;

  /// Whether the client has to reconnect if the connection is lost after the Logout.
  bool get owesReport => false;

  /// The fields that the part adds to a Login. They must fit into [room] bytes.
  Frame loginFields({required bool resume, required int room}) => const {};

  /// A Welcome has arrived. [first] is false for further Welcomes on the same connection. A tick follows.
  void welcomed(Welcome welcome, {required bool first}) {}

  /// Called with each frame other than a Welcome and an Ending.
  void receive(Json frame) {}

  /// Does the work that is due, and asks the scheduler for a tick when the remaining work will be due.
  void tick() {}

  /// The device may have slept for [ms]. Either [stayedConnected] or [disconnected] follows.
  void maybeSlept(int ms) {}

  /// The connection has outlasted what looked like sleep, so the node's views are current.
  void stayedConnected() {}

  /// There is no connection. This may be called repeatedly.
  void disconnected() {}

  /// There was no connection for the linger, so the node has forgotten the invitations of this device.
  void lingerPassed() {}

  /// The session has ended. [loggedOut] is false if the client has lost it.
  void ended(RingfleetException error, {required bool loggedOut}) {}
}
