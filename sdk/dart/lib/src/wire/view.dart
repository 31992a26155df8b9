import '../exception.dart';
import '../outcome.dart';
import 'json.dart';

/// The state of an invitation in the protocol. Only a caller has [sent], and only a callee has [accepting].
enum Stage {
  idle,
  sent,
  ringing,
  accepting,
  accepted,
  refused,
  canceled,
  failed;

  bool get isFinal => index >= accepted.index;
}

/// A side of an invitation, with its names on the wire.
enum Side {
  caller('SIDE_CALLER', 'LOCAL_INVITATION_STATE_', 'localDone', {
    Stage.idle: 'IDLE',
    Stage.sent: 'SENT_TO_REMOTE',
    Stage.ringing: 'RECEIVED_BY_REMOTE',
    Stage.accepted: 'ACCEPTED_BY_REMOTE',
    Stage.refused: 'REFUSED_BY_REMOTE',
    Stage.canceled: 'CANCELED',
    Stage.failed: 'FAILURE',
  }),
  callee('SIDE_CALLEE', 'REMOTE_INVITATION_STATE_', 'remoteDone', {
    Stage.idle: 'IDLE',
    Stage.ringing: 'INVITATION_RECEIVED',
    Stage.accepting: 'ACCEPT_SENT_TO_LOCAL',
    Stage.accepted: 'ACCEPTED',
    Stage.refused: 'REFUSED',
    Stage.canceled: 'CANCELED',
    Stage.failed: 'FAILURE',
  });

  const Side(this.wireName, this._prefix, this._done, this._stages);

  final String wireName;
  final String _prefix;
  final String _done;
  final Map<Stage, String> _stages;

  String stageName(Stage stage) => '$_prefix${_stages[stage]}';

  /// The report that an invitation has ended on this side.
  Frame done(String id, Stage stage) => {
    'invitationId': id,
    _done: {'state': stageName(stage)},
  };
}

/// The team that rings for the callee of a Send (docs/clients/protocol.md, "Addresses").
final class Address {
  Address(Json json)
    : group = json.string('group'),
      grant = json.string('grant'),
      keys = {for (final callee in json.objects('callees')) callee.string('user'): callee.string('key')};

  final String group;
  final String grant;

  /// The key of the Send to each user.
  final Map<String, String> keys;
}

/// The node's state of one invitation: a LocalView or a RemoteView.
final class View {
  /// A view that the client makes up, to end an invitation or to apply an answer that has no view.
  const View(this.side, this.id, this.stage, {this.reason, this.settled = false}) : _json = const Json({});

  View._(this.side, this.stage, this._json)
    : id = _json.string('invitationId'),
      reason = _json.reason,
      settled = _json.flag('settled');

  /// Returns the view in a frame or in an Answer; null if there is none, or if its state is of a newer version.
  static View? within(Json frame) {
    final side = frame.has('local') ? Side.caller : Side.callee;
    final json = frame.object('local') ?? frame.object('remote');
    if (json == null || json.string('invitationId').isEmpty) return null;
    final name = json.enumeration('state') ?? 'IDLE';
    final stage = side._stages.keys.where((stage) => side._stages[stage] == name).firstOrNull;
    return stage == null ? null : View._(side, stage, json);
  }

  final Side side;
  final String id;
  final Stage stage;
  final Reason? reason;

  /// Whether both sides know the end, so that the node needs no more reports.
  final bool settled;
  final Json _json;

  /// Whether the view asks a callee's device to ring.
  bool get isOffer => stage == Stage.idle || stage == Stage.ringing;

  ErrorCode? get code => switch (_json.enumeration('code')) {
    null || 'OK' => null,
    final name => ErrorCode(name),
  };

  String get caller => _json.string('caller');
  String get peerName => _json.string(side == Side.caller ? 'calleeName' : 'callerName');
  String get peerPicture => _json.string(side == Side.caller ? 'calleePicture' : 'callerPicture');
  bool get video => _json.flag('video');
  Json? get roster => _json.object('roster');
  bool get separate => _json.flag('separate');
  bool get interrupts => _json.flag('interrupts');
  String get content => _json.string('content');
  String get channelId => _json.string('channelId');
  String get response => _json.string('response');
  String? get confirmDevice => _json.optionalString('confirmDevice');
  bool get verdict => _json.flag('verdict');
  bool get calleeOffline => _json.flag('calleeOffline');
  bool get relayOnly => _json.flag('relayOnly');
  int? get remainingMs => _json.optionalInteger('remainingMs');
}
