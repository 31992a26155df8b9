package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/command/printable"
	"github.com/ringfleet/ringfleet/internal/wire/inspect"
	"github.com/ringfleet/ringfleet/invitation"
)

const phoneHelp = `  call USER [CONTENT]    call a user
  team USER... [-- CONTENT]
                         call several users: the first to answer has the call
  accept [N] [RESPONSE]  accept invitation N; default: the newest that rings
  refuse [N] [RESPONSE]  refuse it
  cancel [N]             cancel invitation N; default: your newest
  list                   the invitations of this phone, and their states
  online USER...         which of the users are online
  quit                   log out and leave
`

// handset is the state of `ringctl phone`.
type handset struct {
	ctx    context.Context
	client *client.Client
	trace  *trace

	mu           sync.Mutex
	calls        []any // outgoing or *client.RemoteInvitation; calls[i] has number i+1
	sessionEnded chan error
}

// outgoing is a call of this phone: a [client.LocalInvitation] or a [client.GroupInvitation].
type outgoing interface {
	State() invitation.LocalState
	Cancel(context.Context) error
}

// runPhone logs in and runs commands until quit or the end of the input.
func runPhone(ctx context.Context, o *options, in io.Reader, out io.Writer) error {
	carrier, err := o.newCarrier()
	if err != nil {
		return err
	}
	t := newTrace(out)
	h := &handset{ctx: ctx, trace: t, sessionEnded: make(chan error, 1)}
	user := invitation.User(o.user)
	h.client = client.New(carrier, inspect.Observed(t.observer(user), client.Options{
		User: user, Device: invitation.Device(o.device),
	}))
	defer h.client.Close()
	h.client.OnRemoteInvitation(h.onInvitation)
	h.client.OnEvent(func(e client.Event) {
		if e.Kind == client.SessionEnded {
			h.sessionEnded <- e.Err
		}
	})
	if err := login(ctx, h.client, t); err != nil {
		return err
	}
	t.printf("logged in as %s on device %s; type help", user, h.client.Device())
	lines := make(chan string)
	go func() {
		defer close(lines)
		for s := bufio.NewScanner(in); s.Scan(); {
			select {
			case lines <- s.Text():
			case <-ctx.Done():
				return
			}
		}
	}()
	return h.serve(lines)
}

// loginReportInterval is the time between two messages while the node asks to try the login again later.
const loginReportInterval = 5 * time.Second

// login logs in. As long as the node answers "try again later", login prints the reason and retries. If no
// node answers, it gives up after loginReportInterval.
func login(ctx context.Context, c *client.Client, t *trace) error {
	for {
		attempt, cancel := context.WithTimeout(ctx, loginReportInterval)
		err := c.Login(attempt)
		late := attempt.Err() != nil && ctx.Err() == nil
		cancel()
		end, told := errors.AsType[invitation.End](err)
		if !late || !told || !end.Reconnect() {
			return err
		}
		t.printf("   still trying to log in: %s", printable.Text(err.Error()))
	}
}

func (h *handset) serve(lines <-chan string) error {
	for {
		select {
		case <-h.ctx.Done():
			return h.ctx.Err()
		case err := <-h.sessionEnded:
			return err
		case line, ok := <-lines:
			word, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
			if !ok || word == "quit" {
				return h.client.Logout(h.ctx)
			}
			if err := h.runCommand(word, strings.TrimSpace(rest)); err != nil {
				h.trace.printf("   %s", printable.Text(err.Error()))
			}
		}
	}
}

// onInvitation adds and prints an incoming invitation.
func (h *handset) onInvitation(r *client.RemoteInvitation) {
	n := h.add(r)
	h.trace.printf("   invitation %d: %s calls: %q (accept %d, refuse %d)", n, r.Caller(), r.Content(), n, n)
}

func (h *handset) add(call any) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.calls = append(h.calls, call)
	return len(h.calls)
}

