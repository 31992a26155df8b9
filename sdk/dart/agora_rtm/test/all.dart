import 'dart:typed_data';

import 'package:agora_rtm/agora_rtm.dart';
import 'package:agora_rtm/v1_1.dart' as v11;

import '../../test/support/harness.dart';
import '../../test/support/node.dart';
import '../../test/support/scripted.dart';

late TestNode _node;
var _lastUser = 0;

Future<void> main(List<String> filters) async {
  _invitationTests();
  _clientTests();
  _scriptedTests();
  _version11Tests();
  _interfaceTests();
  _node = await TestNode.start(flags: (_) => ['--device-policy', 'single']);
  await runTests(filters);
  await _node.stop();
}

/// An app of version 1.5 that logs its callbacks.
final class _App {
  _App(this.client) {
    void local(String event, LocalInvitation i, [Object more = '']) =>
        log.add('$event ${i.state.toJson()} $more'.trim());
    void remote(String event, RemoteInvitation i) => log.add('$event ${i.state.toJson()}');
    client.onConnectionStateChanged2 = (state, reason) => states.add('${state.name} ${reason.name}');
    calls
      ..onLocalInvitationReceivedByPeer = ((i) => local('receivedByPeer', i))
      ..onLocalInvitationAccepted = ((i, response) => local('accepted', i, response))
      ..onLocalInvitationRefused = ((i, response) => local('refused', i, response))
      ..onLocalInvitationCanceled = ((i) => local('canceled', i))
      ..onLocalInvitationFailure = ((i, code) => local('failure', i, code))
      ..onRemoteInvitationReceived = ((i) => remote('received', offer = i))
      ..onRemoteInvitationAccepted = ((i) => remote('accepted', i))
      ..onRemoteInvitationRefused = ((i) => remote('refused', i))
      ..onRemoteInvitationCanceled = ((i) => remote('canceled', i))
      ..onRemoteInvitationFailure = ((i, code) => remote('failure $code', i));
  }

  final AgoraRtmClient client;
  final String user = 'user-${++_lastUser}';
  final log = <String>[];
  final states = <String>[];
  late RemoteInvitation offer;

  AgoraRtmCallManager get calls => client.getRtmCallManager();

  Future<void> sees(List<String> events) async {
    await until(() => log.length >= events.length, () => log);
    expect(log, events);
  }

  Future<LocalInvitation> ring(_App callee) async {
    final invitation = await calls.createLocalInvitation(callee.user)
      ..content = 'lunch?'
      ..channelId = 'room-7';
    await calls.sendLocalInvitation(invitation);
    await callee.sees(['received 1']);
    await sees(['receivedByPeer 2']);
    return invitation;
  }
}

/// A test with two users who are logged in to the real node.
void _withTwo(String name, Future<void> Function(_App alice, _App bob) body) => test(name, () async {
  final apps = [for (var i = 0; i < 2; i++) _App(await AgoraRtmClient.createInstance(_node.url))];
  try {
    await Future.wait(apps.map((app) => app.client.login(null, app.user)));
    await body(apps[0], apps[1]);
  } finally {
    await Future.wait(apps.map((app) => app.client.release()));
  }
});

Future<int> _callError(Future<void> Function() action) async =>
    (await failure<AgoraRtmCallManagerException>(action)).code;

Future<int> _clientError(Future<void> Function() action) async => (await failure<AgoraRtmClientException>(action)).code;

