package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// scripted is a device whose messages a test writes itself.
type scripted struct {
	w        *World
	n        *node
	device   facts.Device
	conn     uint64
	requests uint64
	welcome  *protocol.Welcome
	answers  map[uint64]*protocol.Answer
	notices  []*protocol.Notice
	end      invitation.End // of its connection
}

// open connects a device to a node.
func (w *World) open(n int, user invitation.User, name invitation.Device, login invitation.Login) *scripted {
	w.connections++
	d := &scripted{
		w: w, n: w.nodes[n], device: facts.Device{User: user, Name: name}, conn: w.connections,
		answers: map[uint64]*protocol.Answer{},
	}
	w.scripted[d.conn] = func(down *protocol.Down) {
		switch {
		case down.Welcome != nil:
			d.welcome = down.Welcome
		case down.Answer != nil:
			d.answers[down.Answer.RequestID] = down.Answer
		case down.Notice != nil:
			d.notices = append(d.notices, down.Notice)
		case down.Ending != nil:
			d.end = down.Ending.End
		}
	}
	login.User, login.Device = user, name
	d.n.connect(d.device, d.conn, 0, &login)
	w.run(time.Second)
	return d
}

func (d *scripted) say(up protocol.Up) {
	d.n.FromDevice(d.device, d.conn, &up)
}

// request makes a request and returns how it is answered within a second.
func (d *scripted) request(c protocol.Call) protocol.Answer {
	if c.RequestID == 0 {
		d.requests++
		c.RequestID = d.requests
	}
	d.say(protocol.Up{Call: &c})
	d.w.run(time.Second)
	if a := d.answers[c.RequestID]; a != nil {
		return *a
	}
	return protocol.Answer{Error: 255}
}

func (d *scripted) send(key string, callee invitation.User) protocol.Answer {
	return d.request(protocol.Call{
		Request: protocol.Send, Key: key, Callee: callee, Timers: invitation.Timers{NoResponse: invitation.MaxTimer},
	})
}

// last returns the state that the device was shown last.
func (d *scripted) last() protocol.Notice {
	if len(d.notices) == 0 {
		return protocol.Notice{}
	}
	return *d.notices[len(d.notices)-1]
}

func quietWorld() *World {
	w := newWorld(1, 3, Mutant{}, nil)
	w.run(10 * time.Second)
	return w
}

