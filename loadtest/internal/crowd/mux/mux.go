// Package mux carries the frames of many devices on one TCP connection, so that the limit of open files does not bound
// the number of devices. Each connection of a device is a stream, whose number the devices' side chooses.
//
// This package is also compiled into earlier commits; see package nodehost.
package mux

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
)

// Kind is the meaning of a message.
type Kind byte

// The kinds of messages.
const (
	Open    Kind = iota // from a device: a new stream, with its first frame
	Frame               // a frame of the client protocol; an empty frame is a ping or a pong
	Close               // the stream has ended; from a node, the payload is the result of [EndPayload]
	Reject              // from a node: it has not accepted the stream; the payload is the result of [EndPayload]
	Ready               // from a node: it takes new streams
	Unready             // from a node: it takes no new streams
	Echo                // from the devices, and back from the node: all earlier messages of the node have arrived
)

const (
	headerSize = 9 // the kind, the stream, and the length of the payload
	maxPayload = 1 << 20
	// maxUnwritten bounds the bytes that wait for a process that does not read. It stands for the socket buffers of all
	// devices together.
	maxUnwritten = 256 << 20
	bufferSize   = 256 << 10 // of the reader; the writer frees larger buffers after a burst
)

var errTooLarge = errors.New("mux: a message is too large")

// EndPayload encodes an invitation.End.
func EndPayload(end uint16) []byte { return binary.BigEndian.AppendUint16(nil, end) }

// End decodes the result of [EndPayload]. It returns 0 for any other payload.
func End(payload []byte) uint16 {
	if len(payload) != 2 {
		return 0
	}
	return binary.BigEndian.Uint16(payload)
}

// Conn is one end of a shared connection. It is safe for concurrent use.
type Conn struct {
	conn net.Conn
	wake chan struct{} // has a value while out may have messages

	mu     sync.Mutex
	out    []byte
	broken bool
}

// New returns a Conn, which sends nothing until Serve is called.
func New(conn net.Conn) *Conn { return &Conn{conn: conn, wake: make(chan struct{}, 1)} }

// Send queues a copy of a message. It never blocks, so no stream waits for another stream.
func (c *Conn) Send(kind Kind, stream uint32, payload []byte) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.broken:
		return net.ErrClosed
	case len(payload) > maxPayload:
		return errTooLarge
	case len(c.out) > maxUnwritten:
		c.broken = true
		return errors.Join(errors.New("mux: the other process does not read"), c.conn.Close())
	}
	c.out = binary.BigEndian.AppendUint32(append(c.out, byte(kind)), stream)
	c.out = append(binary.BigEndian.AppendUint32(c.out, uint32(len(payload))), payload...)
	select {
	case c.wake <- struct{}{}:
	default:
	}
	return nil
}

// Serve sends and receives until the connection breaks, and returns the reason. The function handle gets the messages
// in order. It must not keep the payload, and it must not block, because all streams would wait.
func (c *Conn) Serve(handle func(kind Kind, stream uint32, payload []byte)) error {
	done := make(chan struct{})
	go c.write(done)
	err := c.read(handle)
	close(done)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.broken, c.out = true, nil
	_ = c.conn.Close()
	return err
}

func (c *Conn) read(handle func(Kind, uint32, []byte)) error {
	reader := bufio.NewReaderSize(c.conn, bufferSize)
	var header [headerSize]byte
	var payload []byte
	for {
		if _, err := io.ReadFull(reader, header[:]); err != nil {
			return err
		}
		size := binary.BigEndian.Uint32(header[5:])
		if size > maxPayload {
			return errTooLarge
		}
		payload = slices.Grow(payload[:0], int(size))[:size]
		if _, err := io.ReadFull(reader, payload); err != nil {
			return err
		}
		handle(Kind(header[0]), binary.BigEndian.Uint32(header[1:]), payload)
	}
}

func (c *Conn) write(done <-chan struct{}) {
	var batch []byte
	for {
		select {
		case <-c.wake:
		case <-done:
			return
		}
		c.mu.Lock()
		batch, c.out = c.out, batch[:0]
		c.mu.Unlock()
		if len(batch) == 0 {
			continue
		}
		if _, err := c.conn.Write(batch); err != nil {
			return // the reader fails too, after it has read what the other process has sent
		}
		if cap(batch) > bufferSize {
			batch = nil
		}
	}
}
