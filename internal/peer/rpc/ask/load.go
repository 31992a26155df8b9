package ask

const (
	// maxServingBytes bounds the bodies of the requests that are served at once.
	maxServingBytes = 64 << 20
	// busyFrom is the number of requests from which a node no longer serves a request twice at the same time. Below it
	// the node does, because the first attempt may be waiting for a node that has died.
	busyFrom = 256
)

// load counts the requests of other nodes that are being served.
type load struct {
	requests int
	bytes    int
	attempts map[requestKey]int
}

// requestKey is the same in all transmissions of a request.
type requestKey struct {
	node string
	id   uint64
}

type verdict int

const (
	admitted verdict = iota
	// ignored is for the repetition of a request that is being served. A rejection would report a failure of a request
	// that may still succeed.
	ignored
	rejected
)

// admit decides about a request. If it is admitted, the caller must call release.
func (l *load) admit(r *Request, limit int) verdict {
	key := requestKey{r.Node, r.ID}
	full := l.requests >= limit || l.bytes+len(r.Body) > maxServingBytes
	busy := full || l.requests >= busyFrom
	switch {
	case busy && l.attempts[key] > 0:
		return ignored
	case full:
		return rejected
	case l.attempts == nil:
		l.attempts = map[requestKey]int{}
	}
	l.requests++
	l.bytes += len(r.Body)
	l.attempts[key]++
	return admitted
}

func (l *load) release(r *Request) {
	key := requestKey{r.Node, r.ID}
	l.requests--
	l.bytes -= len(r.Body)
	if l.attempts[key]--; l.attempts[key] == 0 {
		delete(l.attempts, key)
	}
}
