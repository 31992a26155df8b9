import 'package:flutter/material.dart';
import 'package:ringfleet/ringfleet.dart';

/// A field to call a user, and the calls in progress. A real app joins its media channel when a call is active.
class Home extends StatelessWidget {
  const Home(this.client, {super.key});

  final Client client;

  @override
  Widget build(BuildContext context) => StreamBuilder<void>(
    stream: client.changes,
    builder: (context, _) => Scaffold(
      appBar: AppBar(title: Text('${client.user}: ${client.connection.name}')),
      body: ListView(
        children: [
          if (client.connection == ConnectionStatus.disconnected)
            ListTile(
              title: const Text('Log in'),
              subtitle: Text(client.connectionError?.message ?? ''),
              onTap: () => client.login().ignore(),
            ),
          TextField(
            decoration: const InputDecoration(labelText: 'Call a user'),
            onSubmitted: (user) => _call(context, user),
          ),
          for (final call in client.calls)
            ListTile(
              key: ValueKey(call.key),
              title: Text(call.peerName.isEmpty ? call.peer : call.peerName),
              subtitle: Text(call.state.name),
              leading: call.direction == CallDirection.incoming && call.state == CallState.ringing
                  ? TextButton(onPressed: call.accept, child: const Text('Answer'))
                  : null,
              trailing: TextButton(onPressed: call.hangUp, child: const Text('Hang up')),
            ),
        ],
      ),
    ),
  );

  void _call(BuildContext context, String user) {
    try {
      client.call(user);
    } on RingfleetException catch (error) {
      ScaffoldMessenger.of(context).showSnackBar(SnackBar(content: Text(error.message)));
    }
  }
}
