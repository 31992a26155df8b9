// Package protowrite encodes protobuf without generated structs and reflection, for the messages that calls consist of.
package protowrite

import (
	"encoding/binary"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
)

// Writer appends fields to Bytes. In ascending order they give the same bytes as the generated code.
type Writer struct {
	Bytes    []byte
	Fallback bool // the message is unusual: discard Bytes, and use the generated code
}

// Number encodes a number unless it is 0. The methods below skip zero values, too, if not documented otherwise.
func (w *Writer) Number(field protowire.Number, n uint64) {
	if n != 0 {
		w.Always(field, n)
	}
}

// Always encodes a number, even 0.
func (w *Writer) Always(field protowire.Number, n uint64) {
	w.tagged(protowire.EncodeTag(field, protowire.VarintType), n)
}

// tagged appends a tag and the number or length that follows it.
func (w *Writer) tagged(tag, n uint64) {
	if tag|n < 0x80 { // nearly always
		w.Bytes = append(w.Bytes, byte(tag), byte(n))
		return
	}
	w.Bytes = binary.AppendUvarint(binary.AppendUvarint(w.Bytes, tag), n)
}

// Flag encodes a bool.
func (w *Writer) Flag(field protowire.Number, set bool) {
	if set {
		w.Always(field, 1)
	}
}

// Raw encodes a field of bytes.
func (w *Writer) Raw(field protowire.Number, s string) {
	if s != "" {
		w.tagged(protowire.EncodeTag(field, protowire.BytesType), uint64(len(s)))
		w.Bytes = append(w.Bytes, s...)
	}
}

// Text encodes a string, which must be UTF-8.
func (w *Writer) Text(field protowire.Number, s string) {
	w.Fallback = w.Fallback || !utf8.ValidString(s)
	w.Raw(field, s)
}

// Begin starts a nested message, which is encoded even if it is empty. Pass the result to End.
func (w *Writer) Begin(field protowire.Number) (at int) {
	w.tagged(protowire.EncodeTag(field, protowire.BytesType), 0)
	return len(w.Bytes)
}

// End ends a nested message: it writes the length, for which Begin has reserved one byte.
func (w *Writer) End(at int) {
	size := len(w.Bytes) - at
	if size < 0x80 {
		w.Bytes[at-1] = byte(size)
		return
	}
	more := protowire.SizeVarint(uint64(size)) - 1
	w.Bytes = append(w.Bytes, make([]byte, more)...)
	copy(w.Bytes[at+more:], w.Bytes[at:at+size])
	protowire.AppendVarint(w.Bytes[:at-1], uint64(size))
}
