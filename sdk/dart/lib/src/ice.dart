import 'call.dart';
import 'calls/live_call.dart';
import 'exception.dart';

/// A STUN or TURN server.
final class IceServer {
  const IceServer(this.urls, {this.username = '', this.credential = ''});

  final List<String> urls;

  /// The user name and the credential are empty for a STUN server.
  final String username;
  final String credential;

  @override
  bool operator ==(Object other) =>
      other is IceServer && _same(urls, other.urls) && username == other.username && credential == other.credential;

  @override
  int get hashCode => Object.hashAll([...urls, username, credential]);

  /// Omits the credential, because the text may be logged.
  @override
  String toString() => 'IceServer(${urls.join(', ')})';
}

/// The servers through which the media of a call finds a path.
final class IceConfiguration {
  const IceConfiguration({this.servers = const [], this.relayOnly = false});

  final List<IceServer> servers;

  /// Whether all media must pass a TURN server, which hides the users' addresses from each other.
  final bool relayOnly;

  @override
  bool operator ==(Object other) =>
      other is IceConfiguration && _same(servers, other.servers) && relayOnly == other.relayOnly;

  @override
  int get hashCode => Object.hashAll([...servers, relayOnly]);

  @override
  String toString() => 'IceConfiguration($servers, relayOnly: $relayOnly)';
}

bool _same<T>(List<T> a, List<T> b) => a.length == b.length && a.indexed.every((entry) => entry.$2 == b[entry.$1]);

/// This is an extension, so that an app's own implementation of [Call] need not have it.
extension CallIce on Call {
  /// Returns the node's STUN and TURN servers with a short-lived credential. It is empty if the node has no servers.
  ///
  /// The call keeps the result for half of the credential's lifetime, so ask again before each negotiation. Without a
  /// connection it waits for 30 s, and then fails with a [RingfleetException].
  ///
  /// The back end can demand the relay for one call, so this also waits until the node has described the call.
  Future<IceConfiguration> iceConfiguration() async {
    final live = this;
    if (live is! LiveCall) return const IceConfiguration();
    final configuration = await live.ice.get();
    await live.described;
    return live.mustUseRelay ? IceConfiguration(servers: configuration.servers, relayOnly: true) : configuration;
  }
}
