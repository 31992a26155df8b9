// Package clientjson encodes and decodes the frames of the client protocol in protobuf's JSON mapping, without
// reflection. It is a fast path in front of protojson (docs/contributors/adr/0012-peer-codec.md): where [Append] or
// [Unmarshal] succeeds, protojson gives the same result, and where they fail, the caller must use protojson. They
// return no errors, so protojson alone decides what is malformed.
//
// `go generate ./messages` writes frames.gen.go, which has an encoder and a decoder for each message. They call the
// methods in encode.go and decode.go, one for each type of field. Package jsontext checks the syntax and handles
// escapes and UTF-8.
//
// All functions are safe for concurrent use, and keep no reference to their arguments.
package clientjson
