// Package peerwire encodes the messages between nodes, by the schema messages/peerpb. It is the codec of a
// cluster.Router:
//
//	router, err := cluster.NewRouter(cluster.Config{Codec: peerwire.Codec{Now: clock.Now}, …})
//	err = router.SendNode("node-1", peerwire.KindHome, &facts.Message{…})
//
// By kind:
//
//	KindHome       *facts.Message    between homes, invitations and the directory
//	KindCall       *call.Envelope    between homes, about calls and messages
//	KindMark       *pace.Mark        measures how far another node is behind
//	KindLease      *lease.Message    renews or revokes a node's lease for its quiet calls and busy users
//	KindReplicas   *Replicas         entries of a replicated table
//	KindRequest    *ask.Request      a request to a node or to the owner of a shard
//	KindResponse   *ask.Response     its response
//
// Known and MovedEvents are decoded from the bodies of requests and responses.
//
// # Guarantees
//
// Decoding returns what was encoded. A point in time is encoded as the time until or since then, in whole microseconds,
// so clocks need not agree.
//
// Decoding is safe for arbitrary data: it returns a message with ids and enumerations in range, or an error. The error
// wraps cluster.ErrUnknown for messages that only a newer version can have sent.
//
// Messages of KindHome and KindReplicas are encoded and decoded by code that vtprotobuf generates, all others by the protobuf
// library (fast.go, docs/contributors/adr/0012-peer-codec.md).
//
// All functions are safe for concurrent use, and keep no reference to their arguments.
package peerwire
