package zones

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// A scene is what a few users do around one change of the fleet.
type scene struct {
	*phases

	fleet    *fleet
	name     string
	clients  []*client.Client
	ofCallee chan *client.Call // the calls that ring at the callee
}

// phases has channels that are closed one after the other.
type phases struct {
	soon     chan struct{} // the change is a second away, and the receiver hangs
	changing chan struct{}
	changed  chan struct{} // the fleet has had time to notice the change
	restored chan struct{} // all nodes have been back for a while
}

var scenes = map[string]func(*scene, context.Context) error{
	"talks":              (*scene).talks,
	"rings":              func(s *scene, ctx context.Context) error { return s.rings(ctx, s.afterwards) },
	"accepts-meanwhile":  func(s *scene, ctx context.Context) error { return s.rings(ctx, s.meanwhile) },
	"api-rings":          func(s *scene, ctx context.Context) error { return s.apiRings(ctx, s.afterwards) },
	"api-meanwhile":      func(s *scene, ctx context.Context) error { return s.apiRings(ctx, s.meanwhile) },
	"transfer-returns":   (*scene).transferReturns,
	"has-just-ended":     (*scene).hasJustEnded,
	"is-not-disturbed":   (*scene).isNotDisturbed,
	"hangs-up-meanwhile": (*scene).hangsUpMeanwhile,
}

const longRing = 9 * time.Minute

func (s *scene) afterwards() { <-s.changed }

func (s *scene) meanwhile() {
	<-s.changing
	pass(rand.N(10 * time.Second))
}

func (s *scene) callee() invitation.User { return invitation.User(s.name + "-callee") }

func (s *scene) login(ctx context.Context, options client.Options) (*client.Client, error) {
	options.Groups = options.OnRemoteInvitation == nil
	carrier := &client.WebSocket{URLs: []string{"ws://ring.example"}, NetDial: s.fleet.NetDial}
	c, err := client.Dial(ctx, carrier, options)
	if err == nil {
		s.clients = append(s.clients, c)
	}
	return c, err
}

func receive[T any](ctx context.Context, from <-chan T) (v T, err error) {
	select {
	case v = <-from:
		return v, nil
	case <-ctx.Done():
		return v, errors.New("the call does not ring")
	}
}

// call makes a call, which its callee accepts after wait has returned.
func (s *scene) call(ctx context.Context, wait func()) (out, in *client.Call, err error) {
	rings := make(chan *client.Call, 8)
	s.ofCallee = rings
	if _, err = s.login(ctx, client.Options{User: s.callee(), OnCall: func(c *client.Call) { rings <- c }}); err != nil {
		return nil, nil, err
	}
	caller, err := s.login(ctx, client.Options{User: invitation.User(s.name)})
	if err == nil {
		out, err = caller.Call(ctx, s.callee(), client.CallOptions{Timers: invitation.Timers{Expire: longRing}})
	}
	if err == nil {
		in, err = receive(ctx, rings)
	}
	if err != nil {
		return nil, nil, err
	}
	wait()
	err = in.Accept(ctx, "")
	if answer, _ := out.Answered(ctx); err != nil || !answer.Accepted() {
		return nil, nil, errors.Join(fmt.Errorf("the caller's answer is %+v", answer), err)
	}
	return out, in, nil
}

// hangUp checks that a call carries a text, ends it, and checks its events.
func (s *scene) hangUp(ctx context.Context, out, in *client.Call) error {
	if err := in.Send("bye"); err != nil {
		return fmt.Errorf("the call was lost: %w", err)
	}
	if _, err := out.Receive(ctx); err != nil {
		return fmt.Errorf("the call was lost: %w", err)
	}
	out.HangUp("")
	if end, _ := in.Ended(ctx); end.Reason != invitation.CallHungUp {
		return fmt.Errorf("the callee's end is %+v", end)
	}
	<-s.restored
	if e := s.fleet.event(invitation.EventCallEnded, out.ID()); e.Reason != "HUNG_UP" {
		return fmt.Errorf("call_ended has the reason %q", e.Reason)
	}
	return s.wasAccepted(ctx, out.ID())
}

