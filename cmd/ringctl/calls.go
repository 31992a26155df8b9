package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/internal/command/printable"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// getCalls shows the calls in progress of a user.
func (c *apiClient) getCalls(ctx context.Context, user string) error {
	r, err := c.calls.ListUserCalls(ctx, connect.NewRequest(&apipb.ListUserCallsRequest{User: user}))
	return show(c, r, err, func(m *apipb.ListUserCallsResponse) { c.callTable("CALL", user, m.GetCalls()) })
}

// hangUp ends the calls of a user, or one of them.
func (c *apiClient) hangUp(ctx context.Context, words []string) error {
	request := &apipb.HangUpRequest{User: words[0], Text: c.options.response}
	if len(words) == 2 {
		request.InvitationId = words[1]
	}
	r, err := c.calls.HangUp(ctx, connect.NewRequest(request))
	return show(c, r, err, func(m *apipb.HangUpResponse) { c.callTable("HUNG UP", words[0], m.GetCalls()) })
}

// endCalls ends the calls of a user that have an id or a tag, at any stage.
func (c *apiClient) endCalls(ctx context.Context, words []string) error {
	request := &apipb.EndCallsRequest{User: words[0], Tag: c.options.tag, Text: c.options.response}
	if len(words) == 2 {
		request.InvitationId = words[1]
	}
	r, err := c.calls.EndCalls(ctx, connect.NewRequest(request))
	return show(c, r, err, func(m *apipb.EndCallsResponse) {
		for _, id := range m.GetCanceledInvitationIds() {
			fmt.Fprintf(c.out, "canceled the invitation %s\n", printable.Text(id))
		}
		if len(m.GetCalls()) > 0 || len(m.GetCanceledInvitationIds()) == 0 {
			c.callTable("HUNG UP", words[0], m.GetCalls())
		}
	})
}

// limit sets the time limit of a call.
func (c *apiClient) limit(ctx context.Context, user, id, text string) error {
	d, err := time.ParseDuration(text)
	if err != nil || d != 0 && d < time.Millisecond || d > invitation.MaxTimeLimit {
		return fmt.Errorf("limit %q: want a time of at most 720h, such as 30m, or 0 to remove the limit", text)
	}
	r, err := c.limits.SetCallLimit(ctx, connect.NewRequest(&apipb.SetCallLimitRequest{
		User: user, InvitationId: id, MaxTalkMs: new(uint32(d.Milliseconds())),
	}))
	return show(c, r, err, func(m *apipb.SetCallLimitResponse) { c.callTable("CALL", user, []*apipb.Call{m.GetCall()}) })
}

func (c *apiClient) callTable(title, user string, calls []*apipb.Call) {
	if len(calls) == 0 {
		fmt.Fprintf(c.out, "found no call of %s\n", printable.Text(user))
		return
	}
	away := func(connected bool) string {
		if connected {
			return ""
		}
		return " (not connected)"
	}
	lines := []string{title + "\tDEVICE\tPEER\tTALK"}
	for _, call := range calls {
		peer := "to "
		if call.GetSide() == clientpb.Side_SIDE_CALLEE {
			peer = "from "
		}
		peer += call.GetPeer() + on(call.GetPeerDevice()) + away(call.GetPeerConnected() || call.GetPeerUnsupported())
		talk := (time.Duration(call.GetTalkMs()) * time.Millisecond).Round(time.Second).String()
		if ms := call.GetMaxTalkMs(); ms != 0 {
			talk += " of " + (time.Duration(ms) * time.Millisecond).String()
		}
		lines = append(lines, strings.Join([]string{
			call.GetInvitationId(), printable.Text(call.GetDevice()) + away(call.GetConnected()), printable.Text(peer),
			talk,
		}, "\t"))
	}
	c.table(lines...)
}
