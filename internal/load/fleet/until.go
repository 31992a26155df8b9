package fleet

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"
)

// pollInterval is how often [Until] checks its condition.
const pollInterval = 20 * time.Millisecond

// Until calls a condition until it returns nil. When ctx is done before, it returns the condition's last error.
func Until(ctx context.Context, holds func(context.Context) error) error {
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	var last error
	for {
		err := holds(ctx)
		var final *finalError
		if err == nil || errors.As(err, &final) {
			return err
		}
		if last == nil || ctx.Err() == nil {
			last = err // otherwise the error may only say that ctx is done
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", ctx.Err(), last)
		}
	}
}

// finalError is an error after which the condition can never hold.
type finalError struct{ error }

func (e *finalError) Unwrap() error { return e.error }

// Listens returns a condition for [Until]: a TCP address accepts a connection.
func Listens(address string) func(context.Context) error {
	return func(ctx context.Context) error {
		conn, err := (&net.Dialer{Timeout: operator.Timeout}).DialContext(ctx, "tcp", address)
		if err != nil {
			return err
		}
		return conn.Close()
	}
}

// Answers returns a condition for [Until]: a GET request has the status 200.
func Answers(url string) func(context.Context) error {
	return func(ctx context.Context) error {
		text, code, err := Get(ctx, url)
		if err == nil && code != http.StatusOK {
			err = fmt.Errorf("%s answers %d: %s", url, code, text)
		}
		return err
	}
}
