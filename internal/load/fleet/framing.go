package fleet

import (
	"encoding/binary"

	"github.com/ringfleet/ringfleet/internal/load/faultproxy"
)

// The frames between nodes, as far as the proxy must know them. Frames with messages may be lost, duplicated and
// reordered; hellos, answers and pings may not.
const (
	firstFrame    = 1
	envelopeFrame = 3
	lastFrame     = 5
	frameBytes    = 1<<24 - 1
)

// PeerFraming returns the framing of the connections between nodes without TLS. The proxy forwards TLS records
// unchanged.
func PeerFraming() *faultproxy.Framing {
	return &faultproxy.Framing{
		Prefix: []byte("ringpeer"), Header: 4,
		Frame: func(header []byte) (body int, loose, known bool) {
			word := binary.BigEndian.Uint32(header)
			kind := word >> 24
			return int(word & frameBytes), kind == envelopeFrame, kind >= firstFrame && kind <= lastFrame
		},
	}
}
