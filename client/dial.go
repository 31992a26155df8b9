package client

import (
	"context"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/wire"
)

// A dial to a machine that has vanished gets no answer at all. So after dialAnotherAfter the carrier starts another
// dial. The earlier dials continue, because the network may only be slow.
const (
	dialAnotherAfter = 2 * time.Second
	maxRepeatedDials = 4
)

// open opens a WebSocket to the node that answers first. It tries each URL once. If the client is urgent, open dials
// the same URLs again while no dial is answered, because a load balancer may then choose another node. The error is the
// most useful one of all dials.
func (s *WebSocket) open(ctx context.Context, receiver wire.Receiver, urgent bool) (*socket, error) {
	type result struct {
		socket *socket
		err    error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results, returned := make(chan result), make(chan struct{})
	defer close(returned)
	timer := time.NewTimer(dialAnotherAfter)
	defer timer.Stop()
	var tried []int
	running := 0
	dial := func() {
		i := s.nextIndex()
		for len(tried) < len(s.urls) && slices.Contains(tried, i) { // the counter is shared, so an index can repeat
			i = (i + 1) % len(s.urls)
		}
		tried = append(tried, i)
		running++
		timer.Reset(dialAnotherAfter)
		go func() {
			l, err := s.connect(ctx, s.urls[i], receiver)
			select {
			case results <- result{l, err}:
			case <-returned:
				if err == nil {
					l.conn.Close()
				}
			}
		}()
	}
	var refused error
	for dial(); running > 0; {
		select {
		case <-timer.C:
			if len(tried) < len(s.urls) || urgent && len(tried) < len(s.urls)+maxRepeatedDials {
				dial()
			}
		case r := <-results:
			running--
			if end, hasEnd := endOf(r.err); r.err == nil || ctx.Err() != nil || hasEnd && !end.End.Reconnect() {
				return r.socket, r.err
			}
			refused = earlierRetry(refused, r.err)
			if len(tried) < len(s.urls) {
				dial()
			}
		}
	}
	return nil, refused
}
