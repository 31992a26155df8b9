// Package envelope has what both ends of a platform's socket need to carry tunnels in it: the messages, their counts
// and their order. docs/clients/protocol-tunnels.md specifies them.
package envelope

import (
	"crypto/rand"
	"strconv"
	"strings"
	"time"
)

// Kind is the first word of a message.
type Kind string

// The kinds of messages. Only a device sends Open, and only a node sends Opened.
const (
	Open   Kind = "open"
	Opened Kind = "opened"
	Frame  Kind = "frame"
	Check  Kind = "check"
	Ack    Kind = "ack"
	Close  Kind = "close"
)

// RepeatAfter is the time after which an end asks again for an answer that is missing.
const RepeatAfter = time.Second

// maxID is the maximum length of an id, in bytes.
const maxID = 32

// Message is one text in a platform's socket.
type Message struct {
	Kind Kind
	// ID names the tunnel. In Open and Opened it is the device's id of that request.
	ID string
	// Sent and Received are the numbers of frames that the sender has sent and received in the tunnel.
	Sent, Received uint64
	// Text is the frame of a Frame, and the tunnel's id in Opened.
	Text string
}

// NewID returns an id that no other page, socket or process has used.
func NewID() string { return rand.Text()[:13] }

// String encodes the message.
func (m Message) String() string {
	sent, received := strconv.FormatUint(m.Sent, 10), strconv.FormatUint(m.Received, 10)
	return string(m.Kind) + " " + m.ID + " " + sent + " " + received + " " + m.Text
}

// Parse decodes a message, and reports whether it is well-formed. Its kind may be unknown.
func Parse(text string) (m Message, ok bool) {
	kind, text, _ := strings.Cut(text, " ")
	id, text, _ := strings.Cut(text, " ")
	sent, text, _ := strings.Cut(text, " ")
	received, text, _ := strings.Cut(text, " ")
	if id == "" || len(id) > maxID {
		return Message{}, false
	}
	m = Message{Kind: Kind(kind), ID: id, Text: text}
	var err error
	if m.Sent, err = strconv.ParseUint(sent, 10, 64); err != nil {
		return Message{}, false
	}
	m.Received, err = strconv.ParseUint(received, 10, 64)
	return m, err == nil
}
