// Command helpline answers calls to a team: whoever calls the user "help" is put through to an agent who is free.
//
//	go run ./examples/helpline
//
// The type helpline is a program that is logged in as "help", so a caller sees the call ring. It
// rings one agent after the other, with the caller's channel, and accepts the call when an agent has accepted. If no
// agent accepts in time, it accepts the call to record a message. Your own helpline can run as a separate program, and
// connect to any node with a client.WebSocket.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/invitation"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := run(ctx, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "helpline:", err)
		os.Exit(1)
	}
}

// run starts a node, a helpline with two agents, and makes two calls to it.
func run(ctx context.Context, out io.Writer) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	node, err := ringfleet.Start(ringfleet.Config{Authenticator: auth.Development{}})
	if err != nil {
		return err
	}
	h := &helpline{free: make(chan invitation.User, 2), ring: 2 * time.Second, patience: 5 * time.Second}
	h.report = func(format string, args ...any) { fmt.Fprintf(out, format+"\n", args...) }
	return errors.Join(show(ctx, node, h), node.Shutdown(ctx))
}

// show has alice and dave call. Of the agents, bob is at lunch and carol answers.
func show(ctx context.Context, node client.Carrier, h *helpline) error {
	if err := h.open(ctx, node, "help"); err != nil {
		return err
	}
	defer h.device.Close()
	for _, agent := range []invitation.User{"bob", "carol"} {
		phone, err := client.Dial(ctx, node, client.Options{
			User: agent, OnRemoteInvitation: func(r *client.RemoteInvitation) {
				if agent == "carol" {
					_ = r.Accept(ctx, "") // then the app joins r.ChannelID()
				}
			},
		})
		if err != nil {
			return err
		}
		defer phone.Close()
		h.free <- agent
	}
	for _, caller := range []invitation.User{"alice", "dave"} {
		phone, err := client.Dial(ctx, node, client.Options{User: caller})
		if err != nil {
			return err
		}
		defer phone.Close()
		call := phone.NewLocalInvitation("help")
		if err := errors.Join(call.SetChannelID("room of "+string(caller)), call.Send(ctx), call.Wait(ctx)); err != nil {
			return err
		}
		h.report("%s hears: %s", caller, call.Response())
	}
	return nil
}
