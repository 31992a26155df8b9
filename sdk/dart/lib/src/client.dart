import 'dart:async';
import 'dart:math';

import 'call.dart';
import 'calls/causes.dart';
import 'calls/joins.dart';
import 'calls/limits.dart';
import 'calls/peer_messages.dart';
import 'connection.dart';
import 'events.dart';
import 'exception.dart';
import 'history.dart';
import 'invitation.dart';
import 'invitations/invitations.dart';
import 'invitations/pushed.dart';
import 'invitations/record.dart';
import 'lasting.dart';
import 'members.dart';
import 'outcome.dart';
import 'platform/clock.dart';
import 'platform/network.dart';
import 'presence.dart';
import 'push.dart';
import 'session/busy.dart';
import 'session/queries.dart';
import 'session/renewal.dart';
import 'session/session.dart';
import 'session/tokens.dart';
import 'switchboard.dart';
import 'wire/checks.dart';
import 'wire/ids.dart';
import 'wire/json.dart';
import 'wire/view.dart';

part 'dialing.dart';

/// One device of one user.
///
/// Methods report invalid arguments and failed requests with a [RingfleetException]. A call that is not answered throws
/// no exception. It has an [Outcome] instead.
interface class Client {
  /// Creates a client for the node at [url], such as `wss://ring.example.com`. It does nothing before [login].
  ///
  /// The client uses [url] and [moreUrls] in turn.
  ///
  /// [token] returns a token that your server has signed for the user. It is called for each connection, and when a
  /// token is about to expire, unless you pass [onTokenExpiring] and call [renewToken] yourself. If [token] has a
  /// cache, also pass [freshToken], which is called instead after a node has refused a token.
  ///
  /// A node in development mode needs only [user]. It shows [name] and the URL [picture] to the other side of a call.
  /// Other nodes take both from the token.
  ///
  /// [device] is random by default. Keep it across starts if the app registers for pushes. Two clients must never use
  /// the same device at the same time.
  ///
  /// With [callWaiting] the user never becomes busy, so other calls ring during a call. Without it, the answer of
  /// one call ends the others.
  ///
  /// With [joinable] in both apps, a call can outlive a restart and move to another device. The app must then connect
  /// its media again after each event of [LastingCall.peerJoins].
  ///
  /// With [groups] in all apps, a call can have more than two users, and can be transferred. It includes [joinable].
  ///
  /// `Talks` of the package ringfleet_webrtc handles both, so it turns them on unless you pass false.
  Client(
    String url, {
    Iterable<String> moreUrls = const [],
    FutureOr<String> Function()? token,
    void Function()? onTokenExpiring,
    String? user,
    String? device,
    bool callWaiting = false,
    Network? network,
    Clock? clock,
    FutureOr<String> Function()? freshToken,
    String name = '',
    String picture = '',
    bool? joinable,
    bool? groups,
  }) {
    if (user != null) checkUser('user', user);
    if (device != null) checkDevice(device);
    _ownsRegistration = device != null;
    _session = Session(
      urls: [url, ...moreUrls].map(nodeAddress).toList(),
      user: user ?? '',
      device: device ?? 'dart-${randomKey()}',
      tokens: Tokens(token, freshToken),
      profile: profileFields(name, picture),
      network: network ?? Network.system(),
      clock: clock ?? Clock.system(),
      onStatus: (change) {
        _connectionChanges.add(change);
        _changes.add(null);
      },
    );
    sessionOf[this] = _session;
    final limits = MessageLimits(_session);
    _board = Switchboard(
      _invitations,
      _queries,
      limits,
      callWaiting: callWaiting,
      joinable: joinable,
      groups: groups,
      changes: _changes,
    );
    _messages = PeerMessages(_session, limits);
    _renewal = Renewal(_session, onTokenExpiring);
    // The phone comes after the invitations in this list, because a leg ends only after its invitation.
    _session.parts.addAll([_renewal, _busy, _invitations, _queries, _board.phone, _joins, _messages]);
  }

  final _connectionChanges = Events<ConnectionChange>();
  final _changes = Events<void>();
  late final Session _session;
  late final Switchboard _board;
  late final PeerMessages _messages;
  late final Renewal _renewal;
  late final _invitations = Invitations(_session);
  late final _queries = Queries(_session);
  late final _dialing = Dialing._(_board, video: false);
  late final _joins = Joins(_board.phone, _invitations, _queries);
  late final _busy = Busy(_session);

  /// Whether the nodes have the app's push registration, if there is one, under [device].
  late bool _ownsRegistration;

  /// The user's id. From the login on, it is the id that the node has confirmed.
  String get user => _session.user;
  String get device => _session.device;
  ConnectionStatus get connection => _session.status;

  /// Why the last connection or attempt has failed; null while the client is connected.
  RingfleetException? get connectionError => _session.lastError;