// TestRequests: each request that breaks a rule of the contract gets its code, and changes nothing.
func TestRequests(t *testing.T) {
	w := quietWorld()
	alice, bob := w.open(0, "alice", "a", invitation.Login{}), w.open(1, "bob", "b", invitation.Login{})
	id := invitation.NewID("alice", "a", "k")
	answer := func(d *scripted, r protocol.Request) func() protocol.Answer {
		return func() protocol.Answer { return d.request(protocol.Call{Request: r, ID: id}) }
	}
	long := string(make([]byte, invitation.MaxContent+1))
	for _, c := range []struct {
		what string
		do   func() protocol.Answer
		want invitation.CallError
	}{
		{"cancel what was never sent", answer(alice, protocol.Cancel), invitation.NotFound},
		{"query what was never sent", answer(alice, protocol.Query), invitation.NotFound},
		{"accept what was never offered", answer(bob, protocol.Accept), invitation.NotFound},
		{"invite oneself", func() protocol.Answer { return alice.send("k", "alice") }, invitation.InvalidArgument},
		{"send without a key", func() protocol.Answer { return alice.send("", "bob") }, invitation.InvalidArgument},
		{"send", func() protocol.Answer { return alice.send("k", "bob") }, invitation.OK},
		{"send again", func() protocol.Answer { return alice.send("k", "bob") }, invitation.OK},
		{"send another one with the same key", func() protocol.Answer {
			return alice.send("k", "carol")
		}, invitation.AlreadySent},
		{"query as the caller", answer(alice, protocol.Query), invitation.OK},
		{"query as the callee", answer(bob, protocol.Query), invitation.OK},
		{"cancel as the callee", answer(bob, protocol.Cancel), invitation.NotFound},
		{"accept as the caller", answer(alice, protocol.Accept), invitation.NotFound},
		{"respond with too much", func() protocol.Answer {
			return bob.request(protocol.Call{Request: protocol.Accept, ID: id, Response: long})
		}, invitation.InvalidArgument},
		{"accept", func() protocol.Answer {
			return bob.request(protocol.Call{Request: protocol.Accept, ID: id, RequestID: 99})
		}, invitation.OK},
		{"the same accept again", func() protocol.Answer {
			return bob.request(protocol.Call{Request: protocol.Accept, ID: id, RequestID: 99})
		}, invitation.OK},
		{"accept twice", answer(bob, protocol.Accept), invitation.AlreadyAccept},
		{"refuse after the accept", answer(bob, protocol.Refuse), invitation.AlreadyAccept},
		{"cancel", answer(alice, protocol.Cancel), invitation.OK},
		{"cancel twice", answer(alice, protocol.Cancel), invitation.AlreadyEnd},
		{"accept after the end", answer(bob, protocol.Accept), invitation.AlreadyEnd},
	} {
		if got := c.do().Error; got != c.want {
			t.Errorf("%s: %v, want %v", c.what, got, c.want)
		}
	}
	for _, d := range []*scripted{alice, bob} {
		side := invitation.Callee
		if d == alice {
			side = invitation.Caller
		}
		d.say(protocol.Up{Word: &invitation.Word{
			ID: id, Side: side, Kind: invitation.WordDone, Local: invitation.LocalCanceled, Remote: invitation.RemoteCanceled,
		}})
	}
	w.run(time.Second)
	if !alice.last().Settled || !bob.last().Settled {
		t.Errorf("both sides have reported their end, and are not told so: %+v, %+v", alice.last(), bob.last())
	}
	for _, r := range []protocol.Request{protocol.Query, protocol.Cancel} {
		if got := answer(alice, r)().Error; got != invitation.AlreadyEnd {
			t.Errorf("%v after all is over: %v", r, got)
		}
	}
}

// TestQueryAfterLoss: devices that query a call right after they have reconnected from a lost node get their answer as
// soon as the caller's device has resent the call.
func TestQueryAfterLoss(t *testing.T) {
	w := quietWorld()
	alice, bob := w.open(0, "alice", "a", invitation.Login{}), w.open(0, "bob", "b", invitation.Login{})
	alice.send("k", "bob")
	w.kill(0, time.Hour)
	w.run(5 * time.Second)
	word := invitation.Word{
		ID: invitation.NewID("alice", "a", "k"), Side: invitation.Caller, Kind: invitation.WordSent,
		Remaining: invitation.MaxTimer,
	}
	seen := word
	seen.Side, seen.Kind = invitation.Callee, invitation.WordSeen
	bob = w.open(1, "bob", "b", invitation.Login{Resume: true, Stamp: bob.welcome.Stamp, Words: []invitation.Word{seen}})
	alice = w.open(2, "alice", "a", invitation.Login{
		Resume: true, Stamp: alice.welcome.Stamp, Words: []invitation.Word{word},
	})
	for _, d := range []*scripted{alice, bob} {
		d.say(protocol.Up{Call: &protocol.Call{Request: protocol.Query, RequestID: 7, ID: word.ID}})
	}
	w.run(10 * time.Millisecond)
	alice.say(protocol.Up{Call: &protocol.Call{
		Request: protocol.Send, RequestID: 8, Key: "k", Callee: "bob",
		Resumed: &protocol.Resumed{Local: invitation.LocalReceivedByRemote, Remaining: invitation.MaxTimer},
	}})
	w.run(200 * time.Millisecond)
	for _, d := range []*scripted{alice, bob} {
		if a := d.answers[7]; a == nil || a.Error != invitation.OK || a.Notice.Remaining == 0 {
			t.Errorf("%s was answered %+v", d.device.User, a)
		}
	}
}

