import 'json.dart';

/// A node's answer to a Login. Times are milliseconds, and absent limits have the node's defaults.
extension type const Welcome(Json _json) {
  /// The defaults, for the time before the first Welcome.
  static const defaults = Welcome(Json({}));

  String get user => _json.string('user');
  String get stamp => _json.digits('stamp');
  int get maxFrameBytes => _json.optionalInteger('maxFrameBytes') ?? 131072;
  int get maxMessageBytes => _json.optionalInteger('maxMessageBytes') ?? 32768;
  int get linger => _json.object('timers')?.optionalInteger('lingerMs') ?? 300000;
  int get grace => _json.object('timers')?.optionalInteger('graceMs') ?? 30000;
  int get noResponse => _json.object('timers')?.optionalInteger('noResponseMs') ?? 30000;

  /// The interval of the node's heartbeats; null if it sends none.
  int? get heartbeat => _json.flag('heartbeat') ? _json.integer('pingIntervalMs') : null;

  /// How long a call waits for a device that is not connected.
  int get callGrace => _json.optionalInteger('callGraceMs') ?? 60000;

  /// How long a call with media outlasts the connection.
  int get maxAbsence => _json.optionalInteger('maxAbsenceMs') ?? 1800000;

  bool get tokenExpires => _json.integer('tokenRemainingMs') > 0;
  bool get hasPresence => _json.integer('maxPresenceUsers') > 0;
  bool get hasMissedCalls => _json.integer('maxMissedCalls') > 0;
  bool get hasMissedSeen => _json.flag('missedSeen');
  bool get deletesCalls => _json.flag('deletesCalls');
  bool get hasHistory => _json.flag('history');
  bool get hasGroups => _json.integer('maxMembers') > 0;
  bool get hasIce => _json.flag('ice');
  bool get iceWithRings => _json.flag('iceWithRings');
  bool get takesBundles => _json.flag('takesBundles');
  bool get tookLegs => _json.flag('tookLegs');
  Iterable<Json> get pushApps => _json.objects('pushApps');
}
