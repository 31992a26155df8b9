// Command rides is a ride-hailing service whose calls belong to trips. docs/backends/orders.md walks through it.
//
//	go run ./examples/rides
//
// calls.go is all that ringfleet adds to the service. database.go stands for your own code, and this file plays the
// apps of one trip.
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

// service is one process of the back end.
type service struct {
	db   *database
	node *ringfleet.Node
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if err := run(ctx, os.Stdout); err != nil {
		fmt.Fprintln(os.Stderr, "rides:", err)
		os.Exit(1)
	}
}

// developmentConfig lets anybody log in as any user, because this example has no accounts.
func (s *service) developmentConfig() ringfleet.Config {
	config := s.nodeConfig()
	config.Authenticator = auth.Development{}
	return config
}

func run(ctx context.Context, out io.Writer) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	s := &service{db: newDatabase()}
	var err error
	if s.node, err = ringfleet.Start(s.developmentConfig()); err != nil {
		return err
	}
	id := s.db.begin("rider-1", "driver-1")
	if err := errors.Join(s.play(ctx, id, out), s.node.Shutdown(ctx)); err != nil { // Shutdown delivers the last events
		return err
	}
	fmt.Fprintf(out, "the bill of %s: %v\n", id, s.db.talkTime(id).Round(time.Second))
	return nil
}

// play lets the rider call the driver, cancels the trip during that call, and lets the rider call again.
func (s *service) play(ctx context.Context, id string, out io.Writer) error {
	phones := map[invitation.User]*client.Client{}
	for _, user := range []invitation.User{"rider-1", "driver-1", "agent-1"} {
		phone, err := client.Dial(ctx, s.node, client.Options{User: user, OnCall: func(call *client.Call) {
			_ = call.Accept(ctx, "") // the caller sees the result
		}})
		if err != nil {
			return err
		}
		defer phone.Close()
		phones[user] = phone
	}
	dial := func(address invitation.User) (*client.Call, error) {
		call, err := phones["rider-1"].Call(ctx, address, client.CallOptions{})
		if err != nil {
			return nil, err
		}
		if _, err := call.Answered(ctx); err != nil {
			return nil, err
		}
		fmt.Fprintf(out, "the rider dials %s, and talks to %q\n", address, call.PeerProfile().Name)
		return call, nil
	}

	call, err := dial("my-driver")
	if err != nil {
		return err
	}
	time.Sleep(2 * time.Second) // the two talk
	if err := s.cancelTrip(ctx, id); err != nil {
		return err
	}
	end, err := call.Ended(ctx)
	if err != nil {
		return err
	}
	fmt.Fprintln(out, "the call ends:", end.Text)
	if _, err := dial("my-driver"); errors.Is(err, invitation.Forbidden) {
		fmt.Fprintln(out, "the rider may not dial my-driver again")
	}
	_, err = dial("support")
	return err
}