// TestRequestAfterForgottenEnd: a device repeats its requests at a node that does not know the invitation. The node
// answers ALREADY_END, as it does for any ended invitation. It answers at once if the device has reported the outcome,
// and after the grace if the device does not send the invitation again.
func TestRequestAfterForgottenEnd(t *testing.T) {
	id := invitation.NewID("alice", "a", "k")
	for _, c := range []struct {
		word  invitation.Word
		after time.Duration
	}{
		{
			invitation.Word{ID: id, Side: invitation.Caller, Kind: invitation.WordDone, Local: invitation.LocalRefusedByRemote},
			0,
		},
		{
			invitation.Word{ID: id, Side: invitation.Caller, Kind: invitation.WordSent, Remaining: invitation.MaxTimer},
			invitation.DefaultTimers.Grace,
		},
	} {
		for _, r := range []protocol.Request{protocol.Cancel, protocol.Query} {
			w := quietWorld()
			alice := w.open(0, "alice", "a", invitation.Login{Resume: true, Words: []invitation.Word{c.word}})
			alice.say(protocol.Up{Call: &protocol.Call{Request: r, RequestID: 7, ID: id}})
			w.run(c.after + 10*time.Millisecond)
			if a := alice.answers[7]; a == nil || a.Error != invitation.AlreadyEnd || a.Notice == nil ||
				a.Notice.Reason != invitation.OutcomeForgotten {
				t.Errorf("%v after the report %v: answered %+v", r, c.word.Kind, a)
			}
		}
	}
}

// TestKeyIsUsedAgain: a send with the key of a call that is over rings nobody, even if the caller's node was lost,
// because the callee's node remembers the call.
func TestKeyIsUsedAgain(t *testing.T) {
	for _, refused := range []bool{false, true} {
		w := quietWorld()
		alice, bob := w.open(0, "alice", "a", invitation.Login{}), w.open(1, "bob", "b", invitation.Login{})
		if a := alice.send("k", "bob"); a.Error != invitation.OK || len(bob.notices) != 1 {
			t.Fatalf("the first send: %v, bob was shown %v", a.Error, bob.notices)
		}
		id := invitation.NewID("alice", "a", "k")
		end := invitation.Word{
			ID: id, Side: invitation.Caller, Kind: invitation.WordDone, Local: invitation.LocalCanceled,
			Remote: invitation.RemoteCanceled,
		}
		if refused {
			bob.request(protocol.Call{Request: protocol.Refuse, ID: id})
			end.Local, end.Remote = invitation.LocalRefusedByRemote, invitation.RemoteRefused
		} else {
			bob.say(protocol.Up{Word: &invitation.Word{ID: id, Side: invitation.Callee, Kind: invitation.WordSeen}})
			alice.request(protocol.Call{Request: protocol.Cancel, ID: id})
		}
		for side, d := range map[invitation.Side]*scripted{invitation.Caller: alice, invitation.Callee: bob} {
			word := end
			word.Side = side
			d.say(protocol.Up{Word: &word})
		}
		w.run(time.Second)
		if !alice.last().Settled || !bob.last().Settled {
			t.Fatalf("the call is not over: %+v, %+v", alice.last(), bob.last())
		}
		shown := len(bob.notices)
		w.kill(0, time.Hour)
		w.run(10 * time.Second)
		again := w.open(2, "alice", "a", invitation.Login{Resume: true, Stamp: alice.welcome.Stamp})
		a := again.send("k", "bob")
		w.run(10 * time.Second)
		if n := a.Notice; len(bob.notices) != shown || n == nil || n.Local != end.Local {
			t.Errorf("refused: %v: the second send was answered with %v %+v, and bob told %+v", refused, a.Error, n, bob.last())
		}
	}
}

