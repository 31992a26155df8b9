// Package protoread decodes the most frequent protobuf messages without generated code, which takes three times as
// long.
package protoread

import (
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/ringfleet/ringfleet/invitation"
)

// Reader reads the fields of a message. Its user leaves the whole message to the generated code if Fallback is set, and
// sets it for everything unusual: unknown or repeated fields, numbers out of range. So both decoders give the same
// result.
type Reader struct {
	Fallback bool
	Now      invitation.Time // for the times in the message, which are relative; not used here

	data []byte // up to the end of the message
	at   int
}

// New returns a reader of a message.
func New(data []byte) Reader { return Reader{data: data} }

// The wire types of fields, in the low bits of a tag.
const (
	Number = uint64(protowire.VarintType)
	Bytes  = uint64(protowire.BytesType)
)

// Rest returns the part of the message that was not read yet.
func (r *Reader) Rest() []byte { return r.data[r.at:] }

// Next returns the tag of the next field; 0: the end of the message, or Fallback is set. The caller must read the
// field's value.
func (r *Reader) Next() uint64 {
	if r.Fallback || r.at == len(r.data) {
		return 0
	}
	if tag := r.data[r.at]; tag != 0 && tag < 0x80 { // nearly always
		r.at++
		return uint64(tag)
	}
	tag := r.Number()
	r.Fallback = r.Fallback || tag == 0
	return tag
}

// Number reads a number.
func (r *Reader) Number() uint64 {
	if r.at < len(r.data) && r.data[r.at] < 0x80 {
		r.at++
		return uint64(r.data[r.at-1])
	}
	n, size := protowire.ConsumeVarint(r.data[r.at:])
	if size < 0 {
		r.Fallback = true
		return 0
	}
	r.at += size
	return n
}

// Below reads a number below limit.
func (r *Reader) Below(limit uint64) uint64 {
	n := r.Number()
	if n >= limit {
		r.Fallback = true
		return 0
	}
	return n
}

// Flag reads a bool.
func (r *Reader) Flag() bool { return r.Below(2) == 1 }

// span reads the length of a field of bytes, skips the field, and returns where it is.
func (r *Reader) span() (begin, end int) {
	size := r.Number()
	if size > uint64(len(r.data)-r.at) {
		r.Fallback = true
		size = 0
	}
	begin = r.at
	r.at += int(size)
	return begin, r.at
}

// Bytes reads a field of bytes, without a copy.
func (r *Reader) Bytes() []byte {
	begin, end := r.span()
	return r.data[begin:end]
}

// Raw reads a field of bytes as a string.
func (r *Reader) Raw() string { return string(r.Bytes()) }

// Text reads a string.
func (r *Reader) Text() string {
	s := r.Raw()
	r.Fallback = r.Fallback || !utf8.ValidString(s)
	return s
}

// Enter limits the reader to a nested message. Pass the result to Leave. before reports whether the field was present
// before: the two would have to be merged.
func (r *Reader) Enter(before bool) (outerEnd int) {
	outerEnd = len(r.data)
	begin, end := r.span()
	r.data, r.at, r.Fallback = r.data[:end], begin, r.Fallback || before
	return outerEnd
}

// Leave skips the rest of a nested message, and continues with the outer one.
func (r *Reader) Leave(outerEnd int) { r.at, r.data = len(r.data), r.data[:outerEnd] }
