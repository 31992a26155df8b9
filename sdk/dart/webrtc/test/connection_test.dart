// The scenarios of examples/flutter/test cover Talk.

import 'package:flutter/fake.dart';
import 'package:flutter/foundation.dart';
import 'package:flutter_webrtc/simulated.dart';
import 'package:ringfleet_webrtc/ringfleet_webrtc.dart';

import '../../test/support/harness.dart';

final class _Observer implements PeerObserver {
  @override
  void noSuchMethod(Invocation invocation) {}
}

Future<Map<String, Object?>> _configured(Map<String, Object?> own) => FakeApp(TargetPlatform.iOS).run(() async {
  const server = IceServer(['turn:node.test'], username: 'u', credential: 'c');
  final connection = await FlutterConnection.open(_Observer(), configuration: own);
  await connection.setIceConfiguration(const IceConfiguration(servers: [server], relayOnly: true));
  return (connection.rtc as Connection).configuration;
});

void connectionTests() {
  test("the node's servers are added to the app's settings", () async {
    expect(await _configured({'bundlePolicy': 'max-bundle'}), {
      'sdpSemantics': 'unified-plan',
      'bundlePolicy': 'max-bundle',
      'iceTransportPolicy': 'relay',
      'iceServers': [
        {
          'urls': ['turn:node.test'],
          'username': 'u',
          'credential': 'c',
        },
      ],
    });
  });

  test("the app's own servers stay", () async {
    const own = [
      {'urls': 'stun:app.test'},
    ];
    expect((await _configured({'iceServers': own}))['iceServers'], own);
  });
}
