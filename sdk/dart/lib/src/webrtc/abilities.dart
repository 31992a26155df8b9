import '../calls/phone.dart';
import '../client.dart';
import '../session/session.dart';
import 'connect.dart';

/// Says that each call of [client] gets [connectMembers]. That turns on the client's options `groups` and `joinable`,
/// unless the app has set them to false. It is for packages that connect the media of all calls.
void handleGroups(Client client) => sessionOf[client]?.parts.whereType<Phone>().single.handleGroups();
