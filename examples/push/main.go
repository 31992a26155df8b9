// Command push is a back end that wakes phones. It receives an event when no device of the callee rings for an
// invitation. It then sends a push, and removes the notification when that is no longer needed.
//
//	go run ./examples/push
//
// With --listen it runs only the back end, for a node of your own (docs/backends/events.md), and prints the pushes:
//
//	go run ./examples/push --listen 127.0.0.1:8000 --secret-file webhook-secret
//
// [backEnd] receives the signed events, and sends pushes through a [provider]. Here a mock replaces the providers of
// Apple and Google. [phone] is the app. When a push wakes it, it asks the signed link whether the invitation is still
// live, and only then connects and rings. Before the push the app may be closed or suspended. A suspended app's
// connection may still be open, but the app reads nothing from it.
package main

import (
	"context"
	"crypto/rand"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/signal"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/invitation"
)

func main() {
	listen := flag.String("listen", "", "run the back-end alone at this `address`, for events of a node of your own")
	secretFile := flag.String("secret-file", "webhook-secret",
		"with --listen: the `file` that the node has as --webhook-secret-file")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	var err error
	if *listen == "" {
		err = run(ctx, os.Stdout)
	} else {
		err = serve(ctx, os.Stdout, *listen, *secretFile)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "push:", err)
		os.Exit(1)
	}
}

// pushTakes is how long the mock provider takes to wake a phone.
const pushTakes = 500 * time.Millisecond

// run starts the back-end and a node that sends it events, and makes three calls to a phone that is asleep.
func run(ctx context.Context, out io.Writer) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	secret := make(events.Secret, 32)
	_, _ = rand.Read(secret) // never fails
	b := &backEnd{secrets: []events.Secret{secret}, provider: newMock(pushTakes)}
	server := &http.Server{Handler: b, ReadHeaderTimeout: 5 * time.Second}
	go func() { _ = server.Serve(listener) }() // until it is closed
	defer server.Close()
	front, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	node, err := startNode("http://"+listener.Addr().String(), "http://"+front.Addr().String(), secret, nil)
	if err != nil {
		return errors.Join(err, front.Close())
	}
	edge := &http.Server{Handler: node.Handler(), ReadHeaderTimeout: 5 * time.Second}
	go func() { _ = edge.Serve(front) }() // until it is closed
	defer edge.Close()
	err = show(ctx, out, &client.WebSocket{URLs: []string{"http://" + front.Addr().String()}}, b.provider.(*mock))
	return errors.Join(err, node.Shutdown(ctx))
}

// startNode starts a node that sends events to the back end's URL. Its signed links use the URL at which phones reach
// the node.
func startNode(backEnd, phones string, secret events.Secret, httpClient *http.Client) (*ringfleet.Node, error) {
	hook, err := events.NewWebhook(events.WebhookConfig{
		URL: backEnd, Secrets: []events.Secret{secret}, Client: httpClient,
	})
	if err != nil {
		return nil, err
	}
	key := make([]byte, 32)
	_, _ = rand.Read(key) // never fails
	return ringfleet.Start(ringfleet.Config{Authenticator: auth.Development{}, Events: events.Config{
		Sinks: []events.SinkConfig{{
			Name: "push", Sink: hook, Kinds: []invitation.EventKind{
				invitation.EventCalleeOffline, invitation.EventClose, invitation.EventCallerOffline,
			},
		}},
		Links: &events.Links{Base: phones, Key: key},
	}})
}

// show calls a phone three times. In the first call the app is closed, and in the second it was just suspended. Both
// times a push wakes the app, and it answers. In the third call the caller cancels before the push arrives.
func show(ctx context.Context, out io.Writer, node *client.WebSocket, pushes *mock) error {
	bob := &phone{user: "bob", http: http.DefaultClient, out: out}
	bob.carrier = &client.WebSocket{URLs: node.URLs, NetDial: bob.dial}
	pushes.register("bob", bob.woken)
	alice, err := client.Dial(ctx, node, client.Options{User: "alice"})
	if err != nil {
		return err
	}
	defer alice.Close()
	for _, asleep := range []func(){func() {}, bob.suspend} {
		asleep()
		call := alice.NewLocalInvitation("bob")
		if err := errors.Join(call.Send(ctx), call.Wait(ctx)); err != nil {
			return err
		}
		fmt.Fprintf(out, "alice's call ended as %v, bob says %q\n", call.State(), call.Response())
	}
	bob.sleep()
	pushes.gate.Lock() // the provider takes its time
	call := alice.NewLocalInvitation("bob")
	err = call.Send(ctx)
	for err == nil && !pushes.sentFor(call.ID()) {
		select {
		case <-ctx.Done():
			err = ctx.Err()
		case <-time.After(10 * time.Millisecond):
		}
	}
	err = errors.Join(err, call.Cancel(ctx))
	pushes.gate.Unlock()
	if err != nil {
		return err
	}
	if err := call.Wait(ctx); err != nil {
		return err
	}
	pushes.wait()
	fmt.Fprintf(out, "alice's call ended as %v, and bob's phone rang %d times in all\n", call.State(), bob.rings())
	bob.sleep()
	return nil
}