void _invitationTests() {
  _withTwo('an accepted invitation has the old callbacks, states and errors', (alice, bob) async {
    final invitation = await alice.ring(bob);
    expect((bob.offer.callerId, bob.offer.content, bob.offer.channelId), (alice.user, 'lunch?', 'room-7'));
    expect(await _callError(() => alice.calls.sendLocalInvitation(invitation)), 5);
    expect(await _callError(() => bob.calls.acceptRemoteInvitation(bob.offer..response = 'x' * 8193)), 1);
    await bob.calls.acceptRemoteInvitation(bob.offer..response = 'yes');
    expect(bob.offer.state, RtmRemoteInvitationState.acceptSentToLocal);
    expect(await _callError(() => bob.calls.refuseRemoteInvitation(bob.offer)), 4);
    await alice.sees(['receivedByPeer 2', 'accepted 3 yes']);
    await bob.sees(['received 1', 'accepted 4']);
    expect(await _callError(() => alice.calls.cancelLocalInvitation(invitation)), 3);
    expect(await _callError(() => alice.calls.sendLocalInvitation(invitation)), 3);
    expect(await _callError(() => bob.calls.acceptRemoteInvitation(bob.offer)), 3);
  });

  _withTwo('an invitation is refused by the method of version 1.1', (alice, bob) async {
    await alice.ring(bob);
    await bob.client.refuseRemoteInvitation((bob.offer..response = 'no').toJson());
    await alice.sees(['receivedByPeer 2', 'refused 4 no']);
    await bob.sees(['received 1', 'refused 3']);
  });

  _withTwo('an invitation is canceled, but not by another invitation to the same user', (alice, bob) async {
    final invitation = await alice.ring(bob);
    final unsent = await alice.calls.createLocalInvitation(bob.user);
    expect(await _callError(() => alice.calls.cancelLocalInvitation(unsent)), 2);
    await alice.calls.cancelLocalInvitation(invitation);
    await alice.sees(['receivedByPeer 2', 'canceled 5']);
    await bob.sees(['received 1', 'canceled 5']);
  });

  _withTwo('an invitation waits for its callback, and callbacks outlast a new login', (alice, bob) async {
    final callback = bob.calls.onRemoteInvitationReceived;
    await bob.client.logout();
    await bob.client.login(null, bob.user);
    await alice.ring(bob);
    bob.calls
      ..onRemoteInvitationReceived = null
      ..onRemoteInvitationReceived = callback;
    await bob.calls.refuseRemoteInvitation(bob.offer);
    await bob.sees(['received 1', 'refused 3']);
  });

  test('an invitation without a login fails with 4', () async {
    final app = _App(await AgoraRtmClient.createInstance(_node.url));
    expect(await _callError(() async => app.calls.sendLocalInvitation(await app.calls.createLocalInvitation(''))), 1);
    await app.calls.sendLocalInvitation(await app.calls.createLocalInvitation('bob'));
    await app.sees(['failure 6 4']);
  });
}

void _clientTests() {
  test('an app id, a bad user and a missing login have their codes', () async {
    expect(await _clientError(() => AgoraRtmClient.createInstance('0123456789abcdef' * 2)), 4);
    final client = await AgoraRtmClient.createInstance(_node.url);
    expect(await _clientError(() => client.login(null, '')), 3);
    for (final request in [
      client.logout,
      () => client.renewToken('token'),
      () => client.queryPeersOnlineStatus(['bob']),
      () => client.subscribePeersOnlineStatus(['bob']),
      () => client.sendMessageToPeer2('bob', RtmMessage.fromText('hello')),
    ]) {
      expect(await _clientError(request), 102);
    }
    expect(await _clientError(client.clearLocalUserAttributes), 1);
    expect((await failure<AgoraRtmChannelException>((await client.createChannel('room'))!.join)).code, 1);
  });

  _withTwo('a second login of a user aborts the first', (alice, bob) async {
    expect(await _clientError(() => bob.client.login(null, bob.user)), 8);
    await bob.client.logout();
    await bob.client.login(null, alice.user);
    await until(() => alice.states.length == 3);
    expect(alice.states, ['connecting login', 'connected loginSuccess', 'aborted remoteLogin']);
    expect(bob.states[2], 'disconnected logout');
    await alice.client.logout();
  });

  _withTwo('peer messages carry texts and bytes', (alice, bob) async {
    final received = <Object?>[];
    bob.client.onMessageReceived = (message, peer) => received.add([peer, message.text, message.rawMessage]);
    await alice.client.sendMessageToPeer2(bob.user, alice.client.createTextMessage('a\u0000b'));
    await alice.client.sendMessageToPeer2(bob.user, alice.client.createRawMessage(Uint8List.fromList([0, 255]), 'raw'));
    expect(received, [
      [alice.user, 'a\u0000b', null],
      [
        alice.user,
        'raw',
        [0, 255],
      ],
    ]);
    expect(await _clientError(() => alice.client.sendMessageToPeer('nobody', RtmMessage.fromText('hello'))), 3);
    expect(await _clientError(() => alice.client.sendMessageToPeer(bob.user, RtmMessage.fromText('x' * 40000))), 7);
  });
}

