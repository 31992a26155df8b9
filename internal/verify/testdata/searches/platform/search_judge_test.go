//go:build unix

package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
)

// moveTime is how long a device may be away in a calm moment, because a node has moved it to share the load. It covers
// the new socket and the SDK's longest backoff.
const moveTime = 15 * time.Second

// idOf returns the id that all members have for a call.
func idOf(c *client.Call) invitation.ID {
	if id := c.GroupID(); !id.IsZero() {
		return id
	}
	return c.ID()
}

// judge checks the platform's rules in a calm moment.
func (w *world) judge() {
	w.Note("the judge looks")
	w.judgeSessions()
	w.judgeEnds()
	w.judgeTalk()
	if w.t.Failed() {
		w.t.FailNow()
	}
}

func (w *world) judgeSessions() {
	deadline := time.Now().Add(moveTime)
	for _, b := range w.browsers {
		for !b.signedOut && !b.Connected() && time.Now().Before(deadline) {
			w.Wait(time.Second)
		}
		switch {
		case b.signedOut && b.Connected():
			w.t.Errorf("sessions: %s is connected after its sign-out", b.name)
		case b.signedOut && !b.told.Load():
			w.t.Errorf("sessions: %s was not told of its sign-out", b.name)
		case !b.signedOut && !b.Connected():
			w.t.Errorf("sessions: %s has not signed out, but is not connected (told: %t)", b.name, b.told.Load())
		}
	}
}

// judgeEnds checks that no call was lost while another of its members wanted to go on. A member's hang-up can be lost
// with a node, and the others then see the end as lost, too.
func (w *world) judgeEnds() {
	for _, l := range w.legs(client.CallEnded) {
		end, _ := l.Ended(w.Context())
		if end.Reason != invitation.CallLost && end.Reason != invitation.CallLoggedOut {
			continue
		}
		for _, b := range w.signedIn() {
			for _, c := range b.allCalls() {
				if c != l.Call && idOf(c) == idOf(l.Call) && w.wantsToTalk(c) && !w.hasSignedOut(idOf(c)) {
					w.t.Errorf("ends: the call %s of %s has ended with %+v", idOf(c), l.in.name, end)
					w.noteLegs(idOf(c))
				}
			}
		}
	}
}

// wantsToTalk reports whether a call goes on, or has ended without any user's step.
func (w *world) wantsToTalk(c *client.Call) bool {
	if c.State() != client.CallEnded {
		return c.State() == client.CallActive
	}
	end, _ := c.Ended(w.Context())
	return end.Reason == invitation.CallLost || end.Reason == invitation.CallLoggedOut
}

// hasSignedOut reports whether a browser that had a call has signed out.
func (w *world) hasSignedOut(id invitation.ID) bool {
	return slices.ContainsFunc(w.browsers, func(b *browser) bool {
		return b.signedOut && slices.ContainsFunc(b.allCalls(), func(c *client.Call) bool { return idOf(c) == id })
	})
}

// judgeTalk lets each user in a call send a text, and checks who receives it.
func (w *world) judgeTalk() {
	w.probes++
	probe := fmt.Sprint("probe ", w.probes)
	active := w.legs(client.CallActive)
	for _, l := range active {
		_ = l.Send(probe) // it fails if the call has just ended
	}
	w.Wait(moveTime)
	talking := map[invitation.ID]bool{}
	for _, l := range active {
		heard := heardIn(w.Context(), l.Call, probe)
		for _, from := range heard {
			talking[idOf(l.Call)] = true
			if hasBlocked(string(l.in.User()), string(from)) {
				w.t.Errorf("block list: %s talks to %s in %s", from, l.in.name, idOf(l.Call))
			}
		}
		for _, m := range l.Members() {
			silent := m.State == invitation.MemberConnected && !slices.Contains(heard, m.User)
			if silent && l.State() == client.CallActive {
				w.t.Errorf("talk: %s shows %s as connected in %s, but hears nothing", l.in.name, m.User, idOf(l.Call))
				w.noteLegs(idOf(l.Call))
			}
		}
	}
	w.judgePlaces(talking)
}

// noteLegs adds each browser's view of a call to the steps.
func (w *world) noteLegs(id invitation.ID) {
	for _, b := range w.browsers {
		for _, c := range b.allCalls() {
			if idOf(c) == id {
				w.Note("%s has %s in the state %v, with %v", b.name, c.ID(), c.State(), c.Members())
			}
		}
	}
}

// heardIn returns the users whose probe has arrived.
func heardIn(ctx context.Context, c *client.Call, probe string) (from []invitation.User) {
	ctx, cancel := context.WithTimeout(ctx, time.Millisecond)
	defer cancel()
	for m := range c.Messages(ctx) {
		if m.Text == probe {
			from = append(from, m.From)
		}
	}
	return from
}

// judgePlaces counts the calls with talk for the brand of the user who has begun them.
func (w *world) judgePlaces(talking map[invitation.ID]bool) {
	calls := map[string][]invitation.ID{}
	for _, b := range w.browsers {
		brand, places := brandOf(string(b.User()))
		for _, c := range b.allCalls() {
			if id := idOf(c); len(c.Invitations()) > 0 && talking[id] && !slices.Contains(calls[brand], id) {
				calls[brand] = append(calls[brand], id)
			}
		}
		if len(calls[brand]) > places {
			w.t.Fatalf("places: %s has the calls %v", brand, calls[brand])
		}
	}
}

// judgeIdleBrands ends all calls, and checks that each brand can use all its places, and no more.
func (w *world) judgeIdleBrands() {
	for range 2 { // a hang-up can make a transfer return
		w.Note("everybody hangs up")
		for _, b := range w.signedIn() {
			for _, c := range b.allCalls() {
				c.HangUp("")
			}
		}
		w.Wait(40 * time.Second)
	}
	for _, brand := range brands {
		calls, places, err := w.fillPlaces(brand)
		if calls < places && w.mayHaveLostACall() {
			w.Note("the judge waits until the nodes give up a lost call")
			w.Wait(lostCallTime)
			calls, places, err = w.fillPlaces(brand)
		}
		if calls != places {
			w.t.Fatalf("idle brand: %s can begin %d calls, not %d: %v", brand, calls, places, err)
		}
	}
}

// fillPlaces begins calls of a brand until one fails, or until it has one too many.
func (w *world) fillPlaces(brand string) (calls, places int, err error) {
	i := slices.IndexFunc(w.signedIn(), func(b *browser) bool { return strings.HasPrefix(b.name, brand+".ann") })
	b := w.signedIn()[i]
	_, places = brandOf(string(b.User()))
	for ; calls <= places; calls++ {
		ctx, cancel := context.WithTimeout(w.Context(), 10*time.Second)
		err = b.NewLocalInvitation(invitation.User(fmt.Sprint("customer-", calls))).Send(ctx)
		cancel()
		if err != nil {
			break
		}
	}
	return calls, places, err
}

// lostCallTime is how long a call keeps its place if the nodes have lost it, and no phone brings it back. See
// docs/backends/limits.md.
const lostCallTime = 38 * time.Minute

// mayHaveLostACall reports whether a browser has signed out during a call at about the time of a kill. If the killed
// node had the call's last member, no node and no app can end that call.
func (w *world) mayHaveLostACall() bool {
	return slices.ContainsFunc(w.Kills, func(kill time.Time) bool {
		return slices.ContainsFunc(w.leftInACall, func(left time.Time) bool { return left.Sub(kill).Abs() <= moveTime })
	})
}
