// Package check tests the push providers against other software. It compares APNs requests with the requests of the
// library apns2, validates FCM requests against Google's schema, lets npm's http_ece decrypt Web Push messages, and
// sends them through an ntfy server. All servers are on loopback.
package check
