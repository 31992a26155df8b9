package home

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/invitation"
)

// These tests give the machines arbitrary input in any order, including input that an honest device or node would never
// send. Whether calls come out right is tested in internal/verify/sim.

var (
	here      = facts.NewMember("here", 1)
	there     = facts.NewMember("there", 1)
	bob       = facts.Device{User: "bob", Name: "phone"}
	alice     = facts.Device{User: "alice", Name: "pad"}
	someNodes = []facts.Members{{here, there}, {here}}
	someKeys  = []string{"k1", "k2", "k3", "k4", "k5", "k6"}
)

func oneIn(t *rapid.T, name string, in int) bool { return rapid.IntRange(1, in).Draw(t, name) == 1 }

func drawView(t *rapid.T) *View {
	return &View{
		Self: here, Members: rapid.SampledFrom(someNodes).Draw(t, "members"), Quiet: oneIn(t, "quiet", 8),
		Owner: func(invitation.User) facts.Member { return here }, StoresOutcomes: oneIn(t, "stores", 2),
	}
}

func drawStored(t *rapid.T, id invitation.ID) *Stored {
	a := rapid.SampledFrom([]Stored{
		{},
		{Outcome: invitation.Accepted, Answerer: bob.Name},
		{Outcome: invitation.Accepted, Answerer: "tablet"},
		{Outcome: invitation.Refused, Answerer: bob.Name},
		{Outcome: invitation.Canceled, Reason: invitation.CallerGone},
		{Outcome: invitation.Lost, Reason: invitation.CalleeLost, Answerer: bob.Name},
	}).Draw(t, "stored")
	a.ID, a.Callee = id, bob.User
	return &a
}

func drawPlace(t *rapid.T) facts.Place {
	return facts.Place{
		Number: facts.LoginNumber(rapid.Uint64Range(0, 3).Draw(t, "login")) + rapid.Uint64Range(0, 2).Draw(t, "connection"),
		Node:   rapid.SampledFrom([]facts.Member{here, there}).Draw(t, "node"), Lost: oneIn(t, "lost", 3),
		Empty: oneIn(t, "empty", 4),
	}
}

func drawRecipient(t *rapid.T, d facts.Device) facts.Recipient {
	return facts.Recipient{
		Name: d.Name, Place: drawPlace(t), Seen: oneIn(t, "seen", 2),
		Reply: rapid.SampledFrom([]protocol.Request{protocol.NoRequest, protocol.Accept, protocol.Refuse}).Draw(t,
			"reply"),
		End: rapid.SampledFrom([]invitation.RemoteState{
			0, 0, 0, invitation.RemoteAccepted, invitation.RemoteRefused, invitation.RemoteFailure,
		}).Draw(t, "end"),
		Skipped: oneIn(t, "skipped", 6), Full: oneIn(t, "full", 12),
	}
}

func drawWord(t *rapid.T, id invitation.ID, side invitation.Side) *invitation.Word {
	return &invitation.Word{
		ID: id, Side: side, Kind: invitation.WordKind(rapid.IntRange(0, 6).Draw(t, "word")), Named: "phone",
		Local: rapid.SampledFrom([]invitation.LocalState{
			invitation.LocalCanceled, invitation.LocalFailure, invitation.LocalAcceptedByRemote,
		}).Draw(t, "local"),
		Remote: rapid.SampledFrom([]invitation.RemoteState{
			invitation.RemoteCanceled, invitation.RemoteFailure, invitation.RemoteAccepted,
		}).Draw(t, "remote"),
		Remaining: rapid.SampledFrom([]time.Duration{0, time.Millisecond, time.Minute}).Draw(t, "remaining"),
	}
}

func drawCall(t *rapid.T, id invitation.ID, key string) *protocol.Call {
	c := &protocol.Call{
		Request:   protocol.Request(rapid.IntRange(0, protocol.Requests).Draw(t, "request")),
		RequestID: rapid.Uint64Range(1, 5).Draw(t, "request id"), ID: id,
	}
	if c.Request == protocol.Send {
		c.ID, c.Key, c.Callee = invitation.ID{}, key, rapid.SampledFrom([]invitation.User{"carol", "dave"}).Draw(t, "callee")
		if oneIn(t, "resumed", 3) {
			c.Resumed = &protocol.Resumed{
				Local: invitation.LocalState(rapid.IntRange(0, 2).Draw(t, "local")), Remaining: time.Second,
				Confirmed: rapid.SampledFrom([]invitation.Device{"", "phone"}).Draw(t, "confirmed"),
			}
		}
	}
	return c
}

