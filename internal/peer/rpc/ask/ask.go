package ask

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync"
	"time"
)

// Handler serves a request, until ctx is done.
type Handler func(ctx context.Context, method string, body []byte) ([]byte, error)

// Request is a request from one node to another.
type Request struct {
	ID        uint64
	Node      string // the sender
	Method    string
	Remaining time.Duration // until the sender stops waiting
	Body      []byte
	Origin    uint64 // the Request of an rpc.Origin on the sender; 0: none
}

// Response answers a [Request].
type Response struct {
	ID      uint64
	Code    uint32 // of gRPC; 0: OK
	Message string
	Detail  []byte
	Body    []byte
}

// The gRPC codes that this package sets by itself.
const (
	Unimplemented = 12
	Internal      = 13
	Unavailable   = 14
)

// Error is an error response.
type Error struct {
	Code    uint32 // of gRPC
	Message string
	Detail  []byte // depends on the method
}

// Error implements error.
func (e *Error) Error() string { return e.Message }

// The errors of [Asker.Ask] other than an [*Error].
var (
	// ErrNoAnswer means that the response did not come in time. The request may have been served, or may still be served.
	ErrNoAnswer = errors.New("ask: no answer from the other node: it may be dying; try again")
	// ErrNotSent means that the request did not leave this node.
	ErrNotSent = errors.New("ask: the other node cannot be reached: try again")
	// ErrTooMany means that too many requests wait for answers.
	ErrTooMany = errors.New("ask: too many requests wait for answers: try again later")
)

// The defaults of [Config].
const (
	DefaultMaxWaiting = 4_096
	DefaultMaxServing = DefaultMaxWaiting // so a node can serve all requests that one other node may send
)

// Config configures an [Asker].
type Config struct {
	// Self is this node's name. Required.
	Self string
	// FirstID is below the id of the first request. Ids must not repeat after a restart.
	FirstID uint64
	// Reply sends a response to a node. Required.
	Reply func(node string, r *Response) error
	// MaxWaiting limits the requests that wait for responses; the default is 4,096.
	MaxWaiting int
	// MaxServing limits the requests of other nodes that are served at once; the default is 4,096.
	MaxServing int
	// SlowMethod has a limit of MaxServing for itself, so that its requests do not keep other requests out.
	SlowMethod string
	// MaxTime limits how long a request of another node is served; the default is 30 s.
	MaxTime time.Duration
	// Logger gets panics of handlers. By default nothing is logged.
	Logger *slog.Logger
}

// Asker sends requests to other nodes, and serves theirs. Make one with [New].
type Asker struct {
	config Config
	ctx    context.Context //nolint:containedctx // of all served requests, until Close
	cancel context.CancelFunc

	mu          sync.Mutex
	last        uint64
	waiting     map[uint64]chan *Response
	serving     load
	servingSlow load
}

// New returns an Asker. It has no goroutines of its own.
func New(config Config) *Asker {
	if config.MaxWaiting == 0 {
		config.MaxWaiting = DefaultMaxWaiting
	}
	if config.MaxServing == 0 {
		config.MaxServing = DefaultMaxServing
	}
	if config.MaxTime == 0 {
		config.MaxTime = 30 * time.Second
	}
	if config.Logger == nil {
		config.Logger = slog.New(slog.DiscardHandler)
	}
	a := &Asker{config: config, last: config.FirstID, waiting: map[uint64]chan *Response{}}
	a.ctx, a.cancel = context.WithCancel(context.Background())
	return a
}

// Close cancels the requests that are being served, and the requests that wait for a response.
func (a *Asker) Close() { a.cancel() }

// Ask sends a request with send and waits for its response until ctx is done. ctx should have a deadline. The error is
// an [*Error], or wraps one of the errors of this package.
func (a *Asker) Ask(ctx context.Context, send func(*Request) error, method string, body []byte) ([]byte, error) {
	return a.AskRepeatedly(ctx, 0, send, method, body)
}