// wasAccepted checks the event and the stored outcome of an invitation.
func (s *scene) wasAccepted(ctx context.Context, id invitation.ID) error {
	if e := s.fleet.event(invitation.EventEnded, id); e.Outcome != "accepted" {
		return fmt.Errorf("ended has the outcome %q", e.Outcome)
	}
	request := connect.NewRequest(&apipb.GetInvitationRequest{InvitationId: id.String()})
	found, err := s.fleet.Pick().API().GetInvitation(ctx, request)
	if err == nil && found.Msg.GetInvitation().GetOutcome() != apipb.Outcome_OUTCOME_ACCEPTED {
		return fmt.Errorf("the API has %v", found.Msg)
	}
	return err
}

func (s *scene) lasts(ctx context.Context, accept, hangUp func()) error {
	out, in, err := s.call(ctx, accept)
	if err != nil {
		return err
	}
	hangUp()
	return s.hangUp(ctx, out, in)
}

func (s *scene) talks(ctx context.Context) error { return s.lasts(ctx, func() {}, s.afterwards) }

func (s *scene) hangsUpMeanwhile(ctx context.Context) error {
	return s.lasts(ctx, func() {}, s.meanwhile)
}

func (s *scene) rings(ctx context.Context, wait func()) error {
	return s.lasts(ctx, wait, s.afterwards)
}

func (s *scene) hasJustEnded(ctx context.Context) error {
	return s.lasts(ctx, func() { <-s.soon }, func() {})
}

func (s *scene) apiRings(ctx context.Context, wait func()) error {
	rings := make(chan *client.RemoteInvitation, 8)
	onRing := func(r *client.RemoteInvitation) { rings <- r }
	if _, err := s.login(ctx, client.Options{User: s.callee(), OnRemoteInvitation: onRing}); err != nil {
		return err
	}
	if _, err := s.fleet.Pick().API().SendInvitation(ctx, connect.NewRequest(&apipb.SendInvitationRequest{
		Caller: s.name, Callee: string(s.callee()), Key: "k",
		Timers: &clientpb.Timers{ExpireMs: uint32(longRing.Milliseconds())},
	})); err != nil {
		return err
	}
	r, err := receive(ctx, rings)
	if err != nil {
		return err
	}
	wait()
	err = r.Accept(ctx, "")
	<-s.restored
	if r.State() != invitation.RemoteAccepted || len(rings) > 0 {
		return errors.Join(fmt.Errorf("the callee has %v %v, and %d further rings", r.State(), r.Reason(), len(rings)), err)
	}
	return s.wasAccepted(ctx, r.ID())
}

func (s *scene) isNotDisturbed(ctx context.Context) error {
	busy := &apipb.SetUserBusyRequest{User: string(s.callee()), RemainingMs: 3_600_000}
	if _, err := s.fleet.Pick().API().SetUserBusy(ctx, connect.NewRequest(busy)); err != nil {
		return err
	}
	<-s.changed
	caller, err := s.login(ctx, client.Options{User: invitation.User(s.name)})
	if err != nil {
		return err
	}
	l := caller.NewLocalInvitation(s.callee())
	err = l.Send(ctx)
	if pass(5 * time.Second); l.Reason() != invitation.CalleeBusy {
		return errors.Join(fmt.Errorf("the call to a busy user is %v", l.State()), err)
	}
	return nil
}

// transferReturns has a transfer that is declined during the change.
func (s *scene) transferReturns(ctx context.Context) error {
	doctor, rings := s.callee()+"-doctor", make(chan *client.Call, 8)
	if _, err := s.login(ctx, client.Options{User: doctor, OnCall: func(c *client.Call) { rings <- c }}); err != nil {
		return err
	}
	patient, desk, err := s.call(ctx, func() {})
	if err != nil {
		return err
	}
	pass(time.Second)
	if err := desk.Transfer(ctx, doctor, client.CallOptions{}); err != nil {
		return err
	}
	ring, err := receive(ctx, rings)
	if err != nil {
		return err
	}
	s.meanwhile()
	ring.HangUp("")
	if desk, err = receive(ctx, s.ofCallee); err != nil {
		return fmt.Errorf("no return: %w", err)
	}
	if err := desk.Accept(ctx, ""); err != nil {
		return err
	}
	s.afterwards()
	if err := desk.Send("sorry"); err != nil {
		return err
	}
	if _, err := patient.Receive(ctx); err != nil {
		return err
	}
	<-s.restored
	if len(s.ofCallee) > 0 {
		return errors.New("the transfer has returned twice")
	}
	return s.wasAccepted(ctx, desk.ID())
}
