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

// TestSheddingBackEndKeepsRoomForCalls: the back end rejects each request that finds its four workers busy.
func TestSheddingBackEndKeepsRoomForCalls(t *testing.T) {
	for _, users := range []int{1, 2, 3, 5, 10} {
		t.Run(fmt.Sprint(users, " users"), func(t *testing.T) { testShedding(t, users) })
	}
}

func testShedding(t *testing.T, users int) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		const workers = 4
		var busy, answered atomic.Int32
		c := newChecker(t, func(
			ctx context.Context, _ invitation.User, all []invitation.User,
		) (invitation.Visibility, error) {
			if busy.Add(1) > workers {
				busy.Add(-1)
				time.Sleep(time.Millisecond)
				return invitation.Visibility{}, errors.New("503")
			}
			defer busy.Add(-1)
			answered.Add(1)
			return invitation.Visibility{Allowed: all}, sleep(ctx, 50*time.Millisecond)
		})
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		for _, user := range contacts(users) {
			go func() {
				for sleep(ctx, 10*time.Millisecond) == nil {
					check(ctx, c, user, contacts(50))
				}
			}()
		}
		const calls = 600
		rejected := 0
		time.Sleep(time.Millisecond / 2) // so that no call meets a question in the same instant
		for range calls {
			time.Sleep(101 * time.Millisecond)
			if busy.Load() >= workers {
				rejected++
			}
		}
		if rejected > calls/20 || answered.Load() < 600 {
			t.Errorf("%d of %d calls are rejected, and %d questions answered", rejected, calls, answered.Load())
		}
		cancel()
		c.Close()
		time.Sleep(time.Millisecond)
	})
}

// TestErrorsOfSingleUsersSlowNobodyDown: all questions of two users fail, and so do those about one contact.
func TestErrorsOfSingleUsersSlowNobodyDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newChecker(t, func(
			ctx context.Context, u invitation.User, all []invitation.User,
		) (invitation.Visibility, error) {
			if u == "mallory" || u == "mike" || all[0] == "contact0" {
				time.Sleep(3 * time.Millisecond)
				return invitation.Visibility{}, errors.New("no such user")
			}
			return invitation.Visibility{Allowed: all}, sleep(ctx, 200*time.Millisecond)
		})
		go func() {
			for range 10 {
				time.Sleep(5 * time.Second)
				go check(t.Context(), c, "mallory", contacts(20))
				go check(t.Context(), c, "mike", contacts(20))
			}
		}()
		if known := poll(t.Context(), c, time.Minute); slices.Min(known[:]) < 0.95 {
			t.Errorf("the other apps get %.2f of their answers, want 0.95", known)
		}
	})
}

// withEachErrorTime runs a test with errors that are as fast as a cache, and with slower errors.
func withEachErrorTime(t *testing.T, test func(t *testing.T, errorTime time.Duration)) {
	t.Helper()
	for _, errorTime := range []time.Duration{instant / 2, 5 * instant} {
		t.Run(errorTime.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, errorTime) })
		})
	}
}

// TestScatteredErrorsOfAFastBackEnd: each user has one contact about whom the question fails.
func TestScatteredErrorsOfAFastBackEnd(t *testing.T) {
	withEachErrorTime(t, scatteredErrorsOfAFastBackEnd)
}

func scatteredErrorsOfAFastBackEnd(t *testing.T, errorTime time.Duration) {
	t.Helper()
	c := newChecker(t, func(_ context.Context, _ invitation.User, all []invitation.User) (invitation.Visibility, error) {
		if all[0] == "contact0" {
			time.Sleep(errorTime)
			return invitation.Visibility{}, errors.New("no such user")
		}
		time.Sleep(instant / 2)
		return invitation.Visibility{Allowed: all}, nil
	})
	for _, listed := range []int{100, 10} {
		for _, name := range contacts(20) {
			user, start := invitation.User(fmt.Sprint(name, " with ", listed)), time.Now()
			if check(t.Context(), c, user, contacts(listed)); time.Since(start) > 100*instant/2 {
				t.Errorf("the query of %s has paused, and has taken %v", user, time.Since(start))
			}
		}
	}
}

// TestOutageBehindACache: a cache in the hook answers four of five questions, and the back end fails the others.
func TestOutageBehindACache(t *testing.T) {
	withEachErrorTime(t, outageBehindACache)
}

func outageBehindACache(t *testing.T, errorTime time.Duration) {
	t.Helper()
	var asked, reached atomic.Int64
	c := newChecker(t, func(_ context.Context, _ invitation.User, all []invitation.User) (invitation.Visibility, error) {
		if asked.Add(1)%5 != 0 {
			return invitation.Visibility{Allowed: all}, nil
		}
		reached.Add(1)
		time.Sleep(errorTime)
		return invitation.Visibility{}, errors.New("503")
	})
	var queries sync.WaitGroup
	for _, user := range contacts(500) {
		queries.Go(func() { check(t.Context(), c, user, contacts(20)) })
		time.Sleep(20 * time.Millisecond)
	}
	if got := reached.Load(); got > 200 { // a tenth of what reaches it without pauses
		t.Errorf("%d questions have reached the failing back end in 10 s", got)
	}
	queries.Wait()
}

// TestOneSlowUserSlowsNobodyDown: mallory makes a query each second, and only her questions are slow.
func TestOneSlowUserSlowsNobodyDown(t *testing.T) {
	for _, slow := range []time.Duration{600 * time.Millisecond, 1500 * time.Millisecond, 3 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			c := newChecker(t, func(
				ctx context.Context, u invitation.User, all []invitation.User,
			) (invitation.Visibility, error) {
				if u == "mallory" {
					return invitation.Visibility{Allowed: all}, sleep(ctx, slow)
				}
				return invitation.Visibility{Allowed: all}, sleep(ctx, 20*time.Millisecond)
			})
			check(t.Context(), c, "alice", contacts(20))
			go func() {
				for sleep(t.Context(), time.Second) == nil {
					go check(t.Context(), c, "mallory", contacts(50))
				}
			}()
			for i := range 30 {
				time.Sleep(5130 * time.Millisecond)
				if found := check(t.Context(), c, "alice", contacts(20)); len(found) != 20 {
					t.Errorf("beside questions of %v: query %d has %d of 20 answers", slow, i, len(found))
				}
			}
		})
	}
}
