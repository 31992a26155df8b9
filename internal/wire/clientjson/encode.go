package clientjson

import (
	"encoding/base64"
	"strconv"

	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// Append appends a ClientFrame or a ServerFrame to buf. It writes what protojson writes, without white space, and
// allocates only to grow buf. It fails for any other message, and for a string that is not UTF-8.
func Append(buf []byte, frame proto.Message) (out []byte, ok bool) {
	e := encoder{buf: buf}
	switch m := frame.(type) {
	case *clientpb.ClientFrame:
		e.writeClientFrame(m)
	case *clientpb.ServerFrame:
		e.writeServerFrame(m)
	default:
		return nil, false
	}
	if e.failed {
		return nil, false
	}
	return e.buf[:len(e.buf)-1], true
}

// An encoder appends JSON to buf. It writes a comma after every value, and end removes the last comma of an object or
// an array.
type encoder struct {
	buf    []byte
	failed bool
}

// name writes the name of a field, which must include its quotes and the colon.
func (e *encoder) name(name string) { e.buf = append(e.buf, name...) }

func (e *encoder) begin(bracket byte) { e.buf = append(e.buf, bracket) }

func (e *encoder) end(bracket byte) {
	if last := len(e.buf) - 1; e.buf[last] == ',' {
		e.buf = e.buf[:last]
	}
	e.buf = append(e.buf, bracket, ',')
}

func (e *encoder) bool(v bool) { e.buf = append(strconv.AppendBool(e.buf, v), ',') }

func (e *encoder) uint32(v uint32) { e.buf = append(strconv.AppendUint(e.buf, uint64(v), 10), ',') }

// uint64 writes a string, because the numbers of JavaScript have only 53 bits.
func (e *encoder) uint64(v uint64) {
	e.buf = append(strconv.AppendUint(append(e.buf, '"'), v, 10), '"', ',')
}

func (e *encoder) string(v string) {
	buf, err := appendQuoted(e.buf, v)
	e.buf, e.failed = append(buf, ','), e.failed || err != nil
}

func (e *encoder) bytes(v []byte) {
	e.buf = append(base64.StdEncoding.AppendEncode(append(e.buf, '"'), v), '"', ',')
}

// enum writes the name of v, or its number if it has no name. Names are identifiers, so they need no escapes.
func (e *encoder) enum(v int32, names map[int32]string) {
	if name, ok := names[v]; ok {
		e.buf = append(append(append(e.buf, '"'), name...), '"', ',')
		return
	}
	e.buf = append(strconv.AppendInt(e.buf, int64(v), 10), ',')
}
