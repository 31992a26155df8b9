part of 'client.dart';

/// The ways to call, with or without video. The methods are the same as those of [Client].
final class Dialing {
  Dialing._(this._board, {required bool video}) : _video = video;

  static const _maxMembers = 16;

  final Switchboard _board;
  final bool _video;

  Call call(String callee, {String content = '', String channelId = '', Duration? expire, Duration? noResponse}) {
    final terms = Terms(content, channelId, expire, noResponse, video: _video);
    return _board.phone.call({callee}, () => [_board.dial(callee, terms)], video: _video);
  }

  Call callTeam(
    Iterable<String> callees, {
    String content = '',
    String channelId = '',
    Duration? expire,
    Duration? noResponse,
  }) {
    final (users, terms) = (_board.members(callees), Terms(content, channelId, expire, noResponse, video: _video));
    return _board.phone.call(users, () => _board.inviteGroup(users, terms, isOpen: false).invitations, video: _video);
  }

  Call callOpen(
    Iterable<String> callees, {
    String content = '',
    String channelId = '',
    Duration? expire,
    Duration? noResponse,
  }) {
    final users = _board.members(callees);
    if (users.length >= _maxMembers) throw callError('CALL_FULL');
    final terms = Terms(content, channelId, expire, noResponse, video: _video, opensCall: true);
    return _board.phone.call(
      users,
      () => _board.inviteGroup(users, terms, isOpen: true).invitations,
      video: _video,
      open: true,
    );
  }

  OutgoingInvitation invite(
    String callee, {
    String content = '',
    String channelId = '',
    Duration? expire,
    Duration? noResponse,
  }) => _board.invite(callee, Terms(content, channelId, expire, noResponse, video: _video));

  GroupInvitation inviteGroup(
    Iterable<String> callees, {
    bool open = false,
    String content = '',
    String channelId = '',
    Duration? expire,
    Duration? noResponse,
  }) {
    final (users, terms) = (_board.members(callees), Terms(content, channelId, expire, noResponse, video: _video));
    return _board.inviteGroup(users, terms, isOpen: open);
  }
}
