import 'package:flutter/material.dart';
import 'package:ringfleet_call_screen/ringfleet_call_screen.dart';
import 'package:ringfleet_webrtc/ringfleet_webrtc.dart';

import 'call_view.dart';

/// Fields to call a user, and the calls in progress.
class Home extends StatelessWidget {
  const Home(this.talks, {required this.onSignOut, super.key});

  final Talks talks;
  final void Function() onSignOut;

  Client get client => talks.client;

  @override
  Widget build(BuildContext context) => StreamBuilder<void>(
    stream: talks.changes,
    builder: (context, _) => Scaffold(
      appBar: AppBar(title: Text('${client.user}: ${client.connection.name}')),
      body: ListView(
        children: [
          if (client.connectionError case final error?) Text(error.message),
          if (client.connection == ConnectionStatus.disconnected)
            TextButton(onPressed: () => client.login().ignore(), child: const Text('Log in')),
          if (client.calls.isEmpty) ...[
            TextButton(onPressed: _allowCalls, child: const Text('Allow calls')),
            _dialer(context, 'Call a user', client.call),
            _dialer(context, 'Call a user with video', client.video.call),
            TextButton(onPressed: onSignOut, child: const Text('Sign out')),
          ],
          for (final call in client.calls) CallView(talks.of(call), key: ValueKey(call.key)),
        ],
      ),
    ),
  );

  Future<void> _allowCalls() async {
    await Talks.requestPermissions(video: true);
    await CallScreen.requestPermissions();
  }

  Widget _dialer(BuildContext context, String label, Call Function(String user) call) => TextField(
    decoration: InputDecoration(labelText: label),
    onSubmitted: (user) {
      try {
        call(user);
      } on RingfleetException catch (error) {
        ScaffoldMessenger.of(context).showSnackBar(SnackBar(content: Text(error.message)));
      }
    },
  );
}
