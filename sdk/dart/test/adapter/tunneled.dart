import 'package:ringfleet/platform.dart';

/// Opens a WebSocket that stands for a platform's socket, and a tunnel in it.
final class Tunneled implements Network {
  final _system = Network.system();

  @override
  NodeSocket connect(Uri url, String protocol, void Function(SocketEvent event) onEvent) {
    final both = _Both();
    final tunnels = TunnelClient((message) {
      both.platform.send(message);
      if (message.startsWith('close ')) both.platform.close();
    });
    both.platform = _system.connect(url, protocol, (event) {
      switch (event) {
        case SocketOpened():
          both.tunnel = tunnels.connect(url, protocol, onEvent);
        case SocketReceived(:final text):
          tunnels.receive(text);
        case SocketClosed() when both.tunnel == null:
          onEvent(event);
        case SocketClosed():
          tunnels.disconnected();
      }
    });
    return both;
  }

  @override
  Future<({int status, String body})> request(String method, Uri url, {String body = '', required Duration timeout}) =>
      _system.request(method, url, body: body, timeout: timeout);
}

final class _Both implements NodeSocket {
  late final NodeSocket platform;
  NodeSocket? tunnel;

  @override
  void send(String text) => tunnel!.send(text);

  @override
  void close() => (tunnel ?? platform).close();
}
