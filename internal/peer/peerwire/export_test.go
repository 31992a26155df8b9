package peerwire

import "github.com/ringfleet/ringfleet/cluster"

// Marshal is Append with the protobuf library.
func (c Codec) Marshal(buf []byte, kind cluster.Kind, payload any) ([]byte, error) {
	return c.marshal(buf, kind, payload)
}

// Parse is Decode with the protobuf library.
func (c Codec) Parse(kind cluster.Kind, data []byte) (any, error) { return c.parse(kind, data) }

// TakesFastPath reports whether payload is encoded, and data is decoded, without the protobuf library.
func (c Codec) TakesFastPath(kind cluster.Kind, payload any, data []byte) (encodes, decodes bool) {
	_, encodes = c.appendFast(nil, kind, payload)
	_, decodes = c.decodeFast(kind, data)
	return encodes, decodes
}
