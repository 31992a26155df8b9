/**
 * The login, call invitations, online status and peer messages of Agora's RTM SDK 1.x on a ringfleet server. This
 * package is part of ringfleet. It is not a product of Agora, and does not talk to Agora's servers.
 *
 * <p>All callbacks and listeners of one client run in order on a background thread. A callback may be null.
 */
package io.agora.rtm;
