package main

import (
	"errors"
	"sync"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
)

func timersOf(c command) invitation.Timers {
	return invitation.Timers{Expire: milliseconds(c.ExpireMs), NoResponse: milliseconds(c.NoResponseMs)}
}

func (a *app) invite(c command) error {
	l := a.client.NewLocalInvitation(invitation.User(c.Callee))
	if err := errors.Join(l.SetContent(c.Content), l.SetChannelID(c.ChannelID), l.SetTimers(timersOf(c))); err != nil {
		return err
	}
	if c.Video {
		_ = l.SetVideo() // it fails only after Send
	}
	sent := begin(a.ctx, l.Send)
	if err := invalid(sent); err != nil {
		return err
	}
	a.nameLocal(l, c.Ref)
	go a.followLocal(l, sent)
	return nil
}

func (a *app) inviteGroup(c command) error {
	g := a.client.NewGroupInvitation(users(c.Callees)...)
	err := errors.Join(g.SetContent(c.Content), g.SetChannelID(c.ChannelID), g.SetTimers(timersOf(c)))
	if c.Video && err == nil {
		err = g.SetVideo()
	}
	if c.Open && err == nil {
		err = g.SetOpen()
	}
	if err != nil {
		return err
	}
	sent := begin(a.ctx, g.Send)
	if err := invalid(sent); err != nil {
		return err
	}
	a.giveRef(g, c.Ref, nil)
	var members sync.WaitGroup
	for _, l := range g.Invitations() {
		a.nameLocal(l, c.Ref+"/"+string(l.Callee()))
		members.Go(func() { a.followLocal(l, sent) })
	}
	go func() {
		members.Wait()
		decisive := g.Accepted()
		if decisive == nil {
			decisive = g.Invitations()[0]
		}
		a.conclude("outcome", c.Ref, localOutcome(decisive, sent.wait()))
	}()
	return nil
}

func (a *app) nameLocal(l *client.LocalInvitation, ref string) {
	a.giveRef(l, ref, func() (invitation.ID, string) {
		state := localStates[l.State()] // read before the id, which is known from "ringing" on
		return l.ID(), state
	})
}

func (a *app) followLocal(l *client.LocalInvitation, sent *task) {
	err := sent.wait()
	if rejected := err != nil && l.State() == invitation.LocalIdle; rejected || l.Wait(a.ctx) == nil {
		a.conclude("outcome", a.findRef(l), localOutcome(l, err))
	}
}

// nameRemote gives a ref to an invitation, and reports whether it had none.
func (a *app) nameRemote(r *client.RemoteInvitation) bool {
	_, isNew := a.giveRef(r, incomingRef(r.ID()), func() (invitation.ID, string) {
		return r.ID(), remoteStates[r.State()]
	})
	return isNew
}

func (a *app) followRemote(r *client.RemoteInvitation) {
	if r.Wait(a.ctx) == nil {
		a.conclude("outcome", incomingRef(r.ID()), remoteOutcome(r))
	}
}

func (a *app) joined(r *client.RemoteInvitation, own *client.LocalInvitation) {
	a.emit(event{Event: "joined", Ref: incomingRef(r.ID()), Own: a.findRef(own)})
	if a.nameRemote(r) {
		go a.followRemote(r)
	}
}
