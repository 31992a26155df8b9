package peerwire

import (
	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/invitation/facts"
)

// Generated is Append by the generated code.
func (c Codec) Generated(buf []byte, kind cluster.Kind, payload any) ([]byte, error) {
	return c.generated(buf, kind, payload)
}

// Parse is Decode by the generated code.
func (c Codec) Parse(kind cluster.Kind, data []byte) (any, error) { return c.parse(kind, data) }

// Ours reports whether a message is written, and data is read, without the generated code.
func (c Codec) Ours(m *facts.Message, data []byte) (writes, reads bool) {
	w, r := writer{now: c.Now()}, newReader(data, c.Now())
	w.home(m)
	r.home(c.Pool)
	return !w.Fallback, !r.Fallback
}
