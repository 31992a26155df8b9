package permission

import (
	"context"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/fair"
	"github.com/ringfleet/ringfleet/internal/sys/web/hook"
)

// askInTurn waits for a connection, and then asks. A timeout counts as the back end's failure only if the back end had
// nearly all of the question's time, for this request or for another request since its last answer. Otherwise the error
// is fair.ErrCrowded, with which no call rings.
func (b *Backend) askInTurn(ctx context.Context, q question) (a answer, age time.Duration, err error) {
	deadline, limited := ctx.Deadline()
	enough := time.Until(deadline) / 10 * 9
	var given time.Duration // the time that the back end had
	users := []string{"from " + string(q.Caller), "to " + string(q.Callee)}
	if err = hook.Plain(b.slots.Acquire(ctx, users...)); err == nil {
		defer b.slots.Release(users...)
		given = time.Until(deadline)
		a, age, err = b.ask(ctx, q)
	}
	switch {
	case err == nil:
		b.silence.end()
	case limited && time.Until(deadline) <= 0 && b.silence.extend(given) < enough:
		err = fair.ErrCrowded
	}
	return a, age, err
}

// silence is the longest time for which a request has gone unanswered since the back end's last answer.
type silence struct {
	mu      sync.Mutex
	longest time.Duration
}

// extend notes a request that has timed out after d, and returns the longest such time.
func (s *silence) extend(d time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.longest = max(s.longest, d)
	return s.longest
}

func (s *silence) end() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.longest = 0
}
