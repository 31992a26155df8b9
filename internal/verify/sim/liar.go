package sim

import (
	"fmt"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// liarUser is the user whose device lies.
const liarUser invitation.User = "eve"

// liar is a device that sends any report and any request, with any value that the gateway lets pass, at any time. It
// knows the ids of all calls of the world, and it connects to any node with any stamp. A nil *liar does nothing.
type liar struct {
	world    *World
	node     *node
	conn     uint64
	stamp    uint64
	requests uint64
	sends    []protocol.Call // the invitations that it sends; each key has one callee
	dealings map[invitation.ID]*dealing
	floodAt  Time          // when it made more calls than the send rate allows
	begun    map[*node]int // how many of these calls each node has reported to the back end
}

var liarDevice = facts.Device{User: liarUser, Name: "d0"}

// drawLiar adds a device that calls honest users, is called by one, and lies about these calls and about all others.
func (w *World) drawLiar(users []invitation.User) {
	l := &liar{world: w, dealings: map[invitation.ID]*dealing{}, begun: map[*node]int{}}
	w.liar = l
	for i := range 1 + w.IntN(3) {
		send := protocol.Call{Request: protocol.Send, Key: fmt.Sprint("e", i), Callee: users[w.IntN(len(users))]}
		l.sends = append(l.sends, send)
		l.dealings[l.id(&send)] = &dealing{callee: send.Callee}
	}
	l.connect()
	w.after(w.ms(1000, 1500), func() { l.calledBy(w.anyPhone()) })
	for range 5 + w.IntN(25) {
		at := w.soon()
		if w.IntN(8) == 0 {
			at = w.ms(0, 100_000)
		}
		w.after(at, l.act)
	}
	if w.IntN(16) == 0 {
		w.after(w.soon(), l.flood)
	}
}

func (l *liar) id(send *protocol.Call) invitation.ID {
	return invitation.NewID(liarDevice.User, liarDevice.Name, send.Key)
}

// act does one thing.
func (l *liar) act() {
	w := l.world
	switch kind := w.IntN(16); {
	case kind < 2 || l.node == nil || !l.node.up:
		l.connect()
	case kind < 6:
		l.request(l.anySend(l.sends[w.IntN(len(l.sends))]))
	case kind < 9:
		l.request(protocol.Call{
			Request: protocol.Cancel + protocol.Request(w.IntN(4)), ID: l.anyID(), Response: "lie",
		})
	default:
		l.say(&protocol.Up{Word: new(l.anyWord())})
	}
}

// connect opens a new connection to any node. The previous node does not always notice that its connection has ended.
func (l *liar) connect() {
	w := l.world
	n := w.nodes[w.IntN(len(w.nodes))]
	if !n.up || n.refuses || n.cutOff {
		return
	}
	if l.node != nil {
		l.node.lose(liarDevice, l.conn, w.ms(0, 20_000))
	}
	w.connections++
	conn := w.connections
	l.node, l.conn = n, conn
	login := &invitation.Login{
		User: liarDevice.User, Device: liarDevice.Name, Resume: w.IntN(8) > 0, Stamp: l.stamp, MoreWords: w.IntN(4) == 0,
	}
	if w.IntN(4) == 0 {
		login.Stamp, login.MissedWelcomes = w.Uint64()>>w.IntN(64), w.Uint32()>>w.IntN(32)
	}
	for range w.IntN(4) {
		login.Words = append(login.Words, l.anyWord())
	}
	w.scripted[conn] = func(d *protocol.Down) {
		if d.Welcome != nil {
			l.stamp = d.Welcome.Stamp
		}
	}
	w.log("the liar connects to %s: %+v", n.name(), login)
	w.inOrder(l, conn, w.ms(1, 10), onNode{n, func() { n.connect(liarDevice, conn, 0, login) }})
}

// flood makes more calls than the send rate allows, and claims that they were made before.
func (l *liar) flood() {
	l.floodAt = l.world.now
	for i := range 3 * config.SendBurst {
		send := protocol.Call{
			Request: protocol.Send, Key: fmt.Sprint("flood", i), Callee: invitation.User(fmt.Sprint("u", i)),
		}
		send.Timers = invitation.Timers{
			NoResponse: time.Second, Expire: time.Second, Grace: time.Second, Linger: 10 * time.Second,
		}
		if i%2 == 0 {
			l.say(&protocol.Up{Word: &invitation.Word{ID: l.id(&send), Side: invitation.Caller, Kind: invitation.WordSent}})
		}
		l.request(l.anySend(send))
	}
}

func (l *liar) request(call protocol.Call) {
	l.requests++
	call.RequestID = l.requests
	l.world.log("the liar requests %v of %s %s %+v", call.Request, shortID(call.About(liarDevice.User, liarDevice.Name)),
		call.Callee, call.Resumed)
	l.say(&protocol.Up{Call: &call})
}

func (l *liar) say(up *protocol.Up) {
	w, n, conn := l.world, l.node, l.conn
	if n == nil {
		return
	}
	if up.Word != nil {
		w.log("the liar reports of %s %+v", shortID(up.Word.ID), *up.Word)
	}
	w.inOrder(l, conn, w.ms(1, 10), onNode{n, func() { n.FromDevice(liarDevice, conn, up) }})
}

// anySend returns a send that may claim to be resumed in any state.
func (l *liar) anySend(send protocol.Call) protocol.Call {
	w := l.world
	if w.IntN(3) > 0 {
		send.Resumed = &protocol.Resumed{Local: invitation.LocalState(w.IntN(3)), Remaining: l.anyTime()}
		if w.IntN(3) == 0 {
			send.Resumed.Confirmed = l.anyDevice()
		}
	}
	return send
}

// anyID returns the id of one of its own calls, of the call to it, or of a call between other users.
func (l *liar) anyID() invitation.ID {
	w := l.world
	switch kind := w.IntN(6); {
	case kind == 0 && len(w.calls) > 0:
		return w.calls[w.IntN(len(w.calls))].id
	case kind <= 2:
		for id, d := range l.dealings {
			if d.caller != nil { // there is one at most
				return id
			}
		}
	}
	return l.id(&l.sends[w.IntN(len(l.sends))])
}

func (l *liar) anyWord() invitation.Word {
	w := l.world
	word := invitation.Word{ID: l.anyID(), Side: invitation.Caller}
	if d := l.dealings[word.ID]; d != nil && d.caller != nil || w.IntN(6) == 0 { // mostly the side that it has
		word.Side = invitation.Callee
	}
	if w.IntN(10) == 0 {
		word.Side = invitation.Caller
	}
	switch kind, caller := w.IntN(3), word.Side == invitation.Caller; {
	case kind == 0 && caller:
		word.Kind, word.Remaining = invitation.WordSent, l.anyTime()
	case kind == 1 && caller:
		word.Kind, word.Named = invitation.WordConfirmed, l.anyDevice()
	case caller:
		word.Kind, word.Local = invitation.WordDone, invitation.LocalAcceptedByRemote+invitation.LocalState(w.IntN(4))
	case kind == 0:
		word.Kind, word.Remaining = invitation.WordSeen, l.anyTime()
	case kind == 1:
		word.Kind, word.Remaining, word.Response = invitation.WordAccepting, l.anyTime(), "lie"
	default:
		word.Kind, word.Remote = invitation.WordDone, invitation.RemoteRefused+invitation.RemoteState(w.IntN(4))
	}
	return word
}

func (l *liar) anyDevice() invitation.Device {
	return []invitation.Device{"d0", "d1", "invented", invitation.Agent}[l.world.IntN(4)]
}

func (l *liar) anyTime() time.Duration {
	w := l.world
	return []time.Duration{0, time.Millisecond, w.ms(1, 60_000), invitation.MaxTimer}[w.IntN(4)]
}