// TestBounds: a send that exceeds a limit is rejected with its cause, and leaves no state behind.
func TestBounds(t *testing.T) {
	w := quietWorld()
	alice, busy := w.open(0, "alice", "a", invitation.Login{}), w.open(1, "busy", "b", invitation.Login{})
	want := func(what string, a protocol.Answer, cause invitation.Cause) {
		t.Helper()
		if got := a.Refusal; cause == "" && a.Error != invitation.OK ||
			cause != "" && (a.Error != invitation.LimitExceeded || got == nil || got.Cause != cause) {
			t.Errorf("%s: %v %v, want %q", what, a.Error, got, cause)
		}
	}
	for _, callee := range []invitation.User{"busy", "offline"} {
		for i := range config.MaxPerCaller {
			want(fmt.Sprint("call ", i, " to ", callee), alice.send(fmt.Sprint(callee, i), callee), "")
		}
		want("one more to "+string(callee), alice.send(string(callee), callee), invitation.IncomingLimit)
	}
	if got := len(busy.notices); got != config.MaxPerCaller {
		t.Errorf("the callee was shown %d invitations, want %d", got, config.MaxPerCaller)
	}
	carol := w.open(2, "carol", "c", invitation.Login{})
	want("a call of somebody else", carol.send("k", "busy"), "")

	dave := w.open(2, "dave", "d", invitation.Login{})
	for i := range config.MaxOutgoing {
		want("outgoing", dave.send(fmt.Sprint("k", i), invitation.User(fmt.Sprint("u", i))), "")
	}
	want("one more outgoing", dave.send("k", "bob"), invitation.OutgoingLimit)

	erin := w.open(2, "erin", "e", invitation.Login{})
	for i := range config.SendBurst + 1 {
		erin.say(protocol.Up{Call: &protocol.Call{
			Request: protocol.Send, RequestID: uint64(i + 1), Key: fmt.Sprint("k", i),
			Callee: invitation.User(fmt.Sprint("u", i)),
		}})
	}
	w.run(time.Second)
	over := erin.answers[uint64(config.SendBurst+1)]
	want("sends at once", *over, invitation.SendRate)
	if over.RetryAfter <= 0 || over.RetryAfter > time.Second {
		t.Errorf("retry after %v", over.RetryAfter)
	}
}

// TestBoundsOfDevices: a node counts what all devices of a user send, however they log in. Live calls that come from a
// lost node go on.
func TestBoundsOfDevices(t *testing.T) {
	w := quietWorld()
	phone, tablet := w.open(0, "alice", "phone", invitation.Login{}), w.open(0, "alice", "tablet", invitation.Login{})
	limited := func(what string, a protocol.Answer, cause invitation.Cause) {
		t.Helper()
		if a.Error != invitation.LimitExceeded || a.Refusal == nil || a.Refusal.Cause != cause {
			t.Errorf("%s: %v %v, want %v", what, a.Error, a.Refusal, cause)
		}
	}
	accepted := func(what string, a protocol.Answer) {
		t.Helper()
		if a.Error != invitation.OK {
			t.Errorf("%s: %v %v", what, a.Error, a.Refusal)
		}
	}
	callee := func(i int) invitation.User { return invitation.User(fmt.Sprint("u", i)) }
	for i := range config.MaxOutgoing {
		accepted("outgoing", []*scripted{phone, tablet}[i%2].send(fmt.Sprint("k", i), callee(i)))
	}
	limited("one more of the phone", phone.send("more", "bob"), invitation.OutgoingLimit)
	limited("one more of the tablet", tablet.send("more", "bob"), invitation.OutgoingLimit)
	limited("one of a new device", w.open(0, "alice", "watch", invitation.Login{}).send("more", "bob"),
		invitation.OutgoingLimit)
	accepted("cancel", phone.request(protocol.Call{
		Request: protocol.Cancel, ID: invitation.NewID("alice", "phone", "k0"),
	}))
	accepted("one more after the cancel", tablet.send("more", "bob"))

	far := w.open(1, "alice", "desk", invitation.Login{})
	accepted("a device on another node", far.send("k", "bob"))
	w.kill(0, time.Hour)
	w.run(10 * time.Second)
	for i, lost := range []*scripted{phone, tablet} {
		d := w.open(1, "alice", lost.device.Name, invitation.Login{Resume: true, Stamp: lost.welcome.Stamp})
		for i := 2 + i; i < config.MaxOutgoing; i += 2 {
			accepted("a call from the lost node", d.request(protocol.Call{
				Request: protocol.Send, Key: fmt.Sprint("k", i), Callee: callee(i),
				Timers:  invitation.Timers{NoResponse: invitation.MaxTimer},
				Resumed: &protocol.Resumed{Local: invitation.LocalSentToRemote, Remaining: invitation.MaxTimer},
			}))
		}
	}
	accepted("one beside them", far.send("more", "bob"))
	limited("one more beside them", far.send("still more", "bob"), invitation.OutgoingLimit)

	two := []*scripted{w.open(2, "bob", "phone", invitation.Login{}), w.open(2, "bob", "tablet", invitation.Login{})}
	for i := range config.SendBurst + 1 {
		two[i%2].say(protocol.Up{
			Call: &protocol.Call{
				Request: protocol.Send, RequestID: uint64(i + 1), Key: fmt.Sprint("k", i), Callee: callee(i),
			},
		})
	}
	w.run(time.Second)
	limited("sends of two devices at once", *two[config.SendBurst%2].answers[uint64(config.SendBurst+1)],
		invitation.SendRate)
}

