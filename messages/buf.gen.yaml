# Generates the Go code of messages/proto. messages/generate.sh runs it, from the root of the repository.
version: v2
plugins:
  # The plugins are built from the versions of their modules that go.mod requires, so a generator and its runtime cannot
  # differ.
  - local: ["go", "run", "google.golang.org/protobuf/cmd/protoc-gen-go"]
    out: .
    opt: module=github.com/ringfleet/ringfleet
  # This plugin generates code only for schemas that have services.
  - local: ["go", "run", "connectrpc.com/connect/cmd/protoc-gen-connect-go"]
    out: .
    opt: module=github.com/ringfleet/ringfleet
  # Encoders and decoders without reflection, for the most frequent messages (docs/contributors/adr/0012-peer-codec.md).
  - local: ["go", "run", "github.com/planetscale/vtprotobuf/cmd/protoc-gen-go-vtproto"]
    out: .
    opt:
      - module=github.com/ringfleet/ringfleet
      - features=size+marshal+unmarshal+pool
      # With this option the decoder of Facts fills the recipients that are in the spare capacity of its slice.
      - pool=github.com/ringfleet/ringfleet/messages/peerpb.Facts
    # Messages that are nested in the listed messages are included.
    types:
      - ringfleet.client.v1.Send
      - ringfleet.client.v1.Accept
      - ringfleet.client.v1.Word
      - ringfleet.client.v1.CallMessage
      - ringfleet.client.v1.Quality
      - ringfleet.client.v1.Answer
      - ringfleet.client.v1.LocalView
      - ringfleet.client.v1.RemoteView
      - ringfleet.peer.v1.HomeMessage
      - ringfleet.peer.v1.CallEnvelope
      - ringfleet.peer.v1.Replicas
  # The JSON of the client protocol without reflection, in package internal/wire/clientjson.
  - local: ["go", "run", "./internal/wire/clientjson/generator"]
    out: .
    opt: module=github.com/ringfleet/ringfleet
    types:
      - ringfleet.client.v1.ClientFrame
      - ringfleet.client.v1.ServerFrame
  # The API as an OpenAPI file, and as the types of the npm entry ringfleet/server.
  - local: ["go", "run", "./internal/api/apigen"]
    out: .