func (h *handset) runCommand(word, rest string) error {
	switch word {
	case "":
		return nil
	case "help":
		h.trace.printf("%s", strings.TrimRight(phoneHelp, "\n"))
		return nil
	case "list":
		h.list()
		return nil
	case "online":
		return h.online(strings.Fields(rest))
	case "call":
		return h.call(rest)
	case "team":
		return h.team(rest)
	case "accept", "refuse":
		r, response, err := pick(h, rest, func(r *client.RemoteInvitation) bool { return !r.State().Terminal() })
		switch {
		case err != nil:
			return err
		case word == "accept":
			return r.Accept(h.ctx, response)
		}
		return r.Refuse(h.ctx, response)
	case "cancel":
		l, _, err := pick(h, rest, func(l outgoing) bool { return !l.State().Terminal() })
		if err != nil {
			return err
		}
		return l.Cancel(h.ctx)
	}
	return fmt.Errorf("unknown command %q; type help", word)
}

// call sends an invitation. rest, the remainder of the command line, has the callee and the content.
func (h *handset) call(rest string) error {
	user, content, _ := strings.Cut(rest, " ")
	if user == "" {
		return errors.New("call whom?")
	}
	l := h.client.NewLocalInvitation(invitation.User(user))
	if err := l.SetContent(content); err != nil {
		return err
	}
	n := h.add(l)
	l.OnCalleeOffline(func(offline bool) {
		if offline {
			h.trace.printf("   invitation %d: %s is offline; the call rings if a device connects in time", n, user)
		} else {
			h.trace.printf("   invitation %d: a device of %s has connected", n, user)
		}
	})
	h.trace.printf("   invitation %d", n)
	return l.Send(h.ctx)
}

// team calls several users. rest, the remainder of the command line, has the callees and the content.
func (h *handset) team(rest string) error {
	names, content, _ := strings.Cut(rest+" ", " -- ")
	var users []invitation.User
	for _, name := range strings.Fields(names) {
		users = append(users, invitation.User(name))
	}
	if len(users) == 0 {
		return errors.New("call whom?")
	}
	g := h.client.NewGroupInvitation(users...)
	if err := g.SetContent(strings.TrimSpace(content)); err != nil {
		return err
	}
	n := h.add(g)
	h.trace.printf("   invitation %d", n)
	go func() {
		if g.Wait(h.ctx) != nil {
			return
		}
		if l := g.Accepted(); l != nil {
			h.trace.printf("   invitation %d: %s has the call", n, l.Callee())
		} else {
			h.trace.printf("   invitation %d: nobody has answered", n)
		}
	}()
	return g.Send(h.ctx)
}

// pick returns the invitation whose number is the first word of rest, and the remaining text. Without a number it picks
// the newest live invitation.
func pick[T any](h *handset, rest string, live func(T) bool) (T, string, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	first, after, _ := strings.Cut(rest, " ")
	if n, err := strconv.Atoi(first); err == nil {
		if n >= 1 && n <= len(h.calls) {
			if call, ok := h.calls[n-1].(T); ok {
				return call, strings.TrimSpace(after), nil
			}
		}
		var none T
		return none, "", fmt.Errorf("there is no such invitation %d here; type list", n)
	}
	for _, c := range slices.Backward(h.calls) {
		if call, ok := c.(T); ok && live(call) {
			return call, rest, nil
		}
	}
	var none T
	return none, "", errors.New("there is none; type list")
}

// online prints which users are online.
func (h *handset) online(names []string) error {
	if len(names) == 0 {
		return errors.New("online needs the users to ask about")
	}
	users := make([]invitation.User, len(names))
	for i, name := range names {
		users[i] = invitation.User(name)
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
	h.mu.Lock()
	calls := slices.Clone(h.calls)
	h.mu.Unlock()
	for i, c := range calls {
		switch c := c.(type) {
		case *client.LocalInvitation:
			h.trace.printf("   %d  to %s: %v %v", i+1, c.Callee(), c.State(), c.Reason())
		case *client.GroupInvitation:
			h.trace.printf("   %d  to a team: %v", i+1, c.State())
			for _, l := range c.Invitations() {
				h.trace.printf("      %s: %v %v", l.Callee(), l.State(), l.Reason())
			}
		case *client.RemoteInvitation:
			h.trace.printf("   %d  from %s: %v %v", i+1, c.Caller(), c.State(), c.Reason())
		}
	}
}
