// Package check tests events against other software: the reference library of Standard Webhooks verifies the
// signatures, the SDK of CloudEvents parses the events, and a NATS server stores the events of package jetstream.
package check
