import '../client.dart';
import 'session.dart';

/// Makes the login of [client] fail with its first connection. It is for the package agora_rtm, whose apps have their
/// own retries, and is not part of the API.
void failLoginAtOnce(Client client) => sessionOf[client]?.retriesLogin = false;
