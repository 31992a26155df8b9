package rawio

// Writer is a connection that can be written to without blocking. On Linux [Conn] returns one for TCP connections.
type Writer interface {
	// TryWrite writes as much of b as the socket accepts without blocking, and returns the number of bytes written. An
	// error means that the connection is broken.
	TryWrite(b []byte) (int, error)
}