  /// The calls that have not ended, the oldest first.
  List<Call> get calls => List.unmodifiable(_board.phone.calls);

  /// The invitations that have not ended, the oldest first.
  List<Invitation> get invitations => List.unmodifiable(_board.invitations);

  /// The apps that a device may register for. Empty without a session, and if the nodes send no pushes.
  List<PushApp> get pushApps => [
    for (final app in _session.limits.pushApps) (name: app.string('name'), provider: app.string('provider')),
  ];

  /// The calls to this user. Each subscription gets each call once, including the calls that already ring.
  ///
  /// While nobody listens to this stream or to [incomingInvitations], calls wait, and callers do not see them ring.
  Stream<Call> get incomingCalls => _board.incomingCalls.stream;

  /// The same as [incomingCalls], for an app that uses only invitations.
  Stream<IncomingInvitation> get incomingInvitations => _board.incomingInvitations.stream;

  /// The calls that were refused without ringing, because the user is busy or does not want to be disturbed.
  Stream<TurnedAway> get turnedAway => _board.turnedAwayCalls.stream;

  /// The texts that other users send with [sendMessage]. The device confirms texts only while somebody listens.
  Stream<TextMessage> get messages => _messages.received.stream;

  Stream<ConnectionChange> get connectionChanges => _connectionChanges.stream;

  /// Emits an event whenever [connection], [calls], [invitations] or one of their elements has changed.
  Stream<void> get changes => _changes.stream;

  /// Logs in. From then on the client reconnects by itself.
  ///
  /// It tries again while no node can be reached or the token function fails. [connectionChanges] reports each failure,
  /// and the log gets each new cause. A Flutter app or a page waits until the login succeeds. Any other program tries for
  /// at least 15 seconds. When an attempt fails after that time, the login fails with that attempt's error, so that a
  /// script with a wrong URL ends. A login that a node rejects for good fails at once.
  ///
  /// During a session it does the same as [networkChanged].
  Future<void> login() => _session.login();

  /// Ends the session and its calls. Push registrations stay.
  Future<void> logout() => _session.logout();

  /// Logs out, and closes the streams of the client.
  Future<void> close() async {
    await logout();
    _board.close();
    _messages.received.close();
    _connectionChanges.close();
    _changes.close();
  }

  /// Gives the current connection a new token, and fails if the node refuses it.
  Future<void> renewToken(String token) => _renewal.renew(token);

  /// Tells the client that the app is in the background.
  ///
  /// As soon as no call or request is in progress, the client closes its connection without logging out, so that the
  /// nodes push at once. It connects again for [expect] and for requests, and stays connected after [resume].
  void suspend() => _session.suspend();

  /// Tells the client that the app is in the foreground again. It connects, or checks its connection, at once.
  void resume() => _session.resume();

  /// Checks the connection now, and replaces it if it is dead. It ends no call, and does nothing without a session.
  void networkChanged() => _session.reconnect();

  /// Calls a user. If an unanswered call to that user exists, or a call from that user rings here, that call is used
  /// instead of a new one.
  ///
  /// The options are the same as for [invite].
  Call call(String callee, {String content = '', String channelId = '', Duration? expire, Duration? noResponse}) =>
      _dialing.call(callee, content: content, channelId: channelId, expire: expire, noResponse: noResponse);

  /// Calls several users. The first to accept takes the call, and the others stop ringing.
  Call callTeam(
    Iterable<String> callees, {
    String content = '',
    String channelId = '',
    Duration? expire,
    Duration? noResponse,
  }) => _dialing.callTeam(callees, content: content, channelId: channelId, expire: expire, noResponse: noResponse);

  /// Invites a user.
  ///
  /// [content] has at most 8,192 bytes of UTF-8, and [channelId] at most 64. [expire] is how long it may ring, and
  /// [noResponse] how long a device of the callee may take to show it. Both are from 1 second to 10 minutes; the
  /// node's defaults are 60 and 30 seconds.
  OutgoingInvitation invite(
    String callee, {
    String content = '',
    String channelId = '',
    Duration? expire,
    Duration? noResponse,
  }) => _dialing.invite(callee, content: content, channelId: channelId, expire: expire, noResponse: noResponse);

  /// Invites several users. At most one accept counts, unless the group is [open] for all to join.
  GroupInvitation inviteGroup(
    Iterable<String> callees, {
    bool open = false,
    String content = '',
    String channelId = '',
    Duration? expire,
    Duration? noResponse,
  }) => _dialing.inviteGroup(
    callees,
    open: open,
    content: content,
    channelId: channelId,
    expire: expire,
    noResponse: noResponse,
  );

  /// While this stream has a listener, two invitations that cross are merged into one. A [Call] does that without a
  /// listener.
  ///
  /// The invitation of the user whose id sorts first continues. The other user's client cancels its own invitation,
  /// accepts the incoming one, and emits an event.
  Stream<Joined> joinCrossing() => _board.joined.stream;