// pass advances the clock to about a machine's deadline, and lets the machine do what is due. It fails if the machine
// never finishes.
func pass(t *rapid.T, now *Time, deadline func() Time, update func()) {
	late := rapid.SampledFrom([]time.Duration{0, 0, time.Millisecond, time.Second, time.Minute, -time.Millisecond}).Draw(t,
		"late")
	*now = max(*now, deadline().Add(late))
	for n := 0; deadline() != 0 && deadline() <= *now; n++ {
		if n > 10 {
			t.Fatalf("updates without end: the deadline stays %d at %d", deadline(), *now)
		}
		update()
	}
}

// TestHomeProperties: whatever the input, a home keeps no more than its bounds allow, offers its device no invitation
// that has ended or that was offered before the device connected, and is done a while after the device has left.
func TestHomeProperties(t *testing.T) {
	config := session.Config{
		MaxOutgoing: 1, MaxIncoming: 1, MaxPerCaller: 1, Remember: 2, SendRate: 100, SendBurst: 100,
	}.WithDefaults()
	rapid.Check(t, func(t *rapid.T) {
		senders := NewSenders(new(sync.Mutex))
		h, now, conn, view := New(bob, &config, senders), Time(time.Hour), uint64(0), drawView(t)
		reported := map[invitation.ID]bool{} // by the device, on any connection
		step := func(input func(*Step)) {
			s := &Step{Now: now, View: view}
			input(s)
			for i := range s.Out {
				if d := s.Out[i].ToDevice; d != nil && d.Notice != nil && d.Notice.Side == invitation.Callee &&
					!d.Notice.Remote.Terminal() {
					reported[d.Notice.ID] = true
				}
			}
			for _, c := range h.incoming {
				if want := c.facts.State(); c.state != want {
					t.Fatalf("a copy keeps the state %+v, but its facts give %+v", c.state, want)
				}
			}
			in, out, past := len(h.incoming), len(h.outgoing), 0
			if h.tombstones != nil {
				past = len(h.tombstones.list)
			}
			if in > lingerFactor*config.MaxIncoming || out > lingerFactor*config.MaxOutgoing || past > config.Remember {
				t.Fatalf("%d incoming, %d outgoing and %d past invitations are kept", in, out, past)
			}
			live := 0
			for _, o := range h.outgoing {
				if o.live {
					live++
				}
			}
			if got := senders.live(account{user: bob.User}); got != live {
				t.Fatalf("%d invitations count for the user's limit, want %d", got, live)
			}
			if !slices.IsSortedFunc(h.incoming, func(a, b *incoming) int { return a.id.Compare(b.id) }) {
				t.Fatal("the copies are not in order")
			}
		}
		for i := range rapid.IntRange(1, 60).Draw(t, "inputs") {
			key := rapid.SampledFrom(someKeys).Draw(t, "key")
			to, from := invitation.NewID(alice.User, alice.Name, key), invitation.NewID(bob.User, bob.Name, key)
			input := rapid.IntRange(0, 10).Draw(t, "input")
			if i == 0 {
				input = 0
			}
			switch input {
			case 0:
				conn++
				login := &invitation.Login{
					User: bob.User, Device: bob.Name, Resume: oneIn(t, "resume", 2), Stamp: rapid.Uint64().Draw(t, "stamp"),
				}
				if login.Resume && oneIn(t, "reports", 2) {
					login.Words = append(login.Words, *drawWord(t, to, invitation.Callee), *drawWord(t, from, invitation.Caller))
					reported[to] = true
				}
				age := rapid.SampledFrom([]time.Duration{0, 0, 0, time.Second, 2 * time.Hour}).Draw(t, "age")
				step(func(s *Step) { h.Connect(s, uint64(now/Time(time.Millisecond)), conn, age, login) })
			case 1:
				step(func(s *Step) { h.Disconnect(s, conn) })
			case 2:
				reported[to] = true
				step(func(s *Step) { h.FromDevice(s, conn, &protocol.Up{Word: drawWord(t, to, invitation.Callee)}) })
			case 3:
				step(func(s *Step) { h.FromDevice(s, conn, &protocol.Up{Word: drawWord(t, from, invitation.Caller)}) })
			case 4:
				id := rapid.SampledFrom([]invitation.ID{to, from}).Draw(t, "id")
				step(func(s *Step) { h.FromDevice(s, conn, &protocol.Up{Call: drawCall(t, id, key)}) })
			case 5:
				if oneIn(t, "logout", 4) {
					step(func(s *Step) { h.FromDevice(s, conn, &protocol.Up{Logout: true}) })
				}
			case 6, 7:
				m := drawSync(t, to, now)
				late := m.SentAt < h.since
				shown := reported[to]
				delete(reported, to)
				step(func(s *Step) { h.Receive(s, m) })
				if reported[to] && !shown && (late || !m.Sync.Ring || view.Quiet) && h.find(to) != nil &&
					!h.find(to).recipient().Seen {
					t.Fatalf("the device is shown an invitation by %+v, sent at %v; it has been connected since %v", m.Sync, m.SentAt,
						h.since)
				}
				reported[to] = reported[to] || shown
			case 8:
				live := oneIn(t, "live", 2)
				step(func(s *Step) {
					h.FromInvitation(s, &ToHome{
						Device: bob, ID: from, Live: live, AwaitsEnd: oneIn(t, "awaits", 2), Done: !live && oneIn(t, "done", 2),
					})
				})
			case 9:
				if oneIn(t, "view", 3) {
					view = drawView(t)
				}
				pass(t, &now, h.Deadline, func() { step(h.Update) })
			case 10:
				step(func(s *Step) { h.ReceiveStored(s, drawStored(t, to)) })
			}
		}
		step(func(s *Step) { h.Disconnect(s, h.conn) })
		for _, o := range slices.Clone(h.outgoing) {
			step(func(s *Step) { h.FromInvitation(s, &ToHome{Device: bob, ID: o.id, Done: true}) })
		}
		for limit := now.Add(config.Timers.Linger + time.Minute); !h.Done(now); {
			if now = max(now, h.Deadline()); h.Deadline() == 0 || now > limit {
				t.Fatalf("the home is not over: it waits for %d at %d, with %d invitations", h.Deadline(), now, h.Invitations())
			}
			step(h.Update)
		}
	})
}

