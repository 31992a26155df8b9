import 'dart:async';
import 'dart:convert';

import 'package:ringfleet/ringfleet.dart';
import 'package:ringfleet/webrtc.dart';

import 'support/fake_connection.dart';
import 'support/harness.dart';
import 'support/scripted.dart';

const _secondId = '23qbliacib1dfh7kl2vt8av5p0';

/// Bob, who calls or is called. The test plays the node and the other legs. The leg N belongs to the device "dN".
final class _Bob {
  final node = ScriptedNode();
  final connections = <FakeConnection>[];
  final observers = <PeerObserver>[];
  final errors = <Object>[];
  late final client = Client('ws://node.test', user: 'bob', network: node, clock: node.clock);
  late Call call;

  /// Runs in `open`, with the new connection.
  void Function(FakeConnection connection) onOpen = (_) {};
  final _seqs = <int, int>{};

  List<String> get log => connections.last.log;

  /// The legs to which early offers were sent.
  List<Object?> get offered => [
    for (final frame in node.sent('callMessage'))
      if (frame.containsKey('earlyOffer')) frame['peerLegId'],
  ];

  /// The signals to a leg, without repetitions. A candidate appears as its text, and another signal as its kind.
  List<Object?> sentTo(int leg) => {
    for (final frame in node.sent('callMessage'))
      if (frame case {'seq': final seq, 'text': final String text} when frame['peerLegId'] == leg)
        seq: switch (jsonDecode(text)) {
          {'candidate': {'candidate': final candidate}} => candidate,
          final signal => (signal as Fields)['webrtc'],
        },
  }.values.toList();

  Future<void> start({bool openEarly = true}) {
    connect(call, _open, onError: (error, _) => errors.add(error), openEarly: openEarly);
    return node.clock.advance();
  }

  Future<PeerConnection> _open(PeerObserver observer) async {
    final connection = FakeConnection();
    connections.add(connection);
    observers.add(observer);
    onOpen(connection);
    return connection;
  }

  Future<void> dial([List<String> callees = const ['alice']]) async {
    call = callees.length == 1 ? client.call(callees.single) : client.callTeam(callees);
    await node.clock.advance();
    for (final (i, send) in node.sent('send').toList().indexed) {
      final id = [invitationId, _secondId][i];
      await node.say('answer', {
        'requestId': send['requestId'],
        'invitationId': id,
        'local': {'invitationId': id, 'state': 'LOCAL_INVITATION_STATE_RECEIVED_BY_REMOTE', 'remainingMs': 60000},
      });
    }
  }

  /// Dials, and lets the legs ring and get the early offer. The connection has then gathered the candidate "own".
  Future<void> offerTo(List<int> legs) async {
    await dial();
    await start();
    await view(legs);
    await gather('own');
  }

  /// Alice's leg 1 calls, and sends an early offer.
  Future<void> ring([String offer = 'early']) async {
    client.incomingCalls.listen((incoming) => call = incoming);
    await node.remote('INVITATION_RECEIVED');
    await view([1]);
    await say(1, {'earlyOffer': offer});
  }

  Future<void> accept() {
    call.accept().ignore();
    return node.clock.advance();
  }

  Future<void> view(List<int> legs, {String id = invitationId, bool connected = true, bool joined = false}) =>
      node.say('leg', {
        'invitationId': id,
        'legId': node.sent('leg').lastWhere((leg) => leg['invitationId'] == id)['legId'],
        'peers': [
          for (final leg in legs) {'device': 'd$leg', 'legId': leg, 'connected': connected, 'joined': joined},
        ],
      });

  Future<void> local(String state, Fields fields, {String id = invitationId}) =>
      node.say('local', {'invitationId': id, 'state': 'LOCAL_INVITATION_STATE_$state', ...fields});

  Future<void> confirm(int leg, {String id = invitationId}) =>
      local('RECEIVED_BY_REMOTE', {'confirmDevice': 'd$leg', 'remainingMs': 15000}, id: id);

  Future<void> answered({String id = invitationId}) => local('ACCEPTED_BY_REMOTE', {'verdict': true}, id: id);

  Future<void> say(int leg, Fields fields, {String id = invitationId}) =>
      node.say('callMessage', {'invitationId': id, 'peerLegId': leg, ...fields});

  /// The SDP or the candidate is "of N".
  Future<void> signal(int leg, String kind, {String id = invitationId}) => say(leg, id: id, {
    'seq': _seqs.update(leg, (seq) => seq + 1, ifAbsent: () => 1),
    'text': jsonEncode({
      'webrtc': kind,
      'sdp': 'of $leg',
      'candidate': {'candidate': 'of $leg'},
    }),
  });

