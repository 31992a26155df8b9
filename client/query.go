package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// queryNode runs query, and repeats it on the next connection when one is lost, until ctx is done.
func queryNode[T any](ctx context.Context, c *Client, query func(Link) (T, error)) (none T, err error) {
	c.mu.Lock()
	c.writeLazy().queries++
	c.mu.Unlock()
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.lazy.queries--
		c.freeLazy()
	}()
	for {
		link, err := c.awaitLink(ctx)
		if err != nil {
			return none, err
		}
		found, err := query(link)
		var code invitation.CallError
		switch {
		case err == nil, errors.As(err, &code), errors.Is(err, errors.ErrUnsupported):
			return found, err
		}
		if wait(ctx, firstBackoff) != nil { // the client may not have noticed the loss yet
			return none, fmt.Errorf("client: stopped waiting for the answer to a query: %w", context.Cause(ctx))
		}
	}
}

// awaitLink returns the link of the client's connection. While the client reconnects it waits for one.
func (c *Client) awaitLink(ctx context.Context) (Link, error) {
	for {
		c.mu.Lock()
		if err := c.sessionError(); err != nil {
			c.unlockAndFlush()
			return nil, err
		}
		if conn := c.conn; c.phase == online && conn != nil && conn.link != nil {
			link := conn.link
			c.unlockAndFlush()
			return link, nil
		}
		progress := c.nextProgress()
		c.unlockAndFlush()
		select {
		case <-progress:
		case <-ctx.Done():
			return nil, fmt.Errorf("client: no connection: %w", context.Cause(ctx))
		}
	}
}

// queries has the queries of one connection that wait for their answers.
type queries struct {
	last    uint64
	waiting map[uint64]chan wire.ServerFrame // each buffered for one frame; closed when the connection is lost
	lost    bool
}

var (
	errQueryLost   = errors.New("client: the connection was lost before a query was answered")
	errWrongAnswer = errors.New("client: the node answered a query of another kind")
)

// queryInterval is how often an unanswered query is repeated on its connection.
const queryInterval = 3 * time.Second

// query sends a query and returns the frame that answers it. supported is whether the node answers such queries.
func (l *socket) query(
	ctx context.Context, supported bool, frame func(id uint64) wire.ClientFrame,
) (wire.ServerFrame, error) {
	l.mu.Lock()
	q := &l.queries
	if q.lost || !supported {
		lost := q.lost
		l.mu.Unlock()
		if lost {
			return wire.ServerFrame{}, errQueryLost
		}
		return wire.ServerFrame{}, fmt.Errorf("client: the node does not answer such queries: %w", errors.ErrUnsupported)
	}
	if q.waiting == nil {
		q.waiting = map[uint64]chan wire.ServerFrame{}
	}
	q.last++
	id, answer := q.last, make(chan wire.ServerFrame, 1)
	q.waiting[id] = answer
	l.mu.Unlock()
	defer func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.queries.waiting, id)
	}()
	for {
		if err := l.sendFrame(frame(id)); err != nil {
			return wire.ServerFrame{}, err
		}
		select {
		case f, ok := <-answer:
			if !ok {
				return f, errQueryLost
			}
			return f, nil
		case <-ctx.Done():
			return wire.ServerFrame{}, context.Cause(ctx)
		case <-time.After(queryInterval):
		}
	}
}

// receiveQueryAnswer passes the node's answer to the query that waits for it.
func (l *socket) receiveQueryAnswer(id uint64, f wire.ServerFrame) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if answer := l.queries.waiting[id]; answer != nil {
		delete(l.queries.waiting, id)
		answer <- f
	}
}

// failQueries ends the queries of a connection that was lost.
func (l *socket) failQueries() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, answer := range l.queries.waiting {
		close(answer)
	}
	l.queries = queries{lost: true}
}
