package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/command/guide"
	"github.com/ringfleet/ringfleet/internal/wire/inspect"
	"github.com/ringfleet/ringfleet/invitation"
)

// The content of an invitation decides what the demo's callee does.
const (
	contentAccept = "lunch?"
	contentRefuse = "now?"
	contentWait   = "are you there?"
)

// runDemo makes four calls from alice to bob, and one to bob and carol. A random suffix keeps the user ids unique.
func runDemo(ctx context.Context, o *options, out io.Writer) error {
	carrier, err := o.newCarrier()
	if err != nil {
		return err
	}
	suffix := strings.ToLower(rand.Text()[:4])
	t := newTrace(out)
	connect := func(name string) (*client.Client, error) {
		user := invitation.User(name + "-" + suffix)
		c := client.New(carrier, inspect.Observed(t.observer(invitation.User(name)), client.Options{
			User: user, Device: invitation.Device(name + "s-phone"),
		}))
		return c, login(ctx, c, t) // a client that has not logged in needs no Close
	}
	alice, err := connect("alice")
	if _, told := errors.AsType[invitation.End](err); told {
		return fmt.Errorf("log in to %s: %w", strings.Join(o.targets, ", "), err)
	}
	if err != nil {
		return fmt.Errorf("log in to %s: %w (is a node running? %s starts one)", strings.Join(o.targets, ", "), err,
			guide.Command("ringfleet"))
	}
	defer alice.Close()
	bob, err := connect("bob")
	if err != nil {
		return err
	}
	defer bob.Close()
	rings := make(chan *client.RemoteInvitation, 4) // one per call
	bob.OnRemoteInvitation(func(r *client.RemoteInvitation) {
		rings <- r
		switch r.Content() {
		case contentAccept:
			_ = r.Accept(ctx, "with pleasure") // an error is printed by the trace
		case contentRefuse:
			_ = r.Refuse(ctx, "in a meeting")
		}
	})
	for _, call := range []struct {
		title, content string
		timers         invitation.Timers
		then           func(*client.LocalInvitation) error
	}{
		{title: "accepted", content: contentAccept},
		{title: "refused", content: contentRefuse},
		{title: "canceled by the caller after one second", content: contentWait, then: func(l *client.LocalInvitation) error {
			select {
			case <-time.After(time.Second):
				return l.Cancel(ctx)
			case <-ctx.Done():
				return ctx.Err()
			}
		}},
		{
			title: "nobody answers: expires after two seconds (60 s by default)", content: contentWait,
			timers: invitation.Timers{Expire: 2 * time.Second},
		},
	} {
		if err := demoCall(ctx, t, alice, bob.User(), call.title, call.content, call.timers, call.then); err != nil {
			return err
		}
		r, err := next(ctx, rings)
		if err != nil {
			return err
		}
		if err := r.Wait(ctx); err != nil { // the next call begins when this one has ended on bob's side, too
			return err
		}
		_ = r.State() // waits until the client has printed its last step
	}
	return errors.Join(demoTeam(ctx, t, alice, bob, connect), bob.Logout(ctx))
}

// next returns the next invitation on a channel.
func next(ctx context.Context, rings <-chan *client.RemoteInvitation) (*client.RemoteInvitation, error) {
	select {
	case r := <-rings:
		return r, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// demoTeam calls bob and carol at once. Carol accepts when both phones ring.
func demoTeam(
	ctx context.Context, t *trace, alice, bob *client.Client, connect func(name string) (*client.Client, error),
) error {
	t.printf("\n== a team: bob and carol ring, and carol answers first")
	carol, err := connect("carol")
	if err != nil {
		return err
	}
	defer carol.Close()
	rings := map[*client.Client]chan *client.RemoteInvitation{
		bob: make(chan *client.RemoteInvitation, 1), carol: make(chan *client.RemoteInvitation, 1),
	}
	for c, shown := range rings {
		c.OnRemoteInvitation(func(r *client.RemoteInvitation) { shown <- r })
	}
	t.restart()
	team := alice.NewGroupInvitation(bob.User(), carol.User())
	if err := team.Send(ctx); err != nil {
		return err
	}
	bobs, err := next(ctx, rings[bob])
	if err != nil {
		return err
	}
	carols, err := next(ctx, rings[carol])
	if err != nil {
		return err
	}
	return errors.Join(carols.Accept(ctx, "on my way"), team.Wait(ctx), bobs.Wait(ctx), carols.Wait(ctx),
		carol.Logout(ctx))
}

func demoCall(ctx context.Context, t *trace, alice *client.Client, bob invitation.User, title, content string,
	timers invitation.Timers, then func(*client.LocalInvitation) error,
) error {
	t.restart()
	t.printf("\n== %s", title)
	call := alice.NewLocalInvitation(bob)
	if err := call.SetContent(content); err != nil {
		return err
	}
	if err := call.SetTimers(timers); err != nil {
		return err
	}
	if err := call.Send(ctx); err != nil {
		return err
	}
	if then != nil {
		if err := then(call); err != nil {
			return err
		}
	}
	if err := call.Wait(ctx); err != nil {
		return err
	}
	if r := call.Response(); r != "" {
		t.printf("   bob's response: %q", r)
	}
	return nil
}
