package gateway

import (
	"bytes"
	"crypto/tls"
	"reflect"
	"unsafe"
)

// This file takes the input buffers away from a TLS connection while it is idle.
//
// A [tls.Conn] keeps its input buffers at the largest size that they ever had: 4 KB after the handshake, and up to 20
// KB after one large record. Package tls has no way to free them, so this file reaches three unexported fields. It
// touches no key and no state of the protocol. If a version of Go lacks one of these fields, it does nothing,
// and its test fails.

// A connField is an unexported field of tls.Conn that has the type T.
type connField[T any] struct {
	offset uintptr
	found  bool
}

func connFieldNamed[T any](name string) connField[T] {
	f, ok := reflect.TypeFor[tls.Conn]().FieldByName(name)
	return connField[T]{f.Offset, ok && len(f.Index) == 1 && f.Type == reflect.TypeFor[T]()}
}

func (f connField[T]) of(c *tls.Conn) *T { return (*T)(unsafe.Add(unsafe.Pointer(c), f.offset)) }

var (
	connRecords   = connFieldNamed[bytes.Buffer]("rawInput") // received bytes that are not decrypted yet
	connPlaintext = connFieldNamed[bytes.Reader]("input")    // the unread part of the last record, inside connRecords
	connHandshake = connFieldNamed[bytes.Buffer]("hand")     // an incomplete handshake message

	connFieldsKnown = connRecords.found && connPlaintext.found && connHandshake.found
)

// lendBuffer calls read, which reads from c. If c has no unread input, it receives into scratch meanwhile. Afterwards c does
// not refer to scratch, and has buffers only for input that is still unread.
//
// The handshake must be complete, and no other goroutine may read from c. Other goroutines may write.
func lendBuffer(c *tls.Conn, scratch []byte, read func()) {
	if !connFieldsKnown {
		read()
		return
	}
	raw, plain, hand := connRecords.of(c), connPlaintext.of(c), connHandshake.of(c)
	allRead := func() bool { return raw.Len() == 0 && plain.Len() == 0 }
	lent := allRead()
	if lent {
		*raw = *bytes.NewBuffer(scratch[:0])
	}
	read()
	if lent || allRead() {
		unread := make([]byte, plain.Len())
		_, _ = plain.Read(unread) // fails only if nothing is unread
		plain.Reset(unread)
		*raw = *bytes.NewBuffer(append([]byte(nil), raw.Bytes()...))
	}
	if hand.Len() == 0 {
		*hand = bytes.Buffer{}
	}
}
