package client

import (
	"context"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/sleep"
	"github.com/ringfleet/ringfleet/internal/wire"
)

// renewal sends new tokens on one connection. Only the reading goroutine uses it.
type renewal struct {
	source func(context.Context) (string, error) // returns a token; nil: none

	answers chan wire.TokenState // the node's answers, for renew; nil: it is not running
	done    chan struct{}        // closed when renew has returned
	stop    context.CancelFunc
}

// renewAnswerTimeout is how long the node may take to check a token.
const renewAnswerTimeout = 15 * time.Second

// receiveTokenState handles what the node sends about the connection's token: the answer to a renewal, or a warning
// that the token expires soon. A warning starts renew in a goroutine. That goroutine runs until the node has accepted a
// new token, the old token has expired, or the connection is lost.
func (l *socket) receiveTokenState(state wire.TokenState) {
	r := &l.renewal
	if r.answers != nil {
		select {
		case <-r.done:
			r.answers = nil
		default:
			select {
			case r.answers <- state:
			default: // an unexpected second answer
			}
			return
		}
	}
	if r.source == nil || state.Remaining == 0 || state.Refused != "" {
		return
	}
	ctx, stop := context.WithTimeout(context.Background(), state.Remaining)
	answers, done := make(chan wire.TokenState, 1), make(chan struct{})
	r.answers, r.done, r.stop = answers, done, stop
	go func() {
		defer close(done)
		defer stop()
		l.renew(ctx, state.Remaining, answers)
	}()
}

// renew gets a new token and sends it. It retries failures that may be temporary until ctx is done. Then the node
// closes the connection, and the next login asks for a token.
func (l *socket) renew(ctx context.Context, remaining time.Duration, answers <-chan wire.TokenState) {
	for {
		pause := max(remaining/8, time.Second)
		token, err := l.renewal.source(l.owner.tokenContext(ctx))
		if err == nil {
			if l.sendFrame(wire.ClientFrame{Renew: &token}) != nil {
				return
			}
			state, ok := l.awaitTokenAnswer(ctx, answers)
			if !ok {
				return
			}
			if state.RetryAfter == 0 {
				l.owner.noteRenewal(state.Refused != "")
				return
			}
			pause = state.RetryAfter
		}
		if !sleep.For(ctx, pause) {
			return
		}
	}
}

// awaitTokenAnswer waits for the node's answer.
func (l *socket) awaitTokenAnswer(ctx context.Context, answers <-chan wire.TokenState) (wire.TokenState, bool) {
	ctx, cancel := context.WithTimeout(ctx, renewAnswerTimeout)
	defer cancel()
	select {
	case state := <-answers:
		return state, true
	case <-ctx.Done():
		return wire.TokenState{}, false
	}
}

// stopRenewing is called when the connection is lost.
func (l *socket) stopRenewing() {
	if l.renewal.stop != nil {
		l.renewal.stop()
	}
}