  /// Lets time pass while the node keeps the connection alive.
  Future<void> wait(int seconds) async {
    for (var i = 0; i < seconds; i++) {
      await node.say('pong', {'number': 1});
      await node.clock.advance(const Duration(seconds: 1));
    }
  }

  Future<void> gather(String candidate) {
    observers.last.onCandidate((candidate: candidate, sdpMid: '0', sdpMLineIndex: 0));
    return node.clock.advance();
  }
}

const _nothing = <Object>[];

void _test(String name, Future<void> Function(_Bob bob) body) => test('early offer: $name', () async {
  final bob = _Bob();
  bob.client.login().ignore();
  await bob.node.welcome({'maxAbsenceMs': 1800000});
  await body(bob);
  expect(bob.errors, _nothing);
});

void earlyOfferTests() {
  _callerTests();
  _calleeTests();
}

void _callerTests() {
  _test('a caller offers while it rings, sends candidates at its confirm, and applies the answer last', (bob) async {
    await bob.dial();
    await bob.start();
    await bob.view([1], connected: false);
    expect(bob.connections, _nothing);
    await bob.view([1]);
    await bob.gather('own');
    expect(bob.offered, [1]);
    await bob.confirm(1);
    expect(bob.sentTo(1), _nothing);
    await bob.signal(1, 'answer');
    await bob.signal(1, 'candidate');
    await bob.gather('later');
    expect(bob.sentTo(1), ['own', 'later']);
    expect(bob.log, ['offer']);
    await bob.answered();
    expect(bob.log, ['offer', 'apply of 1', 'of 1']);
    bob.observers.last.onNegotiationNeeded();
    await bob.node.clock.advance();
    expect(bob.sentTo(1), ['own', 'later', 'offer']);
  });

  _test('a caller opens nothing while it rings without the option', (bob) async {
    await bob.dial();
    await bob.start(openEarly: false);
    await bob.view([1]);
    await bob.confirm(1);
    expect(bob.connections, _nothing);
    await bob.answered();
    expect(bob.sentTo(1), ['ask']);
  });

  _test('each leg gets it once, and eight legs at most', (bob) async {
    await bob.offerTo([1]);
    await bob.view([for (var leg = 1; leg <= 10; leg++) leg]);
    expect(bob.offered, [1, 2, 3, 4, 5, 6, 7, 8]);
  });

  _test('no leg gets it after the confirm', (bob) async {
    await bob.offerTo([1]);
    await bob.confirm(2);
    await bob.view([1, 2]);
    expect(bob.offered, [1]);
  });

  _test('a caller that gets the turn offers again, and then sends the candidates that the offer lacks', (bob) async {
    const included = 'candidate:1 1 udp 9 192.0.2.1 5000 typ host';
    await bob.offerTo([1]);
    await bob.gather('$included ufrag abcd');
    bob.connections.single.sdp = 'a=$included generation 0';
    await bob.confirm(1);
    await bob.answered();
    expect(bob.sentTo(1), ['ask']);
    await bob.signal(1, 'turn');
    expect(bob.sentTo(1), ['ask', 'offer', 'own']);
  });

  _test('an answer that crosses the ask gives the caller the turn', (bob) async {
    await bob.offerTo([1]);
    await bob.confirm(1);
    await bob.answered();
    await bob.signal(1, 'answer');
    expect(bob.log, ['offer', 'apply of 1']);
    bob.observers.last.onNegotiationNeeded();
    await bob.node.clock.advance();
    expect(bob.sentTo(1), ['ask', 'own', 'offer']);
  });

  _test('of two devices that accept, only the confirmed one gets candidates and is heard', (bob) async {
    await bob.offerTo([1, 2]);
    await bob.signal(1, 'answer');
    await bob.signal(1, 'candidate');
    await bob.confirm(2);
    expect(bob.sentTo(2), _nothing);
    await bob.signal(2, 'answer');
    await bob.answered();
    expect(bob.sentTo(1), _nothing);
    expect(bob.sentTo(2), ['own']);
    expect(bob.log, ['offer', 'apply of 2']);
  });

  _test('in a team only the confirmed member gets candidates and is heard', (bob) async {
    await bob.dial(['alice', 'carol']);
    await bob.start();
    await bob.view([1]);
    await bob.view([2], id: _secondId);
    await bob.gather('own');
    expect(bob.offered, [1, 2]);
    await bob.signal(1, 'answer');
    await bob.signal(2, 'answer', id: _secondId);
    await bob.confirm(2, id: _secondId);
    expect(bob.sentTo(2), ['own']);
    await bob.answered(id: _secondId);
    expect(bob.sentTo(1), _nothing);
    expect(bob.connections.single.log, ['offer', 'apply of 2']);
  });

  _test('a member with the leg id of the confirmed member is not heard', (bob) async {
    await bob.dial(['alice', 'carol']);
    await bob.start();
    for (final id in [invitationId, _secondId]) {
      await bob.view([1], id: id);
      await bob.say(1, id: id, {'seq': 1, 'text': '{"webrtc":"answer","sdp":"in $id"}'});
    }
    await bob.confirm(1, id: _secondId);
    await bob.answered(id: _secondId);
    expect(bob.log, ['offer', 'apply in $_secondId']);
  });

  _test('connectMembers waits until it knows the user of a team', (bob) async {
    final users = <String>[];
    await bob.dial(['alice', 'carol']);
    connectMembers(bob.call, openEarly: true, (user, _) {
      users.add(user);
      return FakeConnection();
    });
    await bob.view([2], id: _secondId);
    await bob.confirm(2, id: _secondId);
    await bob.answered(id: _secondId);
    expect(users, ['carol']);
  });

  _test('an address says when its team is offline, and connectMembers waits for its user', (bob) async {
    final users = <String>[];
    connectMembers(bob.call = bob.client.call('support'), openEarly: true, (user, _) {
      users.add(user);
      return FakeConnection();
    });
    Future<void> answer(Fields fields) async {
      await bob.node.clock.advance();
      await bob.node.say('answer', {'requestId': bob.node.sent('send').last['requestId'], ...fields});
    }

    const carol = {'user': 'carol', 'key': 'k'};
    await answer({
      'error': 'ERROR_FORBIDDEN',
      'address': {
        'group': 'g',
        'callees': [carol],
      },
    });
    await answer({'invitationId': invitationId});
    expect((bob.call.address, bob.call.calleeOffline), ('support', false));
    await bob.local('SENT_TO_REMOTE', {'calleeOffline': true});
    expect(bob.call.calleeOffline, true);
    await bob.local('RECEIVED_BY_REMOTE', {});
    await bob.view([2]);
    await bob.confirm(2);
    await bob.answered();
    expect(users, ['carol']);
  });

  _test('a callee that answers without accepting gets no candidate', (bob) async {
    await bob.offerTo([1]);
    for (final kind in ['answer', 'candidate', 'turn', 'offer']) {
      await bob.signal(1, kind);
    }
    await bob.wait(6);
    await bob.local('REFUSED_BY_REMOTE', {});
    expect(bob.sentTo(1), _nothing);
    expect(bob.log, ['offer', 'close']);
  });

  for (final hasPath in [true, false]) {
    _test('a caller ${hasPath ? 'with a path does not restart' : 'without a path restarts'} ICE after 5 s', (
      bob,
    ) async {
      await bob.offerTo([1]);
      await bob.signal(1, 'answer');
      await bob.confirm(1);
      await bob.answered();
      await bob.wait(4);
      expect(bob.log.last, 'apply of 1');
      if (hasPath) bob.observers.last.onPathState(PathState.connected);
      await bob.wait(1);
      expect(bob.log.sublist(2), hasPath ? _nothing : ['restart', 'offer']);
    });
  }

  _test('a caller whose offer fails while it rings uses the usual order', (bob) async {
    bob.onOpen = (connection) => connection.failing.add('offer');
    await bob.offerTo([1]);
    bob.onOpen = (_) {};
    await bob.confirm(1);
    await bob.answered();
    await bob.signal(1, 'turn');
    expect(bob.connections.first.log, ['offer', 'close']);
    expect(bob.sentTo(1), ['ask', 'offer']);
  });

  _test('a crossing call closes the connection of the caller, and answers with a new one', (bob) async {
    await bob.offerTo([1]);
    bob.client.incomingCalls.listen(null);
    await bob.node.remote('INVITATION_RECEIVED', {'invitationId': _secondId});
    await bob.local('CANCELED', {'reason': 'REASON_ANSWERED_ELSEWHERE'});
    await bob.gather('stale');
    await bob.view([2], id: _secondId);
    await bob.say(2, {'earlyOffer': 'early'}, id: _secondId);
    await bob.node.remote('ACCEPTED', {'invitationId': _secondId});
    expect(bob.connections.first.log, ['offer', 'close']);
    expect(bob.log.toSet().toList(), ['answer early', 'pause', 'resume']);
    expect(bob.sentTo(2), ['answer']);
    expect(bob.offered, [1]);
  });
}

