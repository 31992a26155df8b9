package invitation_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/internal/verify/sim/play"
	"github.com/ringfleet/ringfleet/invitation"
)

// A line is the cheapest pair of devices possible, so the cost of a call here is a lower bound.
type line struct {
	host     *play.Cluster
	local    device.Local
	remote   device.Remote
	queue    []func()
	requests uint64
	calls    int
	keys     []string
	messages int // given to a machine
}

// The connections of the two devices.
const (
	aliceConn uint64 = 1
	bobConn   uint64 = 2
)

var deviceOf = map[uint64]facts.Device{aliceConn: {User: "alice", Name: "phone"}, bobConn: {User: "bob", Name: "phone"}}

func newLine(calls int) *line {
	l := &line{}
	for i := range calls {
		l.keys = append(l.keys, fmt.Sprintf("send-key-of-128-bits-%011d", i))
	}
	l.host = play.New(mono.Time(time.Hour), session.Config{SendRate: 1e12, SendBurst: 1 << 30}.WithDefaults(),
		play.Carrier{
			Inside:   l.later,
			Between:  func(_ *facts.Message, arrive func()) { l.later(arrive) },
			ToDevice: func(conn uint64, down protocol.Down) { l.later(func() { l.hear(conn, down) }) },
		})
	for _, conn := range []uint64{aliceConn, bobConn} {
		d := deviceOf[conn]
		l.host.Connect(d, 1, conn, &invitation.Login{User: d.User, Device: d.Name})
	}
	l.run()
	return l
}

func (l *line) later(arrive func()) { l.queue = append(l.queue, arrive) }

// run delivers until nothing is on its way.
func (l *line) run() {
	for i := 0; i < len(l.queue); i++ {
		l.messages++
		l.queue[i]()
	}
	l.queue = l.queue[:0]
}

func (l *line) hear(conn uint64, d protocol.Down) {
	n := d.Notice
	if d.Answer != nil {
		n = d.Answer.Notice
	}
	switch {
	case n == nil:
	case n.Side == invitation.Caller:
		l.say(conn, l.local.Notice(n), n.ID)
	default:
		l.say(conn, l.remote.Notice(n), n.ID)
	}
}

// say passes a message of a device to its home.
func (l *line) say(conn uint64, out device.Output, id invitation.ID) {
	say := func(up *protocol.Up) { l.later(func() { l.host.FromDevice(deviceOf[conn], conn, up) }) }
	if out.Word.Kind != invitation.NoWord {
		say(&protocol.Up{Word: &out.Word})
	}
	if out.Request != protocol.NoRequest {
		l.requests++
		call := &protocol.Call{Request: out.Request, RequestID: l.requests, ID: id}
		if out.Request == protocol.Send {
			call.Key, call.Callee, call.Content = l.keys[l.calls], "bob", "lunch?"
		}
		say(&protocol.Up{Call: call})
	}
}

// call makes a whole call: send, ring, and the given request, until both devices have reported the outcome.
func (l *line) call(b testing.TB, request protocol.Request) {
	l.local, l.remote = device.Local{}, device.Remote{}
	out, _ := l.local.Send()
	l.say(aliceConn, out, invitation.ID{})
	l.run()
	switch request {
	case protocol.Accept:
		out, _ = l.remote.Accept()
		l.say(bobConn, out, l.remote.ID())
	case protocol.Refuse:
		out, _ = l.remote.Refuse()
		l.say(bobConn, out, l.remote.ID())
	default:
		out, _ = l.local.Cancel()
		l.say(aliceConn, out, l.local.ID())
	}
	l.run()
	l.calls++
	if l.host.Invitations() != 0 || !l.local.Settled() || !l.remote.Settled() {
		b.Fatalf("a call that is not over: %s, %s", l.local.State(), l.remote.State())
	}
}

// BenchmarkWholeCall is a whole call through all machines: no actors, no encoding.
func BenchmarkWholeCall(b *testing.B) {
	for _, request := range []protocol.Request{protocol.Accept, protocol.Refuse, protocol.Cancel} {
		b.Run(request.String(), func(b *testing.B) {
			l := newLine(b.N)
			l.messages = 0
			b.ReportAllocs()
			b.ResetTimer()
			for range b.N {
				l.call(b, request)
			}
			b.ReportMetric(float64(l.messages)/float64(b.N), "messages/op")
		})
	}
}

// TestMessages checks how many messages a call takes, including the devices' messages and the messages within a node.
func TestMessages(t *testing.T) {
	for request, want := range map[protocol.Request]int{
		protocol.Accept: 26, protocol.Refuse: 23, protocol.Cancel: 23,
	} {
		l := newLine(1)
		l.messages = 0
		l.call(t, request)
		if l.messages != want {
			t.Errorf("%s: %d messages, want %d", request, l.messages, want)
		}
	}
}

// BenchmarkNewID is the derivation of an id, once per send.
func BenchmarkNewID(b *testing.B) {
	b.ReportAllocs()
	for b.Loop() {
		invitation.NewID("alice", "phone", "0123456789abcdef0123456789abcdef")
	}
}

func BenchmarkShardOf(b *testing.B) {
	for b.Loop() {
		invitation.ShardOf("alice")
	}
}