// AskRepeatedly is [Asker.Ask] for requests that may be served twice. After each interval without a response it calls
// send again, which may choose another node. With an interval of 0 it does not repeat.
func (a *Asker) AskRepeatedly(
	ctx context.Context, interval time.Duration, send func(*Request) error, method string, body []byte,
) ([]byte, error) {
	answer := make(chan *Response, 1)
	id, ok := a.addWaiting(answer)
	if !ok {
		return nil, ErrTooMany
	}
	defer a.removeWaiting(id)
	request := func() *Request {
		remaining := a.config.MaxTime
		if deadline, ok := ctx.Deadline(); ok {
			remaining = min(remaining, time.Until(deadline))
		}
		return &Request{ID: id, Node: a.config.Self, Method: method, Remaining: remaining, Body: body}
	}
	if err := send(request()); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNotSent, err)
	}
	var resend <-chan time.Time
	if interval > 0 {
		ticker := time.NewTicker(interval)
		defer ticker.Stop()
		resend = ticker.C
	}
	for {
		select {
		case r := <-answer:
			if r.Code != 0 {
				return nil, &Error{Code: r.Code, Message: r.Message, Detail: r.Detail}
			}
			return r.Body, nil
		case <-resend:
			_ = send(request()) // the next attempt may succeed
		case <-ctx.Done():
			return nil, fmt.Errorf("%w: %w", ErrNoAnswer, context.Cause(ctx))
		case <-a.ctx.Done():
			return nil, fmt.Errorf("%w: this node ends", ErrNoAnswer)
		}
	}
}

func (a *Asker) addWaiting(answer chan *Response) (uint64, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if len(a.waiting) >= a.config.MaxWaiting {
		return 0, false
	}
	a.last++
	a.waiting[a.last] = answer
	return a.last, true
}

func (a *Asker) removeWaiting(id uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.waiting, id)
}

// HandleResponse handles a response from another node.
func (a *Asker) HandleResponse(r *Response) {
	a.mu.Lock()
	answer := a.waiting[r.ID]
	delete(a.waiting, r.ID)
	a.mu.Unlock()
	if answer != nil {
		answer <- r
	}
}

// HandleRequest serves a request from another node on its own goroutine, and sends the response. An [*Error] is sent as
// it is, any other error as internal.
func (a *Asker) HandleRequest(r *Request, serve Handler) {
	serving := &a.serving
	if r.Method == a.config.SlowMethod {
		serving = &a.servingSlow
	}
	a.mu.Lock()
	verdict := serving.admit(r, a.config.MaxServing)
	a.mu.Unlock()
	switch verdict {
	case ignored:
	case rejected:
		a.Reject(r, &Error{Code: Unavailable, Message: "the node is too busy with the requests of others: try again"})
	case admitted:
		go func() {
			answer := a.serve(r, serve)
			a.mu.Lock()
			serving.release(r)
			a.mu.Unlock()
			a.reply(r, answer)
		}()
	}
}

// Reject answers a request with an error, without serving it.
func (a *Asker) Reject(r *Request, err error) { a.reply(r, errorResponse(err)) }

func (a *Asker) reply(r *Request, answer *Response) {
	answer.ID = r.ID
	// If the response cannot be sent, the other node gets ErrNoAnswer.
	_ = a.config.Reply(r.Node, answer)
}

func (a *Asker) serve(r *Request, serve Handler) (answer *Response) {
	defer func() {
		if recovered := recover(); recovered != nil {
			a.config.Logger.Error("panic while serving another node's request",
				"method", r.Method, "node", r.Node, "panic", recovered, "stack", string(debug.Stack()))
			answer = &Response{Code: Internal, Message: "a fault of the node"}
		}
	}()
	ctx, cancel := context.WithTimeout(a.ctx, min(max(r.Remaining, 0), a.config.MaxTime))
	defer cancel()
	body, err := serve(ctx, r.Method, r.Body)
	if err != nil {
		return errorResponse(err)
	}
	return &Response{Body: body}
}

func errorResponse(err error) *Response {
	if e, ok := errors.AsType[*Error](err); ok && e.Code != 0 {
		return &Response{Code: e.Code, Message: e.Message, Detail: e.Detail}
	}
	return &Response{Code: Internal, Message: err.Error()}
}