func drawSync(t *rapid.T, id invitation.ID, now Time) *facts.Message {
	s := &facts.Sync{
		ID: id, Side: invitation.Callee, WantReply: oneIn(t, "want", 2), Ring: oneIn(t, "ring", 2),
		Settled: oneIn(t, "settled", 8),
		Facts: facts.Facts{
			Caller:    drawPlace(t),
			Confirmed: rapid.SampledFrom([]invitation.Device{"", "", bob.Name, "tablet"}).Draw(t, "confirmed"),
		},
	}
	if !oneIn(t, "unknown", 6) {
		s.Facts.Invite = &protocol.Terms{
			ID: id, Caller: alice.User, Device: alice.Name, Callee: bob.User, Timers: invitation.DefaultTimers,
		}
	}
	if oneIn(t, "ended", 3) {
		s.Facts.Decision = facts.Decision{Outcome: invitation.Canceled, Reason: invitation.CallerCanceled}
	}
	if oneIn(t, "recipient", 2) {
		s.Facts.Set(drawRecipient(t, bob))
	}
	return &facts.Message{
		From: facts.Address{Node: there, Device: alice}, To: facts.Address{Node: here, Device: bob}, Sync: s,
		SentAt: now.Add(-rapid.SampledFrom([]time.Duration{0, time.Second, time.Minute}).Draw(t, "age")),
	}
}

