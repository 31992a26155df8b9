package peerwire

import (
	"time"
	"unicode/utf8"

	"github.com/ringfleet/ringfleet/internal/wire/protoread"
	"github.com/ringfleet/ringfleet/invitation"
)

// reader decodes the messages of a normal call without the generated code.
type reader struct {
	protoread.Reader
	names [4]string // the first ones of the message: the users and devices of sender and receiver
}

func newReader(data []byte, now invitation.Time) reader {
	r := reader{Reader: protoread.New(data)}
	r.Now = now
	return r
}

const (
	isNumber = protoread.Number
	isBytes  = protoread.Bytes
)

// id decodes the id of an invitation.
func (r *reader) id() invitation.ID {
	id, err := parseID(r.Bytes())
	r.Fallback = r.Fallback || err != nil
	return id
}

// duration decodes a duration in microseconds.
func (r *reader) duration() time.Duration { return duration(int64(r.Number())) }

// name decodes the name of a user or device. A message repeats these, so equal ones share a string.
func (r *reader) name() string {
	b := r.Bytes()
	i := 0
	for ; i < len(r.names) && r.names[i] != ""; i++ {
		if r.names[i] == string(b) {
			return r.names[i]
		}
	}
	name := string(b)
	r.Fallback = r.Fallback || !utf8.Valid(b)
	if i < len(r.names) {
		r.names[i] = name
	}
	return name
}
