package rpc

import "context"

// Origin names a request that a program has made to its own node. It travels with the requests that follow from it, so
// that another node can refer to the program's context; see package askback. The zero value is no origin.
type Origin struct {
	Node    string
	Request uint64
}

type originKey struct{}

// WithOrigin returns a context whose requests carry an origin.
func WithOrigin(ctx context.Context, o Origin) context.Context {
	return context.WithValue(ctx, originKey{}, o)
}

// OriginOf returns the origin of the request that is being handled.
func OriginOf(ctx context.Context) Origin {
	o, _ := ctx.Value(originKey{}).(Origin)
	return o
}