// TestInvitationProperties: whatever the input, an invitation never returns to an earlier stage, is "accepted" only if
// the caller's device has confirmed, and ends by itself.
func TestInvitationProperties(t *testing.T) {
	config := session.Config{}.WithDefaults()
	id := invitation.NewID(alice.User, alice.Name, "key")
	rapid.Check(t, func(t *rapid.T) {
		v, now, view := NewInvitation(Time(time.Hour), id, &config), Time(time.Hour), drawView(t)
		var before facts.State
		step := func(input func(*Step)) {
			input(&Step{Now: now, View: view})
			s := v.State()
			want := v.facts.State()
			if now < v.heldUntil && want.Final && want.Outcome != invitation.Accepted { // see holdFailure
				want = facts.State{Stage: protocol.Confirmed, Answerer: v.facts.Confirmed}
			}
			if s != want {
				t.Fatalf("the invitation keeps the state %+v, but its facts give %+v", s, want)
			}
			if err := follows(before, s, &v.facts); err != nil {
				t.Fatal(err)
			}
			before = s
		}
		caller := Caller{Device: alice, Conn: 1, Place: facts.Place{Number: facts.LoginNumber(1), Node: here}, Since: now}
		send := &protocol.Call{Request: protocol.Send, RequestID: 1, Key: "key", Callee: bob.User}
		step(func(s *Step) {
			v.FromHome(s, &ToInvitation{ID: id, Create: true, Caller: caller, FromDevice: &protocol.Up{Call: send}})
		})
		for i := rapid.IntRange(0, 60).Draw(t, "inputs"); i > 0 && !v.Done(); i-- {
			switch rapid.IntRange(0, 6).Draw(t, "input") {
			case 0:
				caller.Place.Lost = oneIn(t, "away", 3)
				if !caller.Place.Lost {
					caller.Conn++
					caller.Place.Number++
				}
				caller.Since = now
				step(func(s *Step) { v.FromHome(s, &ToInvitation{ID: id, Caller: caller}) })
			case 1:
				word := drawWord(t, id, invitation.Caller)
				if word.Kind == invitation.WordDone && word.Local == invitation.LocalAcceptedByRemote {
					word.Local = invitation.LocalFailure // a device says that only if it was told
				}
				step(func(s *Step) {
					v.FromHome(s, &ToInvitation{ID: id, Caller: caller, FromDevice: &protocol.Up{Word: word}})
				})
			case 2:
				call := drawCall(t, id, "key")
				step(func(s *Step) {
					v.FromHome(s, &ToInvitation{ID: id, Caller: caller, FromDevice: &protocol.Up{Call: call}})
				})
			case 3, 4:
				d := facts.Device{User: bob.User, Name: rapid.SampledFrom([]invitation.Device{"phone", "tablet"}).Draw(t, "device")}
				m := &facts.Message{
					From: facts.Address{Node: there, Device: d}, To: facts.Address{Node: here, Device: alice}, SentAt: now,
					Sync: &facts.Sync{ID: id, Side: invitation.Caller, WantReply: oneIn(t, "want", 2)},
				}
				r := drawRecipient(t, d)
				r.Place.Number = facts.LoginNumber(1) + r.Place.Number%2 // a later login has reported nothing
				if m.Sync.Facts.Set(r); r.Seen {
					m.Sync.Facts.Deadlines[protocol.Ringing] = now.Add(time.Minute)
				}
				if r.Reply == protocol.Accept {
					m.Sync.Facts.Deadlines[protocol.Accepting] = now.Add(15 * time.Second)
				}
				if oneIn(t, "directory", 4) {
					m.From = facts.Address{Node: here, Device: facts.Device{User: bob.User}}
					m.Sync.CalleeOffline = oneIn(t, "nobody", 2)
				}
				step(func(s *Step) { v.Receive(s, m) })
			case 5:
				if oneIn(t, "view", 3) {
					view = drawView(t)
				}
				pass(t, &now, func() Time {
					if v.Done() {
						return 0
					}
					return v.Deadline()
				}, func() { step(v.Update) })
			case 6:
				step(func(s *Step) { v.ReceiveStored(s, drawStored(t, id)) })
			}
		}
		view = &View{Self: here, Members: facts.Members{here}, Owner: view.Owner, StoresOutcomes: view.StoresOutcomes}
		step(v.Update)
		for limit := now.Add(10 * time.Minute); !v.Done(); {
			if now = max(now, v.Deadline()); v.Deadline() == 0 || now > limit {
				t.Fatalf("still in %v after %v: %+v", v.State().Stage, now.Sub(Time(time.Hour)), v.facts)
			}
			step(v.Update)
		}
	})
}

// follows returns an error if a state cannot follow another one.
func follows(before, after facts.State, f *facts.Facts) error {
	switch {
	case after.Stage < before.Stage && (before.Stage != protocol.Ended || f.Confirmed == ""):
		return fmt.Errorf("%+v after %+v", after, before)
	case after.Outcome == invitation.Accepted && f.Confirmed == "":
		return fmt.Errorf("accepted without a confirm: %+v", f)
	case before.Final && after.Outcome != before.Outcome && after.Outcome != invitation.Accepted:
		return fmt.Errorf("%+v after %+v, which was final", after, before)
	case after.Stage == protocol.Ended && after.Outcome == invitation.NoOutcome:
		return fmt.Errorf("ended without an outcome: %+v", after)
	}
	return nil
}
