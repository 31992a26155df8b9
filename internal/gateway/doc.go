// Package gateway serves devices: over WebSockets at /v1/connect, and in process without a socket and without
// serialization. It authenticates logins and enforces every limit that does not depend on the user's invitations. The
// invitations themselves are behind [Backend].
//
//	gw, err := gateway.New(gateway.Config{Authenticator: authenticator}, backend)
//	go gateway.NewServer(":8080", gw.Handler()).ListenAndServe()
//	...
//	gw.Deliver(conn, down)      // by the backend, from anywhere
//	...
//	err = gw.Shutdown(ctx)      // sends every device to another node
//
// # Guarantees
//
// For each connection the gateway first calls the backend's Attach. If that returns nil, it calls Say for each message,
// in the order in which the device sent them, and finally Detach exactly once. These calls never overlap. Messages to a
// device are written in the order of the Deliver calls. Messages that are still queued when a connection ends are lost;
// the device receives the current state when it reconnects (docs/contributors/adr/0004-views-and-words.md).
//
// # Connections
//
// An idle connection has no goroutine and no buffer of its own. On Linux a plain TCP connection leaves net/http after
// the upgrade; a few goroutines poll all of them with epoll (poll_linux.go). So does a TLS connection that
// [Gateway.Listener] has accepted (tls.go). Any other connection has a goroutine that waits in a read of one byte
// (read.go). One goroutine at a time reads a connection: the reader (reader.go). Frames to a device are encoded into a
// pooled buffer, and several go out in one write (flush.go). One timing wheel has all timeouts (timeouts.go). A program
// that has its own connection to a device passes the frames in and out itself (attach.go).
//
// # Disconnects
//
// When the gateway or the backend closes a connection, the device receives an Ending frame and a close frame with the
// same code, and has CloseTimeout to answer. See invitation.Ends for the codes.
//
// # Failure
//
// A panic while a frame is handled closes that connection with invitation.EndInternal and is logged. A panic in an
// in-process device's [Receiver] is treated the same way.
package gateway