// TestRepeatedSendEndsInTime: a call that has not rung ends at its deadline (P2), even if its device repeats the send
// while the directory does not know yet whether the callee is offline.
func TestRepeatedSendEndsInTime(t *testing.T) {
	const noResponse = 2 * time.Second
	for name, resumed := range map[string]protocol.Resumed{
		"not answered":          {},
		"without the time left": {Local: invitation.LocalSentToRemote},
		"with the time left":    {Local: invitation.LocalSentToRemote, Remaining: noResponse},
	} {
		t.Run(name, func(t *testing.T) {
			w := quietWorld()
			d := w.open(0, "alice", "phone", invitation.Login{})
			for _, n := range w.nodes {
				n.Directory.MembersChanged(n.Now())
			}
			d.say(protocol.Up{Call: &protocol.Call{
				Request: protocol.Send, RequestID: 1, Key: "k", Callee: "bob", Timers: invitation.Timers{NoResponse: noResponse},
				Resumed: &resumed,
			}})
			w.run(noResponse - time.Millisecond)
			if got := d.last().Local; got.Terminal() {
				t.Errorf("before the deadline: %v", got)
			}
			w.run(time.Second)
			if got := d.last().Local; got != invitation.LocalFailure {
				t.Errorf("a second after the deadline: %v, want %v", got, invitation.LocalFailure)
			}
		})
	}
}

// TestSearchForCallerEndsInTime: if no node knows the caller, the callee's new home ends the call 5 s after the
// deadline that the device reports. Otherwise each further loss of a node would restart the grace.
func TestSearchForCallerEndsInTime(t *testing.T) {
	const remaining, margin = 8 * time.Second, 5 * time.Second
	for name, tt := range map[string]struct {
		word    invitation.WordKind
		request protocol.Request
		want    invitation.Reason
	}{
		"it rings":        {invitation.WordSeen, protocol.Query, invitation.Expired},
		"it has refused":  {invitation.WordSeen, protocol.Refuse, invitation.Expired},
		"it accepts now":  {invitation.WordSeen, protocol.Accept, invitation.CallerOffline},
		"it has accepted": {invitation.WordAccepting, protocol.Accept, invitation.CallerOffline},
	} {
		t.Run(name, func(t *testing.T) {
			w, id := quietWorld(), invitation.NewID("alice", "phone", "k")
			d := w.open(0, "bob", "phone", invitation.Login{})
			d.say(protocol.Up{Word: &invitation.Word{ID: id, Side: invitation.Callee, Kind: tt.word, Remaining: remaining}})
			d.say(protocol.Up{Call: &protocol.Call{Request: tt.request, RequestID: 1, ID: id}})
			w.run(remaining + margin - time.Millisecond)
			if got := d.last().Remote; got.Terminal() {
				t.Errorf("too early: %v", got)
			}
			w.run(time.Second)
			if got := d.last().Reason; got != tt.want || d.answers[1] == nil {
				t.Errorf("ended by %q, want %v; answer: %v", got, tt.want, d.answers[1])
			}
		})
	}
}

// TestLogins checks which devices of a user may be logged in at the same time.
func TestLogins(t *testing.T) {
	w := quietWorld()
	var devices []*scripted
	for i := range config.MaxDevices + 1 {
		devices = append(devices, w.open(i%3, "alice", invitation.Device(fmt.Sprint("d", i)), invitation.Login{}))
	}
	for i, d := range devices {
		want := invitation.End(0)
		if i == config.MaxDevices {
			want = invitation.EndTooMany
		}
		if d.end != want {
			t.Errorf("device %d of %d: its connection was ended with %v, want %v", i+1, config.MaxDevices, d.end, want)
		}
	}
	// A device that names a login of the far future does not win for ever.
	forged := w.open(0, "bob", "b", invitation.Login{Resume: true, Stamp: 1 << 63})
	if later := w.open(1, "bob", "b", invitation.Login{}); forged.end != invitation.EndReplaced || later.end != 0 {
		t.Errorf("a forged login was ended with %v, the next one with %v", forged.end, later.end)
	}
}

