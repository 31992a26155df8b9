package ice

import (
	"context"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

const (
	// maxAnswers is the number of users whose answers are cached.
	maxAnswers = 20_000
	// maxRequests limits the requests in progress. A user has at most one, so nobody can crowd out the others.
	maxRequests = 4096
	// maxWaiters limits the queries that wait for one request. A device in a group sends a query for each member.
	maxWaiters = 64
	// retryPause is the time between a failed request and the next request for the same user.
	retryPause = 5 * time.Second
)

// answer is what the back end has last said about a user. The zero value has expired.
type answer struct {
	servers           []invitation.ICEServer
	askAgain, expires time.Time
}

// newAnswer returns an answer that is renewed early, because some services end a relay when its credential expires.
func newAnswer(servers []invitation.ICEServer, asked time.Time, lifetime time.Duration) answer {
	return answer{servers: servers, askAgain: asked.Add(lifetime / 4), expires: asked.Add(lifetime)}
}

// request is a request in progress.
type request struct {
	// awaited is done when the request has ended, or when the cache's patience has run out.
	awaited context.Context
	waiters int
}

// cache has the answers of the back end, and decides when to ask it and for how long to wait.
type cache struct {
	patience time.Duration

	mu       sync.Mutex
	requests map[invitation.User]*request
	// The answers are in two halves. When the younger half is full, it replaces the older half.
	younger, older map[invitation.User]answer
}

// get returns the newest answer for a user, which may have expired. If a new answer is due, it runs ask in the
// background. Beyond one of the limits it does not wait.
func (c *cache) get(ctx context.Context, user invitation.User, ask func() (answer, error)) answer {
	if r := c.join(user, ask); r != nil {
		select {
		case <-r.awaited.Done():
		case <-ctx.Done():
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.lookup(user)
}

// join returns the request for which a query must wait, or nil.
func (c *cache) join(user invitation.User, ask func() (answer, error)) *request {
	c.mu.Lock()
	defer c.mu.Unlock()
	r := c.requests[user]
	if r == nil {
		if time.Now().Before(c.lookup(user).askAgain) || len(c.requests) >= maxRequests {
			return nil
		}
		awaited, done := context.WithTimeout(context.Background(), c.patience)
		r = &request{awaited: awaited}
		c.requests[user] = r
		go func() {
			defer done()
			c.renew(user, ask)
		}()
	}
	if r.waiters >= maxWaiters {
		return nil
	}
	r.waiters++
	return r
}

// renew runs a request. After a failure the earlier answer stays until it expires.
func (c *cache) renew(user invitation.User, ask func() (answer, error)) {
	a, err := ask()
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.requests, user)
	if err != nil {
		a = c.lookup(user)
		a.askAgain = time.Now().Add(retryPause)
	}
	if c.younger == nil || len(c.younger) >= maxAnswers/2 {
		c.younger, c.older = map[invitation.User]answer{}, c.younger
	}
	c.younger[user] = a
}

// lookup returns the cached answer. The caller holds c.mu.
func (c *cache) lookup(user invitation.User) answer {
	if a, ok := c.younger[user]; ok {
		return a
	}
	return c.older[user]
}
