package main

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/command/partner"
	"github.com/ringfleet/ringfleet/invitation"
)

const phoneHelp = `  call USER [CONTENT]    call a user
  team USER... [-- CONTENT]
                         call several users: the first to answer has the call
  accept [N] [RESPONSE]  accept call N; default: the newest that rings here
  refuse [N] [RESPONSE]  refuse it
  cancel [N]             cancel call N; default: your newest that is not answered
  say TEXT               send a text in the call that you are in, or have dialed
  hang-up [N] [TEXT]     hang up call N; default: the call that you are in, or have dialed
  list                   the calls of this phone, and their states
  online USER...         which of the users are online
  quit                   hang up, log out and leave`

// runCommand runs one line of the input. rest is the line without its first word.
func (h *handset) runCommand(word, rest string) error {
	switch word {
	case "":
		return nil
	case "help":
		h.trace.printf("%s", phoneHelp)
		return nil
	case "list":
		h.list()
		return nil
	case "online":
		return h.online(usersIn(rest))
	case "call":
		user, content, _ := strings.Cut(rest, " ")
		_, err := h.dial(content, usersIn(user)...)
		return err
	case "team":
		names, content, _ := strings.Cut(rest+" ", " -- ")
		_, err := h.dial(strings.TrimSpace(content), usersIn(names)...)
		return err
	case "accept":
		return h.withCall(rest, ringing, func(c *phoneCall, response string) error { return c.Accept(h.ctx, response) })
	case "refuse":
		return h.withCall(rest, ringing, h.hangUp)
	case "cancel":
		return h.withCall(rest, dialing, h.hangUp)
	case "hang-up":
		return h.withCall(rest, inProgress, h.hangUp)
	case "say":
		return h.say(rest)
	}
	return fmt.Errorf("unknown command %q; type help", word)
}

func usersIn(text string) (users []invitation.User) {
	for name := range strings.FieldsSeq(text) {
		users = append(users, invitation.User(name))
	}
	return users
}

// A stage is the set of calls to which a command applies.
type stage struct {
	description string // completes "no call"
	has         func(*client.Call) bool
}

var (
	ringing = stage{"rings here", partner.Rings}
	dialing = stage{"waits for an answer", func(c *client.Call) bool {
		return c.Side() == invitation.Caller && c.State() <= client.CallRinging
	}}
	inProgress = stage{"is in progress", func(c *client.Call) bool {
		return c.State() <= client.CallActive && !partner.Rings(c)
	}}
)

// newest returns the newest call of a stage.
func (h *handset) newest(s stage) (*phoneCall, error) {
	for _, c := range slices.Backward(h.allCalls()) {
		if s.has(c.Call) {
			return c, nil
		}
	}
	return nil, fmt.Errorf("no call %s; type list", s.description)
}

// withCall passes to do the call whose number is the first word of rest, and the remaining text. Without a number it
// passes the newest call of the stage.
func (h *handset) withCall(rest string, s stage, do func(c *phoneCall, text string) error) error {
	first, after, _ := strings.Cut(rest, " ")
	n, err := strconv.Atoi(first)
	if err != nil {
		c, err := h.newest(s)
		if err != nil {
			return err
		}
		return do(c, rest)
	}
	calls := h.allCalls()
	if n < 1 || n > len(calls) || !s.has(calls[n-1].Call) {
		return fmt.Errorf("no call %d %s; type list", n, s.description)
	}
	return do(calls[n-1], strings.TrimSpace(after))
}

func (h *handset) hangUp(c *phoneCall, text string) error {
	c.hangUp(h.ctx, text)
	return nil
}

func (h *handset) say(text string) error {
	if text == "" {
		return errors.New("say what?")
	}
	c, err := h.newest(inProgress)
	if err != nil {
		return err
	}
	return c.Send(text)
}

// online prints which users are online.
func (h *handset) online(users []invitation.User) error {
	if len(users) == 0 {
		return errors.New("online needs the users to ask about")
	}
	found, err := h.client.Presence(h.ctx, users...)
	if err != nil {
		return err
	}
	for _, user := range users {
		if presence, ok := found[user]; ok {
			h.trace.printf("   %s is %s", user, presence)
		} else {
			h.trace.printf("   %s may not be invited by %s", user, h.client.User())
		}
	}
	return nil
}

func (h *handset) list() {
	for _, c := range h.allCalls() {
		direction, team := "from", c.Invitations()
		if c.Side() == invitation.Caller {
			direction = "to"
		}
		if len(team) <= 1 {
			h.trace.printf("   %d  %s %s: %v", c.number, direction, c.Peer(), c.State())
			continue
		}
		h.trace.printf("   %d  to a team: %v", c.number, c.State())
		for _, l := range team {
			h.trace.printf("      %s: %v %v", l.Callee(), l.State(), l.Reason())
		}
	}
}
