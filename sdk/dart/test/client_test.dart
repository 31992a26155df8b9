// These tests cover only what is special to Dart. The conformance suite tests the protocol.

import 'dart:async';
import 'dart:convert';
import 'dart:io';
import 'dart:math';

import 'package:ringfleet/ringfleet.dart';

import 'support/harness.dart';
import 'support/ports.dart';
import 'support/scripted.dart';

Future<(Client, ScriptedNode)> _bob([Fields welcome = const {}]) async {
  final node = ScriptedNode();
  final client = Client('ws://node.test', user: 'bob', network: node, clock: node.clock)..login().ignore();
  await node.welcome(welcome);
  return (client, node);
}

void clientTests() {
  for (final hangsUp in [false, true]) {
    test(
      'an audio call that crosses a pushed video call ${hangsUp ? 'and is hung up accepts nothing' : 'has no video'}',
      () async {
        const offer = '13q2g10vbs2no0l5kf2r32d3uk';
        final (client, node) = await _bob();
        client.incomingCalls.listen(null);
        final own = client.call('alice');
        await node.clock.advance();
        await node.answerSend('RECEIVED_BY_REMOTE');
        await node.remote('INVITATION_RECEIVED', {'invitationId': offer, 'video': true});
        final pushed = client.expect(push({'invitation': offer}));
        if (hangsUp) own.hangUp().ignore();
        await node.say('local', {'invitationId': invitationId, 'state': 'LOCAL_INVITATION_STATE_CANCELED'});
        expect((pushed.state, pushed.video), hangsUp ? (CallState.ringing, true) : (CallState.accepting, false));
      },
    );
  }

  test('each late subscriber gets the call that still rings, once', () async {
    final (client, node) = await _bob();
    await node.remote('INVITATION_RECEIVED');
    expect(node.sent('word').length, 0, 'nothing rings without a listener');
    final first = await client.incomingCalls.first;
    final later = <Call>[];
    client.incomingCalls.listen(later.add);
    await node.remote('INVITATION_RECEIVED');
    expect(later, [first]);
    expect((first.state, first.callUuid), (CallState.ringing, callUuid));
    expect('$first', 'Call(incoming, alice, ringing)');
  });

  test('a listener that throws disturbs neither the report nor other listeners', () async {
    final (client, node) = await _bob();
    final (errors, calls) = (<Object>[], <Call>[]);
    runZonedGuarded(() => client.incomingCalls.listen((_) => throw StateError('app')), (error, _) => errors.add(error));
    client.incomingCalls.listen(calls.add);
    await node.remote('INVITATION_RECEIVED');
    expect((errors.length, calls.length, node.sent('word').length), (1, 1, 1));
  });

  test('the streams of a call close at its end, after the messages that wait', () async {
    final (client, node) = await _bob();
    final incoming = client.incomingCalls.first;
    await node.remote('INVITATION_RECEIVED');
    final call = await incoming;
    final states = call.changes.toList();
    unawaited(call.accept());
    await node.remote('ACCEPTED');
    final view = {
      'invitationId': invitationId,
      'legId': node.sent('leg').last['legId'],
      'peers': [
        {'legId': 7, 'device': 'phone', 'connected': true},
      ],
    };
    await node.say('leg', view);
    await node.say('callMessage', {'invitationId': invitationId, 'peerLegId': 7, 'seq': 1, 'text': 'bye'});
    await node.say('leg', {
      ...view,
      'end': {'reason': 'CALL_END_REASON_HUNG_UP', 'by': 'SIDE_CALLER'},
    });
    expect({...await states}.toList(), [CallState.accepting, CallState.active, CallState.ended]);
    expect(await call.messages.toList(), [(text: 'bye', from: 'alice')]);
    expect(await call.changes.isEmpty, true);
  });

  test('the talk during an outage counts if the session ends before the reconnect', () async {
    final (client, node) = await _bob({'maxAbsenceMs': 1800000});
    final incoming = client.incomingCalls.first;
    await node.remote('INVITATION_RECEIVED');
    final call = await incoming;
    unawaited(call.accept());
    await node.remote('ACCEPTED', {'settled': true});
    call.reportMedia(connected: true);
    await node.say('ending', {'code': 4000});
    await node.clock.advance(const Duration(seconds: 200));
    call.reportMedia(connected: false);
    client.logout().ignore();
    await node.clock.advance(const Duration(seconds: 20));
    expect((call.end?.reason, call.end?.talkTime), (CallEndReason.loggedOut, const Duration(seconds: 200)));
  });

  test('a suspended or closed client has no timer and no socket', () async {
    final (client, node) = await _bob();
    final changes = client.connectionChanges.map((change) => change.status.name).toList();
    client.suspend();
    await node.clock.advance();
    expect((node.clock.hasTimers, node.hasSocket), (false, false));
    final closed = client.close();
    await node.welcome();
    expect(node.sent('logout').length, 1);
    await node.say('ending', {'code': 4501});
    await closed;
    expect((node.clock.hasTimers, node.hasSocket), (false, false));
    expect(await changes, ['suspended', 'reconnecting', 'connected', 'disconnected']);
  });

  test('the limits of texts are bytes, and a refusal is repaired', () async {
    final (client, node) = await _bob();
    client.invite('alice', channelId: '😀' * 16);
    for (final text in ['😀' * 16 + 'x', '😀'.substring(1), '\u0000']) {
      final error = await failure<RingfleetException>(() => client.invite('alice', channelId: text));
      expect(error.code, ErrorCode.invalidArgument);
    }
    client.incomingInvitations.listen((invitation) => invitation.refuse('\u0000${'😀' * 3000}'));
    await node.remote('INVITATION_RECEIVED');
    expect(node.sent('refuse').single['response'], '\ufffd${'😀' * 2047}');
  });

  test('frames with fields of the wrong type throw nothing', () async {
    final random = Random(1);
    const kinds = [
      ...['welcome', 'answer', 'local', 'remote', 'retell', 'token', 'pong', 'missed', 'leg', 'callMessage'],
      ...['peerMessage', 'peerReceipt', 'messageError'],
    ];
    const names = [
      ...['state', 'reason', 'code', 'error', 'remainingMs', 'settled', 'verdict', 'confirmDevice', 'local', 'remote'],
      ...['peers', 'end', 'seq', 'ack', 'text', 'calls', 'endedTimeMs', 'timers', 'lingerMs', 'callGraceMs', 'side'],
    ];
    const states = ['RECEIVED_BY_REMOTE', 'INVITATION_RECEIVED', 'ACCEPTED', 'ACCEPTED_BY_REMOTE', 'CANCELED'];
    const scalars = [null, true, -1, 0, 1, 7, 0.5, 1e300, '', '18446744073709551615', 'NaN', 'NOT_FOUND', ...states];
    T pick<T>(List<T> list) => list[random.nextInt(list.length)];
    Object? value(int depth) => switch (random.nextInt(depth > 0 ? 5 : 1)) {
      1 => [value(depth - 1)],
      2 => {pick(names): value(depth - 1), pick(names): value(depth - 1)},
      _ => pick(scalars),
    };

    var ends = 0;
    for (var round = 0; round < 100; round++) {
      final (client, node) = await _bob({'maxMissedCalls': 100});
      client
        ..incomingCalls.listen((call) => call.accept().then((_) => ends++))
        ..messages.listen((_) {})
        ..missedCalls().ignore();
      if (round.isEven) unawaited(client.call('alice').answered.then((_) => ends++));
      await node.sayText(pick(['', '[]', 'null', '{"remote":7}', '{']));
      for (var i = 0; i < 40; i++) {
        final request = pick(node.frames).values.first! as Fields;
        await node.say(pick(kinds), {
          'invitationId': invitationId,
          'requestId': request['requestId'],
          'legId': request['legId'],
          'state': pick(states),
          for (var j = 0; j < 4; j++) pick(names): value(2),
        });
      }
    }
    expect(ends > 20, true, 'only $ends calls have ended, so the frames do not reach the machines');
  });

  test('a push is declined over dart:io, and a failure is no exception', () async {
    final server = await HttpServer.bind(InternetAddress.loopbackIPv4, 0);
    final received = <String>[];
    server.listen((request) async {
      received.add('${request.method} ${await utf8.decodeStream(request)}');
      await request.response.close();
    });
    final data = push({'decline_url': 'http://127.0.0.1:${server.port}/decline'});
    expect(await Push.parse(data).decline('später'), true);
    expect(received, ['POST später']);
    await server.close(force: true);
    expect(await Push.parse(data).decline(), false);
    expect(await Push.parse(push({'decline_url': 'no link'})).decline(), false);
  });

  test('a push takes the offer that waits for a listener', () async {
    final node = ScriptedNode();
    final client = Client('ws://node.test', user: 'bob', network: node, clock: node.clock);
    client.login().ignore();
    await node.welcome({});
    await node.remote('INVITATION_RECEIVED');
    client.expect({'kind': 'ring', 'invitation': invitationId, 'caller': 'alice'}).accept().ignore();
    await node.clock.advance();
    expect(node.sent('accept').length, 1);
  });

  test('a rejected login prints its code once', () async {
    final node = ScriptedNode();
    final error = failure<RingfleetException>(Client('ws://node.test', network: node, clock: node.clock).login);
    await node.open();
    await node.say('ending', {'code': 4502, 'message': 'UNAUTHORIZED: the token is missing'});
    expect('${await error}', 'RingfleetException(UNAUTHORIZED): the token is missing');
  });

  test('a login to a wrong address says what to correct', () async {
    // This server answers anything with 404, also the first bytes of TLS.
    final locks = <ServerSocket>[];
    final server = await ServerSocket.bind(InternetAddress.loopbackIPv4, await reservePort(locks));
    server.listen((socket) {
      socket.done.ignore();
      socket.listen(
        (_) => socket.write('HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n'),
        onError: (Object _) {},
        onDone: socket.destroy,
      );
    });
    final address = '127.0.0.1:${server.port}';
    Future<void> check(String url, String advice) async {
      final client = Client(url, user: 'bob')..login().ignore();
      final error = (await client.connectionChanges.firstWhere((change) => change.error != null)).error!;
      await client.close();
      expect((error.code, error.message.endsWith(advice)), (ErrorCode.unreachable, true), error.message);
    }

    try {
      await check('ws://$address/ws', 'the path of a node is /v1/connect');
      await check('ws://$address', 'use the client port of a node');
      await check('wss://$address', 'write ws:// instead of wss://');
    } finally {
      await server.close();
    }
    await check('ws://$address', 'that the node runs').whenComplete(() => releasePorts(locks));
  });
}
