package replica

import "context"

// Sender has the methods that the connection to other nodes needs from a [Table] that sends entries.
type Sender interface {
	Acknowledge(node string, acks []Ack)
	Rebalance(lost []string)
	Flush(ctx context.Context, awaited func(node string) bool) (left int)
	Close()
}

// Endpoint is a [Sender] that receives entries, too.
type Endpoint[V any] interface {
	Sender
	Receive(from string, entries []Entry[V])
}

// Acks returns the acknowledgements of entries.
func Acks[V any](entries []Entry[V]) []Ack {
	acks := make([]Ack, len(entries))
	for i := range entries {
		acks[i] = entries[i].Ack()
	}
	return acks
}
