import 'dart:async';
import 'dart:convert';

import 'package:ringfleet/ringfleet.dart';
import 'package:ringfleet/webrtc.dart';

import 'support/fake_connection.dart';
import 'support/harness.dart';
import 'support/scripted.dart';

/// Bob, whom alice calls. The test plays the node and alice.
final class _Bob {
  final node = ScriptedNode();
  final connections = <FakeConnection>[];
  final byUser = <String, FakeConnection>{};
  final observers = <String, PeerObserver>{};
  final errors = <Object>[];
  late final client = Client('ws://node.test', user: 'bob', network: node, clock: node.clock, groups: true);
  late Call call;
  late PeerObserver observer;
  var _peerLeg = 0;
  var _seq = 0;

  List<String> get log => connections.last.log;

  /// The kinds of the signals to alice's current leg, without repetitions.
  List<Object?> get sent => {
    for (final frame in node.sent('callMessage'))
      if (frame case {'seq': final seq, 'text': final String text} when frame['peerLegId'] == _peerLeg)
        seq: (jsonDecode(text) as Fields)['webrtc'],
  }.values.toList();

  Future<void> ring({required bool ice}) async {
    client.incomingCalls.listen((incoming) => call = incoming);
    client.login().ignore();
    await node.welcome({'ice': ice, 'maxAbsenceMs': 1800000});
    await node.remote('INVITATION_RECEIVED');
    await newLeg();
  }

  void start([Future<void>? opening]) => connect(call, (observer) async {
    this.observer = observer;
    connections.add(FakeConnection());
    await opening;
    return connections.last;
  }, onError: (error, _) => errors.add(error));

  Future<void> accept() {
    call.accept().ignore();
    return node.remote('ACCEPTED');
  }

  Future<void> talk() async {
    start();
    await accept();
    await signal('offer', {'sdp': 'first'});
    log.clear();
  }

  Future<void> newLeg() {
    _seq = 0;
    final peer = {'device': 'a', 'legId': ++_peerLeg, 'connected': true, 'joined': _peerLeg > 1};
    return node.say('leg', {
      'invitationId': invitationId,
      'legId': node.sent('leg').last['legId'],
      'peers': [peer],
    });
  }

  Future<void> signal(String kind, [Fields fields = const {}]) => _say({
    'seq': ++_seq,
    'text': jsonEncode({...fields, 'webrtc': kind}),
  });

  Future<void> _say(Fields fields) =>
      node.say('callMessage', {'invitationId': invitationId, 'peerLegId': _peerLeg, ...fields});

  void startMesh() => connectMembers(call, (user, observer) {
    observers[user] = observer;
    return byUser[user] = FakeConnection();
  }, onError: (user, _, _) => errors.add(user));

  /// Lists alice with her first leg, and carol.
  Future<void> roster([Fields carol = const {}]) => node.say('leg', {
    'invitationId': invitationId,
    'legId': node.sent('leg').last['legId'],
    'roster': {
      'callId': invitationId,
      'members': [
        {'user': 'alice', 'state': 'MEMBER_STATE_CONNECTED', 'legId': 1, 'leads': true},
        {'user': 'carol', 'state': 'MEMBER_STATE_CONNECTED', 'legId': 9, ...carol},
      ],
    },
  });

  Future<void> carolSays(int seq, String kind, [String sdp = '']) => _say({
    'peer': 'carol',
    'peerLegId': 9,
    'seq': seq,
    'text': jsonEncode({'webrtc': kind, 'sdp': sdp}),
  });

  Future<void> grant(String credential) => node.say('ice', {
    ...node.sent('queryIce').last,
    'servers': [
      {
        'urls': ['turn:turn.test'],
        'username': 'u',
        'credential': credential,
      },
    ],
    'ttlMs': 4000,
    'relayOnly': true,
  });

  /// Lets time pass while alice acknowledges all messages.
  Future<void> wait(int seconds) async {
    for (var i = 0; i < seconds; i++) {
      await _say({'ack': sent.length});
      await node.clock.advance(const Duration(seconds: 1));
    }
  }
}

