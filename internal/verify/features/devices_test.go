package features_test

import (
	"errors"
	"maps"
	"strings"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
)

var (
	usersOnline  = scale{unit: "users", small: 10, large: 5_000}
	callsHeld    = scale{unit: "calls", small: 10, large: 1_000}
	placesTaken  = scale{unit: "places", small: 10, large: 1_000}
	groupMembers = scale{"members", 4, invitation.MaxMembers, true}
)

// deviceFeatures are what an app does with an SDK.
var deviceFeatures = []feature{
	{"login", usersOnline, func(w *world, size int) func() {
		w.newPhones(size)
		return func() { w.time(func() { w.phone() }) }
	}},
	{"presence", scale{"users", 4, invitation.MaxPresenceUsers, true}, func(w *world, size int) func() {
		users := usersOf(w.newPhones(size))
		for _, user := range users {
			w.awaitDevices(string(user), 1)
		}
		return func() {
			p := w.phone()
			w.time(func() {
				presence, err := p.Presence(w.ctx, users...)
				w.must(err)
				maps.DeleteFunc(
					presence,
					func(_ invitation.User, p invitation.Presence) bool { return p != invitation.PresenceOnline },
				)
				w.want("users online", len(presence), size)
			})
		}
	}},
	{"a message without a call", scale{"bytes", 100, 30_000, true}, func(w *world, size int) func() {
		text := strings.Repeat(".", size)
		return func() {
			from, to := w.phone(), w.phone()
			w.awaitDevices(to.name(), 1)
			w.time(func() {
				received, err := from.SendMessage(w.ctx, to.User(), text)
				w.must(err)
				if !received {
					w.Fatal("no device has received the message")
				}
				w.receive(to.messages)
			})
		}
	}},
	{"a call until its answer", callsHeld, func(w *world, size int) func() {
		w.holdCalls("user", size)
		return func() { w.timeCall(w.phone()) }
	}},
	{"a text in a call", scale{"bytes", 100, 30_000, true}, func(w *world, size int) func() {
		text := strings.Repeat(".", size)
		return func() {
			outgoing, incoming := w.talk(w.phone(), w.phone())
			w.timeText(text, outgoing, incoming)
			w.hangUp(outgoing, incoming)
		}
	}},
	{"a call to a team", scale{"callees", 4, 100, true}, callTeam},
	{"a group forms", groupMembers, func(w *world, size int) func() {
		return func() {
			phones := w.newPhones(size)
			var calls []*client.Call
			w.time(func() { calls = w.formGroup(phones) })
			w.hangUp(calls...)
		}
	}},
	{"a text to a group", groupMembers, func(w *world, size int) func() {
		return func() {
			calls := w.formGroup(w.newPhones(size))
			w.settle()
			w.timeText("hello", calls[0], calls[1:]...)
			w.hangUp(calls...)
		}
	}},
	{"a member leaves a group", groupMembers, func(w *world, size int) func() {
		return func() {
			calls := w.formGroup(w.newPhones(size))
			rest := calls[:size-1]
			w.settle()
			w.time(func() {
				w.hangUp(calls[size-1])
				for _, call := range rest {
					w.awaitMembers(call, size-2)
				}
			})
			w.hangUp(rest...)
		}
	}},
	{"a transfer", callsHeld, transfer},
	{"a call takes a place", placesTaken, func(w *world, size int) func() {
		w.places.Store(unlimited)
		w.holdCalls("brand", size)
		return func() { w.timeCall(w.login(w.name("brand"))) }
	}},
	{"a call finds no place", placesTaken, findNoPlace},
}

// timeCall times a call to a new user, until both sides have the answer.
func (w *world) timeCall(caller *phone) {
	callee := w.phone()
	var outgoing, incoming *client.Call
	w.time(func() { outgoing, incoming = w.talk(caller, callee) })
	w.hangUp(outgoing, incoming)
}

// timeText times a text until all other sides have it.
func (w *world) timeText(text string, from *client.Call, to ...*client.Call) {
	w.time(func() {
		w.must(from.Send(text))
		for _, call := range to {
			m, err := call.Receive(w.ctx)
			w.must(err)
			w.want("bytes", len(m.Text), len(text))
		}
	})
}

// callTeam times a call until all phones have rung, one has answered, and the others have stopped ringing.
func callTeam(w *world, size int) func() {
	return func() {
		caller, team := w.phone(), w.newPhones(size)
		var call *client.Call
		w.time(func() {
			var err error
			call, err = caller.CallTeam(w.ctx, usersOf(team), client.CallOptions{})
			w.must(err)
			var others []*client.Call
			for _, p := range team[1:] {
				others = append(others, w.receive(p.incoming))
			}
			w.accept(team[0])
			for _, other := range others {
				w.receive(other.Done())
			}
		})
		w.hangUp(call)
	}
}

// transfer times a transfer until the new user is in the call, and the old user has left it.
func transfer(w *world, size int) func() {
	w.holdCalls("user", size)
	return func() {
		customer, desk := w.talk(w.phone(), w.phone())
		expert := w.phone()
		w.awaitChange(desk, desk.CanAdd)
		var taken *client.Call
		w.time(func() {
			w.must(desk.Transfer(w.ctx, expert.User(), client.CallOptions{}))
			taken = w.accept(expert)
			w.receive(desk.Done())
			w.awaitMembers(taken, 1)
		})
		w.hangUp(customer, taken)
	}
}

func findNoPlace(w *world, size int) func() {
	w.places.Store(int64(size))
	w.holdCalls("brand", size)
	return func() {
		caller := w.login(w.name("brand"))
		w.time(func() {
			_, err := caller.Call(w.ctx, "nobody", client.CallOptions{})
			if refusal, ok := errors.AsType[*invitation.Refusal](err); !ok || refusal.Cause != invitation.PlacesTaken {
				w.Fatalf("the error is %v, want a refusal because all places are taken", err)
			}
		})
	}
}
