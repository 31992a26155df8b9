package gateway

import (
	"context"
	"errors"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// addTask is the row of an Add in the table of requests. It is ordered, so that each add sees the guests of the earlier
// adds, and a cancel follows its add.
func (g *Gateway) addTask(user invitation.User, device invitation.Device, add *protocol.Add) task {
	return task{
		name: "add", empty: wire.AddState{}, enabled: true, ordered: true, repeated: true,
		timeout: g.config.HookTimeout + changeTimeout,
		run:     func(ctx context.Context) wire.Reply { return g.add(ctx, user, device, add) },
		notAdmitted: func(code invitation.CallError, why invitation.Cause) {
			g.noteRejectedAdd(user, device, add, code, why.Refusal())
		},
	}
}

// sendOf returns the send that an Add asks for.
func sendOf(add *protocol.Add) *protocol.Call {
	return &protocol.Call{
		Request: protocol.Send, Key: add.Key, Callee: add.User, Content: add.Content, Timers: add.Timers,
		Adds: &protocol.Addition{To: add.To, For: protocol.Adder{Transfer: add.Transfer}},
	}
}

func (g *Gateway) add(
	ctx context.Context, user invitation.User, device invitation.Device, add *protocol.Add,
) wire.Reply {
	send := sendOf(add)
	if add.Cancel && add.Key == "" {
		send.Key = "none" // for checkCall
	}
	if why := checkCall(user, send); why != nil {
		g.noteRejectedAdd(user, device, add, invitation.InvalidArgument, why)
		return wire.Reply{Error: invitation.InvalidArgument, Cause: why.Cause, Message: why.Text()}
	}
	var prepared *protocol.Addition
	var why invitation.Cause
	if !add.Cancel && !add.TakeBack {
		prepared, why = g.addition(ctx, user, device, send)
	}
	notice, err := g.backend.Add(ctx, user, device, add, prepared, why)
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