void _test(String name, Future<void> Function(_Bob bob) body, {bool ice = false}) => test(name, () async {
  final bob = _Bob();
  await bob.ring(ice: ice);
  await body(bob);
  expect(bob.errors, <Object>[]);
});

void connectTests() {
  _test('ice: a node without servers is not asked', (bob) async {
    expect(await bob.call.iceConfiguration(), const IceConfiguration());
    expect(bob.node.sent('queryIce').length, 0);
  });

  for (final ice in [false, true]) {
    _test('ice: the demand for the relay comes first, ${ice ? 'with' : 'without'} servers', ice: ice, (bob) async {
      await bob.node.remote('INVITATION_RECEIVED', {'relayOnly': true});
      bob.start();
      await bob.accept();
      if (ice) await bob.grant('secret');
      await bob.signal('offer', {'sdp': 'first'});
      await bob.signal('offer', {'sdp': 'second'});
      expect(bob.log, ['relayOnly=true', if (ice) 'secret', 'answer first', 'answer second']);
    });
  }

  _test('ice: the servers are kept for half of their lifetime since the request', ice: true, (bob) async {
    final both = (bob.call.iceConfiguration(), bob.call.iceConfiguration()).wait;
    await bob.wait(1);
    await bob.grant('secret');
    final (first, _) = await both;
    expect((first.relayOnly, first.servers.single.credential, '$first'.contains('secret')), (true, 'secret', false));
    bob.call.iceConfiguration().ignore();
    await bob.wait(1);
    expect(bob.node.sent('queryIce').length, 1);
    final unanswered = failure<RingfleetException>(bob.call.iceConfiguration);
    await bob.wait(30);
    expect((await unanswered).code, ErrorCode.timeout);
  });

  _test('ice: a credential also ages while the device sleeps', ice: true, (bob) async {
    final first = bob.call.iceConfiguration();
    await bob.node.clock.advance();
    await bob.grant('old');
    await first;
    bob.node.clock.sleep(const Duration(seconds: 2));
    bob.call.iceConfiguration().ignore();
    await bob.node.clock.advance();
    expect(bob.node.sent('queryIce').length, 2);
  });

  // Each character is a reading: S speech, n the room's noise, 0 zeros, L zeros while the peer speaks, M a mute.
  // The last value is the state of a third member. After a transfer that member has left.
  for (final (readings, expected, carol) in [
    ('nnnnnnnnnn', '..........', ''),
    ('LL0LL00S', '....!!!.', ''),
    ('SnnnSLLLLLLn', '.........!!.', ''),
    ('0SSSSnLLLLLLSn000000', '....................', ''),
    ('nnn0SLLLLLL', '...........', ''),
    ('LLLLL00LLLLL', '............', 'CONNECTED'),
    ('LL00000LS', '......!!.', 'CONNECTED'),
    ('LLLLLLS', '....!!.', 'LEFT'),
    ('00000MMMMMM0n', '....!........', ''),
  ]) {
    _test('microphone: the readings $readings give $expected', (bob) async {
      bob.startMesh();
      await bob.accept();
      if (carol.isNotEmpty) await bob.roster({'state': 'MEMBER_STATE_$carol'});
      for (final observer in bob.observers.values) {
        observer.onPathState(PathState.connected);
      }
      var (own, peer) = (0.0, 0.0);
      final seen = StringBuffer();
      for (final (i, reading) in readings.split('').indexed) {
        own += {'S': 0.3, 'n': 0.000002}[reading] ?? 0;
        if (reading == 'L') peer += 0.3;
        for (final connection in bob.byUser.values) {
          connection.entries = [
            for (final (type, energy) in [
              ('media-source', own),
              ('inbound-rtp', connection == bob.byUser['alice'] ? peer : 0),
            ])
              {'id': type, 'type': type, 'totalAudioEnergy': energy, 'totalSamplesDuration': 2 * (i + 1)},
          ];
        }
        bob.call.mute(on: reading == 'M');
        await bob.wait(2);
        seen.write(bob.call.microphoneSilence == MicrophoneSilence.noSignal ? '!' : '.');
      }
      expect('$seen', expected);
    });
  }

  for (final hasPath in [false, true]) {
    _test('connect: a late relay ${hasPath ? 'leaves a path alone' : 'restarts ICE'}', ice: true, (bob) async {
      await bob.talk();
      bob.connections.single.sdp = 'a=ice-ufrag:one';
      await bob.node.say('ice', {...bob.node.sent('queryIce').last, 'ttlMs': 1000});
      await bob.wait(1);
      if (hasPath) bob.observer.onPathState(PathState.connected);
      await bob.grant('late');
      await bob.signal('turn');
      expect(bob.log.join(', '), hasPath ? 'answer first' : 'answer first, restart, late, offer');
    });
  }

  _test('connect: nothing is opened or sent before the accept', (bob) async {
    bob.start();
    await bob.signal('offer', {'sdp': 'early'});
    expect((bob.connections.length, bob.sent.length), (0, 0));
    await bob.accept();
    expect(bob.sent, ['turn', 'answer']);
  });

  _test('connect: an offer needs the turn, which is kept until the answer', (bob) async {
    await bob.talk();
    bob.observer.onNegotiationNeeded();
    await bob.wait(1);
    expect(bob.sent.last, 'ask');
    await bob.signal('turn');
    await bob.signal('ask');
    expect(bob.sent.last, 'offer');
    await bob.signal('answer');
    expect(bob.sent, ['turn', 'answer', 'ask', 'offer', 'turn']);
  });

  _test('connect: ICE restarts after 3 s, and every 10 s until there is a path', (bob) async {
    await bob.talk();
    bob.observer
      ..onPathState(PathState.connected)
      ..onPathState(PathState.disconnected);
    expect(bob.call.media, CallMedia.stopped);
    for (final (seconds, restarts) in [(2, 0), (1, 1), (9, 1), (1, 2)]) {
      await bob.wait(seconds);
      expect(bob.log, List.filled(restarts, 'restart'));
    }
    bob.observer.onPathState(PathState.connected);
    await bob.wait(20);
    expect((bob.log.length, bob.call.media), (2, CallMedia.connected));
  });

  _test('connect: each description waits for a valid credential, but a hold does not', ice: true, (bob) async {
    await bob.talk();
    await bob.node.say('ice', {...bob.node.sent('queryIce').last, 'error': 'FORBIDDEN'});
    for (final on in [true, false]) {
      bob.call.hold(on: on);
      await bob.node.clock.advance();
    }
    await bob.wait(1);
    await bob.grant('one');
    await bob.signal('offer', {'sdp': 'second'});
    await bob.signal('turn');
    bob.observer.onPathState(PathState.disconnected);
    await bob.wait(3);
    await bob.grant('two');
    expect(bob.log, ['pause', 'resume', 'one', 'answer first', 'answer second', 'restart', 'two', 'offer']);
  });

  _test('connect: candidates beyond the limits of messages are sent later', (bob) async {
    await bob.talk();
    for (var i = 0; i < 400; i++) {
      bob.observer.onCandidate((candidate: '$i', sdpMid: '0', sdpMLineIndex: 0));
    }
    await bob.wait(40);
    expect(bob.sent.length, 402);
  });

  _test('connect: a new leg of the peer gets a new connection, which keeps the hold', (bob) async {
    await bob.talk();
    final old = bob.observer;
    bob.call.hold(on: true);
    await bob.newLeg();
    old
      ..onPathState(PathState.connected)
      ..onCandidate((candidate: 'late', sdpMid: '0', sdpMLineIndex: 0));
    await bob.signal('offer');
    expect((bob.connections.first.log.last, bob.log.first, bob.call.media), ('close', 'pause', CallMedia.connecting));
    expect(bob.sent, ['turn', 'answer']);
  });

  _test('connect: a bad candidate is skipped, and a bad offer is reported once', (bob) async {
    await bob.talk();
    for (final candidate in [
      7,
      {'candidate': ''},
      {'candidate': 'broken'},
    ]) {
      await bob.signal('candidate', {'candidate': candidate});
    }
    await bob.signal('offer', {'sdp': 'broken'});
    await bob.signal('offer', {'sdp': 'broken'});
    expect(bob.log, ['broken', 'answer broken']);
    expect('${bob.errors.removeLast()}', 'Exception: answer broken');
  });

  _test('connect: a failure hangs up by default', (bob) async {
    runZonedGuarded(() => connect(bob.call, (_) => throw Exception('no camera')), (error, _) => bob.errors.add(error));
    await bob.accept();
    expect((bob.call.state, '${bob.errors.removeLast()}'), (CallState.ending, 'Exception: no camera'));
  });

  _test('connect: a hang-up closes a connection that is still opening, without the node', (bob) async {
    final opening = Completer<void>();
    bob.start(opening.future);
    await bob.accept();
    bob.call.hangUp().ignore();
    opening.complete();
    await bob.node.clock.advance();
    expect((bob.call.state, bob.log.single), (CallState.ending, 'close'));
  });

  _test('mesh: each member has its own connection, part, hold and report', (bob) async {
    bob.startMesh();
    await bob.accept();
    await bob.signal('offer', {'sdp': 'first'});
    await bob.roster({'legId': 0});
    expect([...bob.byUser.keys], ['alice']);
    await bob.roster();
    await bob.carolSays(1, 'turn');
    bob.observers['carol']!.onPathState(PathState.connected);
    expect((bob.node.sent('leg').last['group'] as Fields)['hears'], ['carol']);
    await bob.roster({'hold': true});
    final first = bob.byUser['carol']!;
    await bob.roster({'legId': 10});
    await bob.roster({'state': 'MEMBER_STATE_LEFT'});
    await bob.signal('offer', {'sdp': 'second'});
    expect(first.log.toSet().toList(), ['offer', 'pause', 'close']);
    expect(bob.byUser['carol']!.log, ['close']);
    expect(bob.byUser['alice']!.log, ['answer first', 'answer second']);
    expect(bob.sent, ['turn', 'answer', 'answer']);
  });

  _test('mesh: the failure of one member does not hang up', (bob) async {
    runZonedGuarded(() => connectMembers(bob.call, (_, _) => FakeConnection()), (error, _) => bob.errors.add(error));
    await bob.accept();
    await bob.roster();
    await bob.carolSays(1, 'offer', 'broken');
    expect((bob.call.state, '${bob.errors.removeLast()}'), (CallState.active, 'Exception: answer broken'));
  });

  _test('mesh: the signals that wait for the accept are limited', (bob) async {
    bob.startMesh();
    await bob.roster();
    for (var seq = 1; seq <= 20; seq++) {
      await bob.carolSays(seq, 'offer', 'x' * 30000);
    }
    expect(bob.byUser.length, 0);
    await bob.accept();
    expect(bob.byUser['carol']!.log.length, 8);
  });

  _test('connect: a group is an error, and its signals stay out of the connection', (bob) async {
    await bob.talk();
    await bob.roster();
    await bob.carolSays(1, 'offer', 'of carol');
    await bob.signal('offer', {'sdp': 'of alice'});
    expect(bob.connections.single.log, ['answer of alice']);
    expect((bob.errors.removeLast() as RingfleetException).cause, 'GROUPS_UNSUPPORTED');
  });

  test('isSignal separates the messages of the app', () {
    expect(['{"webrtc":"newer"}', '{ "sdp": "", "webrtc": "offer" }'].every(isSignal), true);
    expect(['hello', 'null', '{"text":"webrtc"}'].any(isSignal), false);
  });
}