// TestStranger: a device that names another device's invitation has no effect on it, before or after that invitation is
// sent.
func TestStranger(t *testing.T) {
	w := quietWorld()
	alice, eve := w.open(0, "alice", "a", invitation.Login{}), w.open(0, "eve", "e", invitation.Login{})
	bob := w.open(0, "bob", "b", invitation.Login{})
	id := invitation.NewID("alice", "a", "k")
	meddle := func() {
		eve.say(protocol.Up{
			Word: &invitation.Word{ID: id, Side: invitation.Caller, Kind: invitation.WordDone, Local: invitation.LocalCanceled},
		})
		eve.say(protocol.Up{Call: &protocol.Call{Request: protocol.Cancel, RequestID: 9, ID: id}})
		w.run(time.Second)
	}
	meddle()
	if a := alice.send("k", "bob"); a.Error != invitation.OK || len(bob.notices) != 1 {
		t.Errorf("the send was answered with %v, and the callee shown %v", a.Error, bob.notices)
	}
	meddle()
	if a := alice.request(protocol.Call{Request: protocol.Query, ID: id}); a.Notice == nil ||
		a.Notice.Local != invitation.LocalSentToRemote {
		t.Errorf("after a stranger's words the invitation is at %+v", a.Notice)
	}
	if n := eve.n.Home(eve.device).Machine.Invitations(); n != 0 {
		t.Errorf("the stranger's home knows %d invitations", n)
	}
}

// TestAgent: a request of the API is served by a home that is not registered in the directory, on any node.
func TestAgent(t *testing.T) {
	w := quietWorld()
	alice := w.open(0, "alice", "a", invitation.Login{})
	agent := w.open(1, "bob", invitation.Agent, invitation.Login{})
	if a := alice.send("k", "bob"); a.Error != invitation.OK || len(agent.notices) != 0 {
		t.Fatalf("the send was answered with %v, and the agent shown %v", a.Error, agent.notices)
	}
	id := invitation.NewID("alice", "a", "k")
	if a := agent.request(
		protocol.Call{Request: protocol.Accept, ID: id, Response: "by phone"},
	); a.Error != invitation.OK {
		t.Fatalf("the agent's accept was answered with %v", a.Error)
	}
	if n := alice.last(); n.Confirm != invitation.Agent || n.Response != "by phone" {
		t.Fatalf("the caller was shown %+v", n)
	}
	alice.say(protocol.Up{
		Word: &invitation.Word{ID: id, Side: invitation.Caller, Kind: invitation.WordConfirmed, Named: invitation.Agent},
	})
	w.run(time.Second)
	if got := agent.last().Remote; got != invitation.RemoteAccepted {
		t.Errorf("the agent was told %v", got)
	}

	bob := w.open(2, "bob", "b", invitation.Login{})
	if caller := w.open(1, "carol", invitation.Agent,
		invitation.Login{}); caller.send("k", "bob").Error != invitation.OK || bob.last().Peer != "carol" {
		t.Errorf("the agent's call was not shown: %+v", bob.last())
	}
	directory := w.nodes[0].View.Owner("carol")
	for _, n := range w.nodes {
		if n.View.Self == directory && n.Directory.Presence(n.Now(), n.View.Members, "carol") != invitation.PresenceOffline {
			t.Error("a user is online by an agent")
		}
	}
}