/// Tests that need tokens, long times or failures.
void _scriptedTests() {
  void scripted(String name, Future<void> Function(_App app, ScriptedNode node) body) => test(name, () async {
    final node = ScriptedNode();
    final app = _App(await AgoraRtmClient.createInstance('ws://node.test', network: node, clock: node.clock));
    final login = app.client.login('first', 'bob');
    await node.welcome({'tokenRemainingMs': 60000, 'maxPresenceUsers': 256});
    await login;
    await body(app, node);
  });

  scripted('a token is renewed after the warning, and a refused token has its code', (app, node) async {
    var warnings = 0;
    app.client.onTokenPrivilegeWillExpire = () => warnings++;
    await node.say('token', {'remainingMs': 60000});
    expect((warnings, node.sent('renew').length), (1, 0));
    final refused = _clientError(() => app.client.renewToken('old'));
    await node.say('token', {'refused': 'the token has expired', 'cause': 'TOKEN_EXPIRED'});
    expect(await refused, 5);
    final renewed = app.client.renewToken('second');
    await node.say('token', {'remainingMs': 3600000});
    await renewed;
    expect((warnings, node.sent('renew').last['token']), (1, 'second'));
  });

  scripted('a reconnect waits for the token that replaces an expired token', (app, node) async {
    var expiries = 0;
    app.client.onTokenExpired = () => expiries++;
    await node.say('ending', {'code': 4007});
    await node.clock.advance(const Duration(seconds: 5));
    expect((expiries, node.connects), (1, 1));
    await app.client.renewToken('second');
    await node.welcome();
    expect(node.sent('login').last['token'], 'second');
    expect(app.states.skip(2).toList(), ['reconnecting interrupt', 'connected loginSuccess']);
  });

  scripted('the app is asked once for a new token after its key was withdrawn', (app, node) async {
    var expiries = 0;
    app.client.onTokenExpired = () => expiries++;
    await node.say('ending', {'code': 4502, 'cause': 'TOKEN_SIGNATURE'});
    await node.clock.advance(const Duration(seconds: 5));
    expect(expiries, 1);
    await node.open(); // This attempt still has the first token.
    await app.client.renewToken('second');
    await node.say('ending', {'code': 4502, 'cause': 'TOKEN_SIGNATURE'});
    await node.clock.advance(const Duration(seconds: 5));
    await node.welcome();
    expect((expiries, node.sent('login').last['token']), (1, 'second'));
  });

  scripted('failures have the numbers of the old SDK', (app, node) async {
    final invitation = await app.calls.createLocalInvitation('alice');
    final forbidden = _callError(() => app.calls.sendLocalInvitation(invitation));
    await node.clock.advance();
    await node.say('answer', {'requestId': node.sent('send').last['requestId'], 'error': 'FORBIDDEN'});
    expect(await forbidden, 102);
    final sent = app.calls.sendLocalInvitation(invitation);
    await node.clock.advance();
    await node.answerSend('FAILURE', {'code': 'LOCAL_INVITATION_ERROR_REMOTE_OFFLINE'});
    await sent;
    final other = {'invitationId': '0' * 26};
    await node.remote('INVITATION_RECEIVED', other);
    await node.remote('FAILURE', {...other, 'code': 'REMOTE_INVITATION_ERROR_EXPIRE'});
    expect(app.log, ['failure 6 1', 'received 1', 'failure 3 6']);
  });

  scripted('a user whom this user may not ring is offline', (app, node) async {
    Future<void> answer() async {
      await node.clock.advance();
      await node.say('presence', {
        'requestId': node.sent('queryPresence').last['requestId'],
        'unknown': ['carol'],
      });
    }

    final states = app.client.queryPeersOnlineStatus(['blocker', 'carol']);
    await answer();
    expect(await states, {'blocker': RtmPeerOnlineState.offline, 'carol': RtmPeerOnlineState.online});

    final reports = <Object?>[];
    app.client.onPeersOnlineStatusChanged = reports.add;
    await app.client.subscribePeersOnlineStatus(['blocker', 'carol']);
    await answer();
    await node.clock.advance();
    expect(reports, [
      {'blocker': RtmPeerOnlineState.offline},
    ]);
  });

  scripted('a subscription reports the first state, and then only changes', (app, node) async {
    final reports = <Object?>[];
    app.client.onPeersOnlineStatusChanged = reports.add;
    await app.client.subscribePeersOnlineStatus(['alice']);
    await node.clock.advance();
    for (final state in ['online', 'online', 'unknown', 'offline']) {
      await node.say('presence', {
        'requestId': node.sent('queryPresence').last['requestId'],
        state: ['alice'],
      });
      await node.clock.advance(const Duration(seconds: 5));
    }
    expect(reports, [
      {'alice': RtmPeerOnlineState.online},
      {'alice': RtmPeerOnlineState.offline},
    ]);
    expect(await _clientError(() => app.client.subscribePeersOnlineStatus([for (var i = 0; i < 512; i++) '$i'])), 6);
    await node.say('ending', {'code': 4500});
    expect(await app.client.queryPeersBySubscriptionOption(RtmPeerSubscriptionOption.onlineStatus), <String>[]);
  });
}

