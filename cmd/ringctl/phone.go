package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/command/partner"
	"github.com/ringfleet/ringfleet/internal/command/printable"
	"github.com/ringfleet/ringfleet/internal/wire/inspect"
	"github.com/ringfleet/ringfleet/invitation"
)

// handset is the state of `ringctl phone`.
type handset struct {
	ctx    context.Context
	client *client.Client
	trace  *trace
	habits habits

	mu    sync.Mutex
	calls []*phoneCall // calls[i] has number i+1
}

// runPhone logs in, and runs commands until the phone is done. It hangs up before it returns.
func runPhone(ctx context.Context, o *options, in io.Reader, out io.Writer) error {
	carrier, err := o.newCarrier()
	if err != nil {
		return err
	}
	return runPhoneOn(ctx, carrier, o, in, out)
}

func runPhoneOn(ctx context.Context, carrier client.Carrier, o *options, in io.Reader, out io.Writer) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	h := &handset{ctx: ctx, trace: newTrace(out), habits: o.habits}
	user := invitation.User(o.user)
	sessionEnded := make(chan error, 1)
	h.client = client.New(carrier, inspect.Observed(h.trace.observer(user), client.Options{
		User: user, Device: invitation.Device(o.device), Groups: true,
		OnEvent: func(e client.Event) {
			if e.Kind == client.SessionEnded {
				sessionEnded <- e.Err
			}
		},
	}))
	defer h.awaitFollowers()
	defer h.client.Close()
	if err := login(ctx, h.client, h.trace); err != nil {
		return err
	}
	h.trace.printf("logged in as %s on device %s; type help", user, h.client.Device())
	h.client.OnCall(h.onCall)
	err := h.serve(readLines(ctx, in), sessionEnded)
	if leaveErr := partner.Leave(ctx, h.client); err == nil {
		return leaveErr
	}
	return err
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

// readLines returns the lines of the input. The channel is closed at the end of the input.
func readLines(ctx context.Context, in io.Reader) <-chan string {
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
	return lines
}

// serve dials the user of --call, and runs commands. It returns after quit, and after the end of the dialed call. The
// end of the input is like quit, unless the phone works by itself.
func (h *handset) serve(lines <-chan string, sessionEnded <-chan error) error {
	var dialed *phoneCall
	var dialedEnded <-chan struct{}
	if h.habits.call != "" {
		var err error
		if dialed, err = h.dial("", h.habits.call); err != nil {
			return err
		}
		dialedEnded = dialed.Done()
	}
	for {
		select {
		case <-h.ctx.Done():
			return cmp.Or(checkAccepted(h.ctx, dialed), h.ctx.Err())
		case err := <-sessionEnded:
			return err
		case <-dialedEnded:
			return dialed.failure(h.ctx)
		case line, ok := <-lines:
			word, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
			if !ok && h.habits.worksAlone() {
				lines = nil
				continue
			}
			if !ok || word == "quit" {
				return checkAccepted(h.ctx, dialed)
			}
			if err := h.runCommand(word, strings.TrimSpace(rest)); err != nil {
				h.trace.printf("   %s", printable.Text(err.Error()))
			}
		}
	}
}

// checkAccepted returns an error if the phone stops before the call of --call is accepted. dialed is nil without that
// flag. It does not wait for the answer.
func checkAccepted(ctx context.Context, dialed *phoneCall) error {
	if dialed == nil {
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	cancel()
	if answer, err := dialed.Answered(ctx); err != nil || !answer.Accepted() {
		return errors.New("the call was not accepted before the phone stopped")
	}
	return nil
}
