// Package wire encodes the messages of package invitation as frames of the public client protocol
// and decodes them: protobuf in binary or in its JSON mapping, one frame per WebSocket message
// (docs/clients/protocol.md). The gateway and the Go client share it.
//
//	frame, err := wire.DecodeUp(wire.Binary, data)           // node: what a device says
//	buf, err = wire.EncodeDown(buf[:0], wire.Binary, frame)  // a node's frame
//	buf, err = wire.EncodeUp(buf[:0], wire.Binary, frame)    // client
//	frame, err := wire.DecodeDown(wire.Binary, data)         // client
//
// # Errors
//
// The error for a malformed frame wraps [ErrBadFrame] and has the reason. The connection is then closed with
// [invitation.EndBadFrame]. A request whose values break a rule of the contract (too long, a bad user id, a timer out
// of bounds) is a valid frame. Its values are decoded unchanged, and the session answers with a call error. A request
// is also a valid frame if it has a text that is not UTF-8 or, in JSON, not a string. That text is replaced by U+0000,
// which is invalid in a request. A malformed invitation id in a request becomes the zero ID, so that the answer is
// NOT_FOUND. A malformed user or device in a login is decoded unchanged too, and the connection is closed with
// [invitation.EndBadLogin]. A malformed report is a bad frame.
//
// # Generated code
//
// The most frequent binary frames are encoded and decoded by code that vtprotobuf generates, all others by the protobuf
// library (fast.go). JSON frames are encoded and decoded by the generated code of package clientjson, which leaves
// unusual and malformed frames to protojson (docs/contributors/adr/0012-peer-codec.md).
//
// # Units
//
// Frames have times in milliseconds. Durations are rounded up, so that a remaining time never becomes
// 0, and limited to 32 bits.
//
// # Concurrency and ownership
//
// All functions are safe for concurrent use. Decoded values do not refer to the data that was
// decoded, and encoded values are not kept.
package wire
