package saved

// Durable is an optional interface of a [Backlog].
type Durable interface {
	// OutlastsStore reports whether Add keeps events somewhere else while the store fails or rejects the node.
	OutlastsStore() bool
}
