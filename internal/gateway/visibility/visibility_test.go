package visibility

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

type hook = func(context.Context, invitation.User, []invitation.User) (invitation.Visibility, error)

func newChecker(t *testing.T, ask hook) *Checker {
	t.Helper()
	c := New(Config{Ask: ask, PerQuestion: 1, Patience: time.Second, Nodes: func() int { return 3 }})
	t.Cleanup(c.Close)
	return c
}

func contacts(n int) (users []invitation.User) {
	for i := range n {
		users = append(users, invitation.User(fmt.Sprint("contact", i)))
	}
	return users
}

// check makes a query with the gateway's time limit.
func check(ctx context.Context, c *Checker, user invitation.User, others []invitation.User) map[invitation.User]bool {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	return c.Check(ctx, user, others)
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// backEnd has workers that take the requests in order, and that also work on abandoned requests.
type backEnd struct {
	mu     sync.Mutex
	freeAt []time.Time // for each worker
	cost   time.Duration
}

func (b *backEnd) ask(ctx context.Context, _ invitation.User, others []invitation.User) (invitation.Visibility, error) {
	b.mu.Lock()
	worker := slices.Index(b.freeAt, slices.MinFunc(b.freeAt, time.Time.Compare))
	wait := max(time.Until(b.freeAt[worker]), 0) + b.cost
	b.freeAt[worker] = time.Now().Add(wait)
	b.mu.Unlock()
	return invitation.Visibility{Allowed: others}, sleep(ctx, wait)
}

// TestALateAnswerFillsTheCache: the question outlives its query, and no later query repeats it.
func TestALateAnswerFillsTheCache(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var asked atomic.Int32
		c := newChecker(t, func(ctx context.Context, _ invitation.User, _ []invitation.User) (invitation.Visibility, error) {
			asked.Add(1)
			return invitation.Visibility{Allowed: contacts(1), MaxAge: time.Minute}, sleep(ctx, 10*time.Second)
		})
		for range 5 {
			if found := check(t.Context(), c, "alice", contacts(2)); len(found) != 0 {
				t.Fatalf("before the answer: %v", found)
			}
		}
		time.Sleep(10 * time.Second)
		found := check(t.Context(), c, "alice", contacts(2))
		if len(found) != 2 || !found["contact0"] || found["contact1"] || asked.Load() != 2 {
			t.Errorf("got %v after %d questions", found, asked.Load())
		}
		if found := check(t.Context(), c, "bob", contacts(1)); len(found) != 0 {
			t.Errorf("bob got alice's answer: %v", found)
		}
		time.Sleep(time.Minute)
		if found := check(t.Context(), c, "alice", contacts(2)); len(found) != 0 {
			t.Errorf("after MaxAge: %v", found)
		}
	})
}

// TestAFailureIsNotAnAnswer: whatever the hook returns beside an error is neither used nor cached.
func TestAFailureIsNotAnAnswer(t *testing.T) {
	c := newChecker(t, func(_ context.Context, _ invitation.User, all []invitation.User) (invitation.Visibility, error) {
		return invitation.Visibility{Allowed: all, MaxAge: time.Hour}, errors.New("no database")
	})
	for range 2 {
		if found := check(t.Context(), c, "alice", contacts(3)); len(found) != 0 {
			t.Errorf("got %v", found)
		}
	}
}

// TestOneUserDoesNotStarveAnother: mallory always has 20 full queries waiting, and her questions are quick or hang.
func TestOneUserDoesNotStarveAnother(t *testing.T) {
	for _, hangs := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			b := &backEnd{freeAt: make([]time.Time, 4), cost: 50 * time.Millisecond}
			c := newChecker(t, func(
				ctx context.Context, u invitation.User, all []invitation.User,
			) (invitation.Visibility, error) {
				if hangs && u == "mallory" {
					return invitation.Visibility{}, sleep(ctx, time.Hour)
				}
				return b.ask(ctx, u, all)
			})
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			for list := range slices.Chunk(contacts(20*256), 256) {
				go func() {
					for ctx.Err() == nil {
						check(ctx, c, "mallory", list)
					}
				}()
			}
			for i := range 20 {
				time.Sleep(5 * time.Second)
				if found := check(ctx, c, "alice", contacts(20)); len(found) != 20 {
					t.Errorf("hangs %v: query %d has %d of 20 answers", hangs, i, len(found))
				}
			}
		})
	}
}

// TestWaitingQueriesAreBounded also checks that the checker forgets users who have nothing to ask.
func TestWaitingQueriesAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newChecker(t, func(ctx context.Context, _ invitation.User, _ []invitation.User) (invitation.Visibility, error) {
			return invitation.Visibility{}, sleep(ctx, time.Hour)
		})
		for _, user := range contacts(maxWaiting) {
			go check(t.Context(), c, user, contacts(1))
		}
		synctest.Wait()
		start := time.Now()
		if check(t.Context(), c, "alice", contacts(1)); time.Since(start) != 0 {
			t.Errorf("a further query has waited for %v", time.Since(start))
		}
		time.Sleep(2 * QuestionTimeout)
		c.mu.Lock()
		defer c.mu.Unlock()
		if n := len(c.askers) + c.turns.Len() + c.waiting + c.window.running + len(c.asking); n != 0 {
			t.Errorf("%d things are left", n)
		}
	})
}
