package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
)

// ringfleetPair makes handshakes with the public client.
type ringfleetPair struct {
	caller, callee *client.Client
	ended          chan client.Event // of the callee
}

var content = strings.Repeat(".", 64)

// ringfleet returns a server for a build of the node, whose users speak the binary encoding or JSON.
func ringfleet(name string, node program, json bool) server {
	return server{
		name: name, program: node, plays: always, args: ringfleetArgs, ready: ringfleetReady,
		connect: func(ctx context.Context, caller, callee user) (pair, error) {
			if caller.whole {
				return connectWhole(ctx, caller, callee, json)
			}
			return connectRingfleet(ctx, caller, callee, json)
		},
	}
}

// ringfleetArgs returns a node's flags. They keep the default settings, except for the limits per user. For a whole call
// the node makes credentials for a TURN server, which nobody contacts.
func ringfleetArgs(dir string, self int, all []place, k kind) ([]string, error) {
	at, secret := all[self], filepath.Join(dir, "turn-secret")
	if self == 0 { // writing it again would empty the file while the first node reads it
		if err := os.WriteFile(secret, []byte("the secret of a TURN server that does not exist"), 0o600); err != nil {
			return nil, err
		}
	}
	args := []string{
		"--client-address", at.client, "--admin-address", at.admin, "--api-address", "off", "--log-level", "error",
		"--send-rate", "100000", "--send-burst", "100000", "--pair-rate", "0",
	}
	if k.whole {
		args = append(args, "--ice-servers", "stun:turn.example.com,turn:turn.example.com", "--turn-secret-file", secret)
	}
	if k.tls != nil {
		args = append(args, "--client-tls-cert-file", certFile, "--client-tls-key-file", keyFile)
	}
	if len(all) == 1 {
		return append(args, "--gossip-address", "off"), nil
	}
	return append(args,
		"--name", fmt.Sprint("node-", self), "--gossip-address", at.gossip, "--peer-address", at.peer,
		"--join", all[0].gossip), nil
}

func ringfleetReady(ctx context.Context, at place, nodes int) bool {
	var status struct{ Cluster struct{ Members []struct{} } }
	return get(ctx, "http://"+at.admin+"/readyz", nil) &&
		(nodes == 1 || get(ctx, "http://"+at.admin+"/status", &status) && len(status.Cluster.Members) == nodes)
}

func dialRingfleet(ctx context.Context, u user, json bool, onEvent func(client.Event)) (*client.Client, error) {
	return client.Dial(ctx, &client.WebSocket{URLs: []string{u.url(u.at.client)}, JSON: json, TLS: u.tls},
		client.Options{User: invitation.User(u.name), OnEvent: onEvent, Joinable: u.whole})
}

func connectRingfleet(ctx context.Context, caller, callee user, json bool) (pair, error) {
	p := &ringfleetPair{ended: make(chan client.Event, 1)}
	var err error
	if p.callee, err = dialRingfleet(ctx, callee, json, p.atCallee); err != nil {
		return nil, err
	}
	if p.caller, err = dialRingfleet(ctx, caller, json, nil); err != nil {
		return nil, errors.Join(err, p.callee.Close())
	}
	return p, nil
}

func (p *ringfleetPair) atCallee(e client.Event) {
	switch {
	case e.Kind == client.RemoteInvitationReceived:
		_ = e.Remote.Accept(context.Background(), "") // after an error the invitation has another outcome
	case e.Remote != nil && e.Kind.Terminal():
		p.ended <- e
	}
}

func (p *ringfleetPair) call(ctx context.Context) error {
	call := p.caller.NewLocalInvitation(p.callee.User())
	if err := call.SetContent(content); err != nil {
		return err
	}
	if err := call.Send(ctx); err != nil {
		return err
	}
	if err := call.Wait(ctx); err != nil {
		return err
	}
	select {
	case e := <-p.ended:
		if call.State() != invitation.LocalAcceptedByRemote || e.Kind != client.RemoteInvitationAccepted {
			return fmt.Errorf("it ended as %v for the caller, as %v for the callee", call.State(), e.Kind)
		}
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (p *ringfleetPair) close() {
	_ = p.caller.Close()
	_ = p.callee.Close()
}
