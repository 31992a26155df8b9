package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/command/partner"
	"github.com/ringfleet/ringfleet/internal/command/printable"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file follows each call of a phone from its ring to its end.

// flushTimeout is how long a hang-up waits for the delivery of the last texts.
const flushTimeout = 2 * time.Second

// phoneCall is a call with its number in the phone's output.
type phoneCall struct {
	*client.Call

	number    int
	followers sync.WaitGroup // the goroutines that print the call's steps
}

// onCall prints a call that rings, and accepts it with --answer.
func (h *handset) onCall(call *client.Call) {
	c := h.add(call, func(c *phoneCall) {
		h.note(c, "%s calls: %q (accept %d, refuse %[3]d)", c.Peer(), c.Content(), c.number)
	})
	if h.habits.answer {
		h.noteError(c, c.Accept(h.ctx, ""))
	}
}

// dial calls a user or a team.
func (h *handset) dial(content string, users ...invitation.User) (*phoneCall, error) {
	var call *client.Call
	var err error
	switch options := (client.CallOptions{Content: content}); len(users) {
	case 0:
		return nil, errors.New("call whom?")
	case 1:
		call, err = h.client.Call(h.ctx, users[0], options)
	default:
		call, err = h.client.CallTeam(h.ctx, users, options)
	}
	if err != nil {
		return nil, err
	}
	return h.add(call, func(c *phoneCall) {
		h.note(c, "calling")
		for _, l := range c.Invitations() {
			h.noteOffline(c, l)
		}
	}), nil
}

// noteOffline prints a line if the callee of an invitation turns out to be offline.
func (h *handset) noteOffline(c *phoneCall, l *client.LocalInvitation) {
	note := sync.OnceFunc(func() { h.note(c, "%s is offline; the call rings if a device connects in time", l.Callee()) })
	onOffline := func(offline bool) {
		if offline {
			note()
		}
	}
	l.OnCalleeOffline(onOffline)
	onOffline(l.CalleeOffline()) // the invitation is sent already, so the node may have said so
}

// add gives a call a number, passes it to announce, and follows it. A call that the phone has already keeps its
// number: the SDK returns such a call if the user dials twice, or dials the caller.
func (h *handset) add(call *client.Call, announce func(*phoneCall)) *phoneCall {
	h.mu.Lock()
	defer h.mu.Unlock()
	if i := slices.IndexFunc(h.calls, func(c *phoneCall) bool { return c.Call == call }); i >= 0 {
		return h.calls[i]
	}
	c := &phoneCall{Call: call, number: len(h.calls) + 1}
	h.calls = append(h.calls, c)
	announce(c)
	partner.WithoutMedia(call)
	// The followers stop when the client is closed, so that they can print the hang-up after a signal.
	ctx := context.WithoutCancel(h.ctx)
	c.followers.Go(func() { h.follow(ctx, c) })
	return c
}

// allCalls returns the calls of the phone, the oldest first.
func (h *handset) allCalls() []*phoneCall {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.calls)
}

// awaitFollowers waits until the steps of all calls are printed. The client must be closed.
func (h *handset) awaitFollowers() {
	for _, c := range h.allCalls() {
		c.followers.Wait()
	}
}

// follow prints the answer, the texts and the end of a call. Texts from before the answer are printed after it.
func (h *handset) follow(ctx context.Context, c *phoneCall) {
	answer, err := c.Answered(ctx)
	if err != nil {
		return
	}
	h.note(c, "%s", describeAnswer(c, answer))
	if answer.Accepted() {
		for _, text := range h.habits.say {
			h.noteError(c, c.Send(text))
		}
		if h.habits.hangUpAfter > 0 {
			defer time.AfterFunc(h.habits.hangUpAfter, func() { c.hangUp(ctx, "") }).Stop()
		}
	}
	for m := range partner.Texts(ctx, c.Call) {
		h.note(c, "%s says %q", m.From, m.Text)
	}
	if end, err := c.Ended(ctx); err == nil && answer.Accepted() {
		h.note(c, "%s", describeEnd(c, end))
	}
}

// hangUp hangs up after the texts that were sent have arrived.
func (c *phoneCall) hangUp(ctx context.Context, text string) {
	ctx, cancel := context.WithTimeout(ctx, flushTimeout)
	defer cancel()
	if c.State() == client.CallActive {
		_ = c.Flush(ctx) // the user wants to hang up even if the texts are lost
	}
	c.HangUp(text)
}

// failure returns an error for a call that has ended, unless it was accepted and then hung up.
func (c *phoneCall) failure(ctx context.Context) error {
	answer, err := c.Answered(ctx)
	if err != nil {
		return err
	}
	if !answer.Accepted() {
		return fmt.Errorf("the call was %s", describeAnswer(c, answer))
	}
	end, err := c.Ended(ctx)
	if err == nil && end.Reason != invitation.CallHungUp {
		return fmt.Errorf("the call has %s", describeEnd(c, end))
	}
	return err
}

func describeAnswer(c *phoneCall, a client.Answer) string {
	if a.Accepted() {
		return fmt.Sprintf("accepted; talking to %s", c.Peer()) + quoted(a.Response)
	}
	text := fmt.Sprint("not accepted: ", a.Outcome)
	if a.Reason != invitation.NoReason {
		text += fmt.Sprint(" ", a.Reason)
	}
	return text + quoted(a.Response)
}

func describeEnd(c *phoneCall, end client.CallEnd) string {
	if c.PeerState() == client.PeerUnsupported {
		return "ended, because the other side knows only invitations"
	}
	return fmt.Sprintf("ended after %v: %v by %v", end.Talk.Round(time.Second), end.Reason, end.By) + quoted(end.Text)
}

// quoted returns a user's text for the end of a line, or "" if the text is empty.
func quoted(text string) string {
	if text == "" {
		return ""
	}
	return fmt.Sprintf(", with %q", text)
}

// note prints a line about a call.
func (h *handset) note(c *phoneCall, format string, args ...any) {
	h.trace.printf("   call %d: %s", c.number, printable.Text(fmt.Sprintf(format, args...)))
}

func (h *handset) noteError(c *phoneCall, err error) {
	if err != nil {
		h.note(c, "%v", err)
	}
}
