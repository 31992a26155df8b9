package gateway

import (
	"context"
	"errors"
	"time"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// addBackend is the optional method of a [groupBackend] that sends the invitations of adds itself.
type addBackend interface {
	// Add returns the state of the add's invitation, which is nil if a cancel has found none. prepared and why are the
	// results of PrepareAdd, and apply only if the invitation is new. Add may block until ctx is done. Its error wraps an
	// invitation.CallError, and may wrap a Refusal and have a method RetryAfter.
	Add(
		ctx context.Context, user invitation.User, device invitation.Device, add *invitation.Add,
		prepared *invitation.Addition, why invitation.Cause,
	) (*invitation.Notice, error)
}

// Add makes the node ring a user for the device's call, and returns the state of that invitation. The errors are as for
// [Local.Missed], and the rejections of a send.
func (l *Local) Add(ctx context.Context, add *invitation.Add) (*invitation.Notice, error) {
	state, err := requestLocal[wire.AddState](ctx, l, wire.Add{Add: *add})
	return state.Notice, err
}

// addTask is the row of an Add in the table of requests. It is ordered, so that each add sees the guests of the earlier
// adds, and a cancel follows its add.
func (g *Gateway) addTask(user invitation.User, device invitation.Device, add *invitation.Add) task {
	backend, enabled := g.backend.(addBackend)
	return task{
		name: "add", empty: wire.AddState{}, enabled: enabled, ordered: true, repeated: true,
		timeout: g.config.HookTimeout + changeTimeout,
		run:     func(ctx context.Context) wire.Reply { return g.add(ctx, backend, user, device, add) },
	}
}

func (g *Gateway) add(
	ctx context.Context, backend addBackend, user invitation.User, device invitation.Device, add *invitation.Add,
) wire.Reply {
	send := &invitation.Call{
		Request: invitation.Send, Key: add.Key, Callee: add.User, Content: add.Content, Timers: add.Timers,
		Adds: &invitation.Addition{To: add.To},
	}
	if add.Cancel && add.Key == "" {
		send.Key = "none" // for checkCall
	}
	if why := checkCall(user, send); why != nil {
		return wire.Reply{Error: invitation.InvalidArgument, Cause: why.Cause, Message: why.Text()}
	}
	var prepared *invitation.Addition
	var why invitation.Cause
	if !add.Cancel && !add.TakeBack {
		prepared, why = g.addition(ctx, user, device, send)
	}
	notice, err := backend.Add(ctx, user, device, add, prepared, why)
	if err != nil {
		return rejectedAdd(err)
	}
	return wire.Reply{Body: wire.AddState{Notice: notice}}
}

func rejectedAdd(err error) wire.Reply {
	reply := wire.Reply{Error: invitation.Unavailable}
	if code, ok := errors.AsType[invitation.CallError](err); ok {
		reply.Error = code
	}
	if why, ok := errors.AsType[*invitation.Refusal](err); ok {
		reply.Cause, reply.Message = why.Cause, why.Text()
	}
	var delayed interface{ RetryAfter() time.Duration }
	if errors.As(err, &delayed) {
		reply.RetryAfter = delayed.RetryAfter()
	}
	return reply
}
