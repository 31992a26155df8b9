package peerwire

import (
	"time"

	"github.com/ringfleet/ringfleet/internal/protoread"
	"github.com/ringfleet/ringfleet/invitation"
)

// reader decodes the messages of a normal call without the generated code.
type reader struct{ protoread.Reader }

// shared is the largest payload whose texts share one string. With larger ones, a short text would keep much unused memory alive.
const shared = 512

func newReader(data []byte, now invitation.Time) reader {
	text := ""
	if len(data) <= shared {
		text = string(data)
	}
	r := reader{protoread.New(data, text)}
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
