package wire

import "google.golang.org/protobuf/encoding/protowire"

// The limits of what an [Outline] keeps, in bytes.
const (
	maxOutline     = 1 << 10
	maxOutlineText = 64 // of a text in JSON; a longer one is left out
	maxOutlineHead = 32 // of a binary frame: the tag and length of its request, and the request id
)

// An Outline finds the request id in a frame that is too large to be kept, so that the request can be answered. The
// zero value is for an empty binary frame.
type Outline struct {
	codec Codec
	kept  []byte
	lost  bool // the outline has exceeded its limit

	// These fields are used for JSON only.
	inText  bool
	text    int // where in kept the current text begins, behind its quote
	skips   bool
	escaped bool
	lists   int // the number of lists that have begun and not ended
}

// NewOutline returns the Outline of an empty frame.
func NewOutline(codec Codec) Outline { return Outline{codec: codec} }

// Len returns how many bytes are kept.
func (o *Outline) Len() int { return len(o.kept) }

// Lost reports whether the frame can no longer yield a request, whatever follows.
func (o *Outline) Lost() bool {
	return o.lost || o.codec == Binary && len(o.kept) == maxOutlineHead && o.binary() == nil
}

// Add takes the next part of the frame.
func (o *Outline) Add(part []byte) {
	if o.codec == Binary {
		o.kept = append(o.kept, part[:min(len(part), maxOutlineHead-len(o.kept))]...)
		return
	}
	for _, b := range part {
		if o.lost {
			return
		}
		o.add(b)
	}
}

// add handles a byte of JSON. It skips lists, because a request id is never in a list.
func (o *Outline) add(b byte) {
	wasText, wasList := o.inText, o.lists > 0
	switch {
	case o.escaped:
		o.escaped = false
	case b == '"':
		o.inText = !o.inText
	case o.inText:
		o.escaped = b == '\\'
	case b == '[':
		o.lists++
	case b == ']' && wasList:
		o.lists--
	}
	switch {
	case wasList && o.lists > 0:
		return
	case !wasText || !o.inText: // a quote, or a byte outside a text
		o.text, o.skips = len(o.kept)+1, false
	case !o.skips && len(o.kept)-o.text >= maxOutlineText:
		o.kept, o.skips = o.kept[:o.text], true
	}
	if o.skips {
		return
	}
	if o.kept = append(o.kept, b); len(o.kept) > maxOutline {
		o.kept, o.lost = nil, true
	}
}

// binary returns a frame with only the request id, nil if the frame does not begin with one. Encoders write fields in
// the order of their numbers, and the request id is the first.
func (o *Outline) binary() []byte {
	request, kind, n := protowire.ConsumeTag(o.kept)
	if n < 0 || kind != protowire.BytesType {
		return nil
	}
	_, size := protowire.ConsumeVarint(o.kept[n:])
	if size < 0 {
		return nil
	}
	body := o.kept[n+size:]
	first, kind, n := protowire.ConsumeTag(body)
	if n < 0 || first != 1 || kind != protowire.VarintType {
		return nil
	}
	id, size := protowire.ConsumeVarint(body[n:])
	if size < 0 {
		return nil
	}
	only := protowire.AppendVarint(protowire.AppendTag(nil, first, kind), id)
	return protowire.AppendBytes(protowire.AppendTag(nil, request, protowire.BytesType), only)
}

// Frame returns a complete frame with the request id and little else, and whether the request can be answered.
func (o *Outline) Frame() (ClientFrame, bool) {
	frame := o.kept
	if o.codec == Binary {
		frame = o.binary()
	}
	f, err := DecodeUp(o.codec, frame)
	return f, !o.lost && err == nil && (f.Up.Call != nil || f.Request != nil)
}