void _version11Tests() {
  _withTwo('version 1.1 calls, cancels and answers by the id of the peer', (_, bob) async {
    final log = <String>[];
    final client = await v11.AgoraRtmClient.createInstance(_node.url)
      ..onConnectionStateChanged = ((state, reason) => log.add('connection $state $reason'))
      ..onLocalInvitationCanceled = ((i) => log.add('canceled ${i.calleeId} ${i.state}'))
      ..onRemoteInvitationReceivedByPeer = ((i) => log.add('received ${i.content}'))
      ..onRemoteInvitationAccepted = ((i) => log.add('accepted ${i.response} ${i.state}'));
    try {
      await client.login(null, 'old');
      // A node that has just started may not know yet who is offline.
      await until(() async => (await client.queryPeersOnlineStatus(['nobody']))['nobody'] == false);
      expect(await client.queryPeersOnlineStatus([bob.user]), {bob.user: true});
      expect(await bob.client.queryPeersOnlineStatus(['old']), {'old': RtmPeerOnlineState.online});

      final invitation = v11.AgoraRtmLocalInvitation(bob.user, content: 'lunch?');
      expect(await _clientError(() => client.cancelLocalInvitation(invitation.toJson())), 2);
      await client.sendLocalInvitation(invitation.toJson());
      await bob.sees(['received 1']);
      await client.cancelLocalInvitation(v11.AgoraRtmLocalInvitation(bob.user).toJson());
      await until(() => log.length == 3);

      await bob.calls.sendLocalInvitation(
        await bob.calls.createLocalInvitation('old')
          ..content = 'dinner?',
      );
      await until(() => log.length == 4);
      await client.acceptRemoteInvitation(v11.AgoraRtmRemoteInvitation(bob.user, response: 'yes').toJson());
      await until(() => log.length == 5);
      expect(log, ['connection 2 1', 'connection 3 2', 'canceled ${bob.user} 5', 'received dinner?', 'accepted yes 4']);
    } finally {
      await client.destroy();
    }
  });
}

void _interfaceTests() {
  test('the JSON of an invitation has its handle under the key of agora_rtm', () {
    expect(LocalInvitation.fromJson({'calleeId': 'bob', 'hashCode': 7}).toJson()['hashCode'], 7);
    expect(RemoteInvitation.fromJson({'callerId': 'ann', 'hashCode': 7}).toJson()['hashCode'], 7);
  });

  test('1.1: an app may use the results of the session, and change and print a message', () async {
    final client = await v11.AgoraRtmClient.createInstance(_node.url);
    expect([await client.setLog(0, 0, ''), await client.login(null, 'results'), await client.logout()].length, 3);
    await client.destroy();
    final message = v11.AgoraRtmMessage.fromText('hi')
      ..serverReceivedTs = 5
      ..isOfflineMessage = true;
    expect('$message', '{text: hi, ts: 5, offline: true}');
    expect('${v11.AgoraRtmLocalInvitation('bob')}'.startsWith('{calleeId: bob, content: null'), true);
  });
}