  /// Returns the call that a push announces, at once. It can be accepted and hung up before there is a connection.
  ///
  /// The client tells the caller that it rings, and ends the call if it is already over. It reconnects at once. Without
  /// a session it logs in if that logs no other device out, or when the user accepts. A repeated push returns the same
  /// call. Throws unless the [Push] in [data] has the kind [PushKind.ring].
  Call expect(Map<Object?, Object?> data) {
    final push = Push.parse(data, network: _session.network, clock: _session.scheduler.clock);
    return _board.phone.callOf(expectPush(_invitations, push));
  }

  /// Lets the nodes wake this device. Call it after each [login], and when the system's token changes.
  ///
  /// [app] is one of [pushApps]. Set [sandbox] for an APNs token of a debug build, and [fid] for a Firebase
  /// installation id.
  Future<void> registerPush({
    required String app,
    required String token,
    bool sandbox = false,
    bool fid = false,
  }) async {
    await _queries.ask(QueryKind.registerPush, () => {'app': app, 'token': token, 'sandbox': sandbox, 'fid': fid});
    _ownsRegistration = true;
  }

  /// Removes the registrations of this device, or only the one for [app]. Await it before the user's last [logout].
  ///
  /// With [token] it also finds a registration that was made under another device name. Without it, the method fails
  /// with [ErrorCode.invalidArgument] if [device] is random and this client has registered nothing.
  Future<void> unregisterPush({String? app, String? token}) async {
    await _queries.ask(QueryKind.unregisterPush, () => {'app': app, 'token': token});
    if (_ownsRegistration || (token ?? '').isNotEmpty) return;
    throw invalid(
      'unregisterPush cannot find a registration from an earlier start of the app, because the device id is random: '
      "pass the registration's app and token, or give the client a stored device id",
    );
  }

  /// Sends a text to the connected devices of a user, without a call.
  ///
  /// The result is true when a device has the text, and false if the user is offline; the text is not stored. It fails
  /// in all other cases, for example after 10 seconds without a confirmation.
  Future<bool> sendMessage(String user, String text) => _messages.send(user, text);

  /// Refuses new calls with [response] for a time, or until the session ends. A zero time ends that.
  void setBusy(Duration time, {String response = ''}) => _busy.set(Countdown(_session.scheduler.clock, time, response));

  /// Refuses new calls with [response] for a time, 49 days at most. A zero time ends that.
  ///
  /// The setting belongs to the user: it outlasts the session, and any device or the back end may change it.
  Future<void> setDoNotDisturb(Duration time, {String response = ''}) async {
    final setting = Countdown(_session.scheduler.clock, time, response);
    await _queries.ask(QueryKind.doNotDisturb, () => {'set': setting.frame});
  }

  /// Returns the user's do-not-disturb, or null if it is off.
  Future<({Duration remaining, String response})?> doNotDisturb() async {
    final state = await _queries.ask(QueryKind.doNotDisturb, () => {});
    final remaining = state.duration('remainingMs');
    return remaining == null ? null : (remaining: remaining, response: state.string('response'));
  }

  /// Returns which users are online. The value is null if the node does not know, or is not allowed to tell.
  ///
  /// A call does not need this, because it waits for a callee who comes online.
  Future<Map<String, bool?>> online(Iterable<String> users) async {
    final ids = users.toList();
    final details = await presence(ids, withActivity: false);
    return {for (final id in ids) id: details[id]?.online};
  }

  /// Returns the last calls that the user has not answered on any device, the newest first.
  Future<List<MissedCall>> missedCalls() async => [
    for (final PastCall(:id, :peer, :channelId, :reason, :endedAt) in await missedCallDetails())
      (id: id, peer: peer, channelId: channelId, reason: reason, endedAt: endedAt),
  ];

  /// Returns the newest calls from and to the user, or the calls after an earlier page's `next`.
  ///
  /// Fails with [ErrorCode.unavailable] if the nodes keep no history.
  Future<RecentCalls> recentCalls({String? next}) async {
    final page = await _queries.ask(QueryKind.history, () => {'pageToken': next});
    final calls = [
      for (final call in page.objects('calls'))
        PastCall(
          id: call.string('invitationId'),
          direction: call.string('side') == Side.caller.wireName ? CallDirection.outgoing : CallDirection.incoming,
          peer: call.string('peer'),
          channelId: call.string('channelId'),
          peerName: call.string('peerName'),
          peerPicture: call.string('peerPicture'),
          video: call.flag('video'),
          group: call.string('group'),
          accepted: call.flag('accepted'),
          missed: call.flag('missed'),
          reason: call.reason,
          endedAt: call.time('endedTimeMs'),
          talkTime: call.duration('talkMs') ?? Duration.zero,
          members: _pastMembers(call),
        ),
    ];
    return (calls: calls, next: page.optionalString('nextPageToken'));
  }
}