// TestGarbledMessages: whatever is missing in what another node sends, no machine panics. The outcomes of the calls are
// not checked.
func TestGarbledMessages(*testing.T) {
	for seed := range uint64(300) {
		Run(seed, Mutant{Message: func(n *node, m *facts.Message) bool {
			if n.world.IntN(10) > 0 {
				return true
			}
			if m.Sync != nil {
				s := *m.Sync
				switch n.world.IntN(6) {
				case 0:
					s.Facts.Invite = nil
				case 1:
					s.Facts.Recipients = nil
				case 2:
					s.Facts.Caller = facts.Place{}
				case 3:
					s.Facts = facts.Facts{}
				case 4:
					s.Side = 3 - s.Side
				case 5:
					m.From.Device = facts.Device{}
				}
				m.Sync = &s
			} else if n.world.IntN(2) == 0 {
				m.Register, m.Registered = nil, nil
			} else {
				m.Register, m.Registered = &facts.Register{}, nil
			}
			return true
		}}, nil)
	}
}

// TestInventedReports: a device may report invitations that nobody knows, because its node was lost. The node keeps
// only a few of the invitations that a device makes up, and at most for the grace.
func TestInventedReports(t *testing.T) {
	w := quietWorld()
	liar := w.open(0, "liar", "l", invitation.Login{})
	for i := range 5_000 {
		for _, side := range []invitation.Side{invitation.Caller, invitation.Callee} {
			kind := map[invitation.Side]invitation.WordKind{
				invitation.Caller: invitation.WordSent, invitation.Callee: invitation.WordSeen,
			}[side]
			liar.say(protocol.Up{
				Word: &invitation.Word{ID: invitation.NewID("somebody", "d", fmt.Sprint(i, side)), Side: side, Kind: kind},
			})
		}
	}
	w.run(time.Second)
	n := liar.n
	if got, most := n.Home(liar.device).Machine.Invitations(), 4*(config.MaxIncoming+config.MaxOutgoing); got > most ||
		len(n.Invitations) > most {
		t.Errorf("the home knows %d invitations, and there are %d; want %d at most", got, len(n.Invitations), most)
	}
	w.run(config.Timers.Grace + 5*time.Second)
	if got := n.Home(liar.device).Machine.Invitations(); got != 0 || len(n.Invitations) != 0 {
		t.Errorf("after the grace the home knows %d invitations, and there are %d", got, len(n.Invitations))
	}
}

// TestNonsense: requests without a kind are rejected, reports without a kind change nothing, and messages on a
// connection other than the device's current connection are ignored.
func TestNonsense(t *testing.T) {
	w := quietWorld()
	alice, bob := w.open(0, "alice", "a", invitation.Login{}), w.open(1, "bob", "b", invitation.Login{})
	alice.send("k", "bob")
	id := invitation.NewID("alice", "a", "k")
	for _, d := range []*scripted{alice, bob} {
		for _, r := range []protocol.Request{protocol.NoRequest, protocol.Requests, 255} {
			if a := d.request(protocol.Call{Request: r, ID: id}); a.Error == invitation.OK || a.Error == 255 {
				t.Errorf("%s's request %d was answered with %v", d.device.User, r, a.Error)
			}
		}
		side := map[*scripted]invitation.Side{alice: invitation.Caller, bob: invitation.Callee}[d]
		for _, kind := range []invitation.WordKind{invitation.NoWord, 6, 255} {
			d.say(protocol.Up{
				Word: &invitation.Word{
					ID: id, Side: side, Kind: kind, Local: invitation.LocalCanceled, Remote: invitation.RemoteCanceled,
				},
			})
		}
		again := *d
		again.conn += 1000
		again.say(protocol.Up{Word: &invitation.Word{
			ID: id, Side: side, Kind: invitation.WordDone, Local: invitation.LocalCanceled, Remote: invitation.RemoteCanceled,
		}})
		again.say(protocol.Up{Call: &protocol.Call{Request: protocol.Cancel, RequestID: 77, ID: id}})
		again.say(protocol.Up{Call: &protocol.Call{Request: protocol.Refuse, RequestID: 78, ID: id}})
		again.say(protocol.Up{Logout: true})
		w.run(time.Second)
		if a := d.request(protocol.Call{Request: protocol.Query, ID: id}); a.Notice == nil || a.Notice.Local.Terminal() ||
			a.Notice.Remote.Terminal() {
			t.Errorf("after %s's nonsense the invitation stands as %+v", d.device.User, a.Notice)
		}
	}
}