void _calleeTests() {
  _test('a callee opens nothing while it rings, answers at its accept, and is paused until it is active', (bob) async {
    await bob.ring();
    await bob.start();
    await bob.signal(1, 'candidate');
    expect(bob.connections, _nothing);
    expect(bob.node.sent('leg').last['takesEarlyOffer'], true);
    await bob.accept();
    await bob.gather('own');
    expect(bob.sentTo(1), ['answer', 'own']);
    for (final on in [true, false]) {
      bob.call.hold(on: on);
      await bob.node.clock.advance();
    }
    expect(bob.log.toSet().toList(), ['answer early', 'pause']);
    await bob.node.remote('ACCEPTED');
    expect(['of 1', 'resume'].every(bob.log.contains), true);
    expect(bob.sentTo(1), ['answer', 'own']);
    expect(bob.node.sent('leg').last['takesEarlyOffer'], null);
  });

  _test('the answer waits for the pause, and the accept does not', (bob) async {
    final pausing = Completer<void>();
    bob.onOpen = (connection) => connection.delays.addAll({'pause': pausing.future});
    await bob.ring();
    await bob.start();
    await bob.accept();
    await bob.gather('own');
    expect((bob.node.sent('accept').length, bob.sentTo(1).length), (1, 0));
    pausing.complete();
    await bob.node.clock.advance();
    expect(bob.sentTo(1), ['answer', 'own']);
  });

  _test('the answer waits for the active call if the pause fails', (bob) async {
    bob.onOpen = (connection) => connection.failing.add('pause');
    await bob.ring();
    await bob.start();
    await bob.accept();
    await bob.gather('own');
    expect(bob.sentTo(1), _nothing);
    await bob.node.remote('ACCEPTED');
    expect(bob.sentTo(1), ['answer', 'own']);
  });

  _test('a hold keeps the senders paused when the call becomes active', (bob) async {
    await bob.ring();
    await bob.start();
    await bob.accept();
    bob.call.hold(on: true);
    await bob.node.remote('ACCEPTED');
    expect(bob.log.contains('resume'), false);
  });

  _test('without the option a callee answers when it is active, and ignores the ask that crosses', (bob) async {
    await bob.ring();
    await bob.start(openEarly: false);
    await bob.accept();
    expect(bob.connections, _nothing);
    await bob.node.remote('ACCEPTED');
    await bob.signal(1, 'ask');
    expect(bob.sentTo(1), ['answer']);
    await bob.signal(1, 'turn');
    await bob.signal(1, 'ask');
    expect(bob.sentTo(1), ['answer', 'turn']);
  });

  _test('it is kept for a late connect, but not for a new leg of the caller', (bob) async {
    final texts = <TextMessage>[];
    await bob.ring();
    bob.call.messages.listen(texts.add);
    await bob.accept();
    await bob.node.remote('ACCEPTED');
    await bob.start();
    await bob.view([2], joined: true);
    expect(texts, _nothing);
    expect([...bob.sentTo(1), ...bob.sentTo(2)], ['answer', 'turn']);
  });

  _test('a callee that cannot apply it uses the usual order', (bob) async {
    await bob.ring('broken');
    await bob.start();
    await bob.accept();
    await bob.node.remote('ACCEPTED');
    await bob.signal(1, 'offer');
    expect(bob.connections.first.log, ['answer broken', 'close']);
    expect(bob.sentTo(1), ['turn', 'answer']);
  });

  _test('a callee whose open fails reports that when it is active, and does not open again', (bob) async {
    bob.onOpen = (_) => throw Exception('no microphone');
    await bob.ring();
    await bob.start();
    await bob.accept();
    expect(bob.errors, _nothing);
    await bob.node.remote('ACCEPTED');
    expect((bob.connections.length, '${bob.errors.removeLast()}'), (1, 'Exception: no microphone'));
  });

  _test('a callee that is never confirmed closes its connection without resuming', (bob) async {
    await bob.ring();
    await bob.start();
    await bob.accept();
    await bob.signal(1, 'candidate');
    await bob.node.remote('CANCELED');
    expect(bob.log.toSet().toList(), ['answer early', 'pause', 'close']);
  });
}
