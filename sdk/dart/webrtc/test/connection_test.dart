// The scenarios of examples/flutter/test cover Talk in a call of two.

import 'package:flutter/fake.dart';
import 'package:flutter/foundation.dart';
import 'package:flutter_webrtc/fake.dart';
import 'package:flutter_webrtc/simulated.dart';
import 'package:ringfleet_webrtc/ringfleet_webrtc.dart';

import '../../test/support/harness.dart';

final class _Observer implements PeerObserver {
  @override
  void noSuchMethod(Invocation invocation) {}
}

Future<Map<String, Object?>> _configured(Map<String, Object?> own, {bool isDemanded = false}) =>
    FakeApp(TargetPlatform.iOS).run(() async {
      const server = IceServer(['turn:node.test'], username: 'u', credential: 'c');
      final connection = await FlutterConnection.open(_Observer(), configuration: own);
      if (isDemanded) await connection.setIceConfiguration(const IceConfiguration(relayOnly: true));
      await connection.setIceConfiguration(const IceConfiguration(servers: [server], relayOnly: true));
      return (connection.rtc as Connection).configuration;
    });

void connectionTests() {
  test(
    'three members see each other, and two go on',
    () => FakeApp(TargetPlatform.iOS).run(() async {
      final phones = [
        for (final user in ['host', 'first-guest', 'second-guest'])
          Talks(Client(const String.fromEnvironment('URL'), user: user, groups: true)),
      ];
      for (final Talks(:client) in phones) {
        client.incomingCalls.listen((call) => call.accept());
        await client.login();
      }
      Future<void> sees(Talks phone, Set<String> users) async {
        bool isSo() {
          final shown = [for (final call in phone.client.calls) ...phone.of(call).memberVideos.keys];
          return shown.length == users.length && users.containsAll(shown);
        }

        if (!isSo()) await phone.changes.firstWhere((_) => isSo());
      }

      final call = phones[0].client.video.call('first-guest');
      await sees(phones[0], {'first-guest'});
      expect(await call.add('second-guest') is Accepted, true);
      await sees(phones[0], {'first-guest', 'second-guest'});
      await sees(phones[2], {'host', 'first-guest'});
      expect(phones[0].client.calls.length, 1);
      await call.hangUp();
      await sees(phones[1], {'second-guest'});
      await sees(phones[2], {'first-guest'});
      await Future.wait(phones.map((phone) => phone.client.close()));
    }),
  );

  test(
    'a call that moves stays muted, and opens no camera',
    () => FakeApp(TargetPlatform.iOS).run(() async {
      final [desk, phone, peer] = [
        for (final user in ['mover', 'mover', 'stayer'])
          Client(const String.fromEnvironment('URL'), user: user, joinable: true),
      ];
      peer.incomingCalls.listen((call) => call.accept());
      await (desk.login(), peer.login()).wait;
      final call = desk.video.call('stayer')..mute(on: true);
      await until(() => call.joinable && peer.calls.single.members.single.muted);
      Talks(phone);
      await phone.login();
      await phone.join(call.id);
      final media = FakeMedia.current;
      await until(() => media.inUse.whereType<Connection>().isNotEmpty);
      expect((media.track('audio')!.enabled, media.track('video')), (false, null));
      await Future.wait([desk, phone, peer].map((client) => client.close()));
    }),
  );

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

  test("the demand for the relay also applies to the app's own servers", () async {
    const own = [
      {'urls': 'turn:app.test'},
    ];
    final configuration = await _configured({'iceServers': own}, isDemanded: true);
    expect(configuration['iceServers'], own);
    expect(configuration['iceTransportPolicy'], 'relay');
  });
}
