package rawio

import "syscall"

// Polled is a connection that can be read without waiting. [Conn] returns one on Linux.
type Polled interface {
	// SetPolled sets whether Read returns [ErrNoInput] instead of waiting. While it does, input does not wake the process,
	// unless it fills half of the socket's buffer. No Read may be in progress.
	SetPolled(polled bool)
}

// ErrNoInput is the error of a Read that would have to wait. It is temporary, so that a tls.Conn can be read again
// after it.
const ErrNoInput = syscall.EAGAIN
