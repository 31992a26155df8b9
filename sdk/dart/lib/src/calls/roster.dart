import '../call.dart';
import '../members.dart';
import '../quality.dart';
import '../wire/json.dart';
import 'exchange.dart';
import 'quality_meter.dart';

/// Returns a member with the hold, the microphone and the camera from a PeerLeg or a CallMember.
Member withSwitches(Member member, Json json) => Member(
  member.user,
  member.state,
  name: member.name,
  picture: member.picture,
  cancelable: member.cancelable,
  held: json.flag('hold'),
  muted: json.flag('muted'),
  cameraOff: json.flag('cameraOff'),
  microphone: MicrophoneState.values.firstWhere(
    (state) => microphoneField(state) == json.enumeration('microphone'),
    orElse: () => MicrophoneState.missing,
  ),
  microphoneSilence: switch (json.enumeration('microphoneSilence')) {
    null || 'MICROPHONE_SILENCE_UNSPECIFIED' => null,
    'MICROPHONE_SILENCE_SYSTEM_MUTED' => MicrophoneSilence.systemMuted,
    _ => MicrophoneSilence.noSignal,
  },
);

/// The path of messages to the other side of a call, or to one member. A new leg of that user gets a new link, and
/// `connect` makes one connection for each link.
final class Link {
  Link({bool isCaller = false}) : outbox = Outbox(isCaller: isCaller);

  final Outbox outbox;

  /// Null in a call of two.
  Seat? seat;

  /// Null until a roster names the member's leg. In a call of two the leg has the exchanges.
  Exchange? exchange;

  /// The subscriptions that have been told of the member's leg. Null unless a roster has introduced that leg.
  Set<Object>? announcedTo;
}

/// What the device keeps about one user of a roster.
final class Seat {
  Seat(Member person, this._switches) : member = withSwitches(person, _switches);

  Member member;

  /// The last entry that has described the member's leg.
  Json _switches;

  /// Null unless the member is in the call.
  Link? link;

  /// Whether the member has the caller's part toward this device.
  bool leads = false;

  /// Whether the app has reported the member's media as connected.
  bool heard = false;

  /// Whether the app has been told that the member is in the call.
  bool known = false;

  void _update(Member next, Json json, {required bool samePaths}) {
    final legId = json.optionalInteger('legId');
    if (legId != null || !next.isInCall) _switches = json;
    final person = Member(
      next.user,
      next.state,
      name: json.optionalString('name') ?? member.name,
      picture: json.optionalString('picture') ?? member.picture,
      cancelable: json.flag('cancelable'),
    );
    member = withSwitches(person, _switches);
    if (!next.isInCall) {
      heard = known = false;
      return _dropLink();
    }
    if (link?.exchange case final exchange? when legId != null && legId != exchange.legId) _dropLink();
    final current = link ??= Link()..seat = this;
    if (legId != null) {
      leads = json.flag('leads');
      if (current.exchange == null) current.announcedTo = {};
      current.exchange ??= Exchange(legId);
    }
    final connected = legId != null && next.state == MemberState.connected;
    current.exchange?.followView(connected: connected, samePaths: samePaths);
  }

  void _dropLink() {
    link?.outbox.giveUp();
    link = null;
  }
}

/// The other users of a group call (docs/clients/protocol-groups.md).
final class Roster {
  /// A roster with a name belongs to an open call that this device begins. The name is the `group` of its Sends.
  Roster([this._name]) : isOpen = _name != null;

  final String? _name;

  /// Empty until the node has sent a roster.
  String id = '';
  bool isOpen;
  Map<String, Seat> seats = {};

  List<Member> get members => List.unmodifiable(seats.values.map((seat) => seat.member));

  Iterable<Seat> get seated => seats.values.where((seat) => seat.member.isInCall);

  Iterable<Link> get links => seats.values.map((seat) => seat.link).nonNulls;

  Iterable<String> get heard => seated.where((seat) => seat.heard).map((seat) => seat.member.user);

  bool get hearsAnybody => heard.isNotEmpty;

  bool get allHold => seated.isNotEmpty && seated.every((seat) => seat.member.held);

  /// Null while nobody else is in the call.
  PeerState? get peerState {
    if (seated.any((seat) => seat.member.state == MemberState.connected)) return PeerState.connected;
    return seated.isEmpty ? null : PeerState.reconnecting;
  }

  /// The field `group` of a Leg.
  Frame get fields => {
    'callId': id,
    if (id.isEmpty) 'name': _name else 'users': [for (final seat in seated) seat.member.user],
    'hears': [...heard],
  };

  void apply(Json roster, {bool samePaths = false}) {
    id = roster.string('callId');
    isOpen = roster.flag('open');
    final earlier = seats;
    seats = {};
    for (final json in roster.objects('members')) {
      // A state of a newer version means that the user is not in the call.
      final state = MemberState.values.asNameMap()[json.enumeration('state')?.toLowerCase()] ?? MemberState.left;
      final member = Member(json.string('user'), state);
      final seat = seats[member.user] ??= earlier.remove(member.user) ?? Seat(member, json);
      seat._update(member, json, samePaths: samePaths);
    }
    for (final seat in earlier.values) {
      seat._dropLink();
    }
  }
}
