package partner

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/sys/sleep"
	"github.com/ringfleet/ringfleet/invitation"
)

// EchoUser is the id of the user whom [Echo] plays. The demo page has the same id.
const EchoUser invitation.User = "echo"

const (
	echoDevice = "built-in"
	loginRetry = time.Second
)

// Echo is a device that answers each call, and sends each text back. It is logged out while another device of its user
// is connected, so that the other device gets the calls.
type Echo struct {
	log     *slog.Logger
	others  atomic.Int64  // the connections of the user's other devices
	changed chan struct{} // has a value after a change of others
}

// NewEcho returns a device that is not logged in yet.
func NewEcho(log *slog.Logger) *Echo { return &Echo{log: log, changed: make(chan struct{}, 1)} }

// NoteConnection tells e that another device has logged in, or that its connection has ended. It does not block.
func (e *Echo) NoteConnection(user invitation.User, connected bool) {
	if user != EchoUser {
		return
	}
	if connected {
		e.others.Add(1)
	} else {
		e.others.Add(-1)
	}
	select {
	case e.changed <- struct{}{}:
	default:
	}
}

// Run answers calls until ctx is done, and then hangs up and logs out.
func (e *Echo) Run(ctx context.Context, node client.Carrier) {
	for ctx.Err() == nil {
		if e.others.Load() > 0 {
			e.awaitChange(ctx)
			continue
		}
		if err := e.runSession(ctx, node); err != nil {
			e.log.Debug("echo is logged out", "error", err)
			sleep.For(ctx, loginRetry)
		}
	}
}

func (e *Echo) awaitChange(ctx context.Context) {
	select {
	case <-e.changed:
	case <-ctx.Done():
	}
}

// runSession answers calls until another device connects or ctx is done. It returns an error if the login fails, or if
// the node ends the session.
func (e *Echo) runSession(ctx context.Context, node client.Carrier) error {
	var calls sync.WaitGroup
	defer calls.Wait()
	session, end := context.WithCancelCause(ctx)
	defer end(nil)
	rings := make(chan *client.Call)
	c, err := client.Dial(session, node, client.Options{
		User: EchoUser, Device: echoDevice, CallWaiting: true, Groups: true,
		OnCall: func(call *client.Call) {
			select {
			case rings <- call:
			case <-session.Done():
			}
		},
		OnEvent: func(event client.Event) {
			if event.Kind == client.SessionEnded {
				end(event.Err)
			}
		},
	})
	if err != nil {
		return err
	}
	defer c.Close()
	defer func() {
		end(nil)
		_ = Leave(ctx, c) // after a failure the node ends the calls as lost
	}()
	for e.others.Load() <= 0 {
		select {
		case call := <-rings:
			calls.Go(func() { echoCall(session, call) })
		case <-e.changed:
		case <-session.Done():
			return context.Cause(session)
		}
	}
	return nil
}

// echoCall accepts a call, and sends each text back to its sender.
func echoCall(ctx context.Context, call *client.Call) {
	WithoutMedia(call)
	if call.Accept(ctx, "") != nil {
		return // the caller has canceled
	}
	for m := range Texts(ctx, call) {
		sendBack(ctx, call, m)
	}
}

// sendBack waits while the client is over its rate, which all calls share. It drops the text after any other error,
// because the sender has then left, or has stopped reading.
func sendBack(ctx context.Context, call *client.Call, m client.Message) {
	for ctx.Err() == nil {
		retry, tooFast := errors.AsType[*client.RetryError](call.SendTo(m.From, m.Text))
		if !tooFast {
			return
		}
		sleep.For(ctx, retry.After)
	}
}
