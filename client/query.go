package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/sleep"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// queryNode sends a request, and repeats it on the next connection when one is lost, until ctx is done. A is the type of
// the reply's body.
func queryNode[A wire.ReplyBody](ctx context.Context, c *Client, body wire.RequestBody) (none A, err error) {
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
		reply, err := link.Request(ctx, body)
		if answer, ok := reply.(A); ok && err == nil {
			return answer, nil
		}
		if _, isAnswer := errors.AsType[invitation.CallError](err); isAnswer || errors.Is(err, errors.ErrUnsupported) {
			return none, err
		}
		if !sleep.For(ctx, firstBackoff) { // the client may not have noticed the loss yet
			return none, fmt.Errorf("client: stopped waiting for the answer to a query: %w", context.Cause(ctx))
		}
	}
}

// queryUntilAvailable is queryNode, but also repeats the request after UNAVAILABLE.
func queryUntilAvailable[A wire.ReplyBody](ctx context.Context, c *Client, body wire.RequestBody) (A, error) {
	return untilAvailable(ctx, func() (A, error) { return queryNode[A](ctx, c, body) })
}

// untilAvailable repeats a query after UNAVAILABLE, until ctx is done.
func untilAvailable[A any](ctx context.Context, query func() (A, error)) (none A, err error) {
	for {
		found, err := query()
		if !errors.Is(err, invitation.Unavailable) {
			return found, err
		}
		after := time.Second
		if retry, ok := errors.AsType[*RetryError](err); ok {
			after = retry.After
		}
		if !sleep.For(ctx, after) {
			return none, fmt.Errorf("client: stopped waiting for the answer to a query: %w: %w", err, context.Cause(ctx))
		}
	}
}

// awaitLink returns the link of the client's connection. While the client reconnects it waits for one.
func (c *Client) awaitLink(ctx context.Context) (wire.Link, error) {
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
	waiting map[uint64]chan *wire.Reply // each buffered for one frame; closed when the connection is lost
	lost    bool
}

var errQueryLost = errors.New("client: the connection was lost before a query was answered")

// queryInterval is how often an unanswered query is repeated on its connection.
const queryInterval = 3 * time.Second

// Request implements [wire.Link].
func (l *socket) Request(ctx context.Context, body wire.RequestBody) (wire.ReplyBody, error) {
	limit := int(l.nodeInfo().MaxPresence)
	if q, ok := body.(wire.PresenceQuery); ok && limit > 0 && len(q.Users) > limit {
		return nil, fmt.Errorf("client: presence of %d users: the node accepts %d: %w", len(q.Users), limit,
			invitation.InvalidArgument)
	}
	if _, ok := body.(wire.ICEQuery); ok {
		if servers, ok := l.takeICE(); ok {
			return servers, nil
		}
	}
	reply, err := l.query(ctx, body)
	if err != nil {
		return nil, err
	}
	return reply.Body, callError(reply.Error, reply.RetryAfter, reply.Refusal())
}

// query sends a request until its reply arrives.
func (l *socket) query(ctx context.Context, body wire.RequestBody) (*wire.Reply, error) {
	l.mu.Lock()
	q := &l.queries
	if q.lost || !body.Announced(l.nodeInfo()) {
		lost := q.lost
		l.mu.Unlock()
		if lost {
			return nil, errQueryLost
		}
		return nil, fmt.Errorf("client: the node does not answer such queries: %w", errors.ErrUnsupported)
	}
	if q.waiting == nil {
		q.waiting = map[uint64]chan *wire.Reply{}
	}
	q.last++
	id, answer := q.last, make(chan *wire.Reply, 1)
	q.waiting[id] = answer
	l.mu.Unlock()
	defer func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.queries.waiting, id)
	}()
	for {
		if err := l.sendFrame(wire.ClientFrame{Request: &wire.Request{ID: id, Body: body}}); err != nil {
			return nil, err
		}
		select {
		case reply, ok := <-answer:
			if !ok {
				return nil, errQueryLost
			}
			return reply, nil
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		case <-time.After(queryInterval):
		}
	}
}

// receiveQueryAnswer passes the node's answer to the query that waits for it.
func (l *socket) receiveQueryAnswer(reply *wire.Reply) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if answer := l.queries.waiting[reply.ID]; answer != nil {
		delete(l.queries.waiting, reply.ID)
		answer <- reply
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