List<Member> _pastMembers(Json call) => List.unmodifiable([
  for (final member in call.objects('members'))
    Member(member.string('user'), MemberState.left, name: member.string('name'), picture: member.string('picture')),
]);

/// More methods of a [Client]. They are an extension because a new member would break the fakes that apps have written
/// for their tests. They work only on a real client.
extension ClientExtensions on Client {
  /// Makes video calls: `client.video.call('bob')`.
  Dialing get video => Dialing._(_board, video: true);

  /// Rings up to 15 users for an open call, which is answered when the first accepts. The others keep ringing, and all
  /// may join, leave and return while it lasts. It needs the option `groups`.
  Call callOpen(
    Iterable<String> callees, {
    String content = '',
    String channelId = '',
    Duration? expire,
    Duration? noResponse,
  }) => _dialing.callOpen(callees, content: content, channelId: channelId, expire: expire, noResponse: noResponse);

  /// Returns the same calls as [Client.missedCalls], with the callers' names, [PastCall.members] and [PastCall.seen].
  Future<List<PastCall>> missedCallDetails() async => [
    for (final call in (await _queries.ask(QueryKind.missed, () => {'byUser': true})).objects('calls'))
      PastCall(
        id: call.string('invitationId'),
        direction: CallDirection.incoming,
        peer: call.string('caller'),
        peerName: call.string('callerName'),
        peerPicture: call.string('callerPicture'),
        video: call.flag('video'),
        channelId: call.string('channelId'),
        missed: true,
        seen: call.flag('seen'),
        members: _pastMembers(call),
        reason: call.reason,
        endedAt: call.time('endedTimeMs'),
      ),
  ];

  /// Marks these missed calls and all older ones as seen, for all devices of the user.
  ///
  /// Fails with [ErrorCode.unavailable] if the node keeps no calls.
  Future<void> markMissedCallsSeen(Iterable<PastCall> calls) async {
    if (calls.isEmpty) return;
    final newest = calls.map((call) => call.endedAt.millisecondsSinceEpoch).reduce(max);
    await _queries.ask(QueryKind.markSeen, () => {'byUser': true, 'markSeenMs': '$newest'});
  }

  /// Returns the user's calls that this device can [join]: open calls, and calls on other devices or from before
  /// a restart.
  Future<List<OngoingCall>> ongoingCalls() => _joins.list();

  /// Takes over one of the [ongoingCalls]. On the device that had it, it ends with [CallEnd.moved].
  ///
  /// [id] may also be a [OngoingCall.groupId]. Fails with the cause `NOT_JOINABLE`, `NO_SUCH_CALL`, `CALL_MOVED`,
  /// `SEND_RATE`, `CALL_FULL` or `MEMBER_REMOVED`.
  Future<Call> join(String id) => _joins.join(id);
}

/// Deletes calls from the missed and recent calls, for all devices of the user. The methods fail with
/// [ErrorCode.unavailable] if the node keeps no calls.
///
/// They are an extension, so that an app's own implementation of [Client] need not have them.
extension CallLogDeletion on Client {
  /// Deletes up to 100 calls.
  Future<void> deleteCalls(Iterable<String> ids) async {
    final list = ids.toList();
    if (list.isNotEmpty) await _queries.ask(QueryKind.delete, () => {'deleteIds': list});
  }

  /// Deletes all calls up to a time. Pass the [PastCall.endedAt] of the newest call that you show.
  Future<void> clearCallLog(DateTime until) async {
    final ms = until.millisecondsSinceEpoch;
    if (ms > 0) await _queries.ask(QueryKind.delete, () => {'clearUntilMs': '$ms'});
  }
}

/// The presence of users, with their activity.
extension ClientPresence on Client {
  /// Like [Client.online], and also says who is in a call or has do-not-disturb, unless [withActivity] is false.
  ///
  /// A user whom this user may not invite is missing from the result.
  Future<Map<String, PresenceDetails>> presence(Iterable<String> users, {bool withActivity = true}) async {
    final ids = users.toList();
    for (final id in ids) {
      checkUser('user', id);
    }
    final answer = await _queries.ask(QueryKind.presence, () => {'users': ids, if (withActivity) 'withActivity': true});
    final activities = {for (final activity in answer.objects('activities')) activity.string('user'): activity};
    return {
      for (final (list, online) in const [('online', true), ('offline', false), ('unknown', null)])
        for (final user in answer.strings(list))
          user: PresenceDetails(
            online: online,
            inCall: activities[user]?.flag('inCall'),
            doNotDisturb: activities[user]?.flag('doNotDisturb'),
          ),
    };
  }
}
