import 'dart:io';

/// Returns a free port that is not ephemeral, and adds its lock to [locks]. See internal/verify/testport.
Future<int> reservePort(List<ServerSocket> locks) async {
  const first = 29200;
  const count = 1000;
  for (final port in List.generate(count, (i) => first + i)..shuffle()) {
    try {
      locks.add(await ServerSocket.bind(InternetAddress.loopbackIPv4, port + count));
      await (await ServerSocket.bind(InternetAddress.loopbackIPv4, port)).close();
      return port;
    } on SocketException {
      continue;
    }
  }
  throw StateError('no free port');
}

Future<void> releasePorts(List<ServerSocket> locks) => Future.wait(locks.map((lock) => lock.close()));
