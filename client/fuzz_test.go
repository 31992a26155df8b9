package client

import (
	"context"
	"io"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// fuzzRun decodes the fuzz data as any sequence of the node's messages and the application's method calls. It checks
// that nothing panics or hangs, that every invitation's events are in order, and that this device's reports do not
// contradict each other.
type fuzzRun struct {
	t      *testing.T
	data   []byte
	node   *scriptedNode
	client *Client
	ctx    context.Context

	locals  []*LocalInvitation
	remotes []*RemoteInvitation
	calls   []*protocol.Call
	ids     []invitation.ID
	reports []invitation.Word

	mu     sync.Mutex
	events []Event
}

func (x *fuzzRun) byte() byte {
	if len(x.data) == 0 {
		return 0
	}
	b := x.data[0]
	x.data = x.data[1:]
	return b
}

func pick[T any](x *fuzzRun, all []T) (one T, ok bool) {
	if len(all) == 0 {
		return one, false
	}
	return all[int(x.byte())%len(all)], true
}

func (x *fuzzRun) run() {
	for len(x.data) > 0 {
		x.step()
		synctest.Wait()
		x.collect()
	}
}

// collect records what the client has sent.
func (x *fuzzRun) collect() {
	if x.node.dials() == 0 {
		return
	}
	for _, up := range x.node.lastLink().takeSent() {
		switch {
		case up.Call != nil:
			x.calls = append(x.calls, up.Call)
		case up.Word != nil:
			x.reports = append(x.reports, *up.Word)
		}
	}
}

// callAsync calls a method of the client, with a timeout from data.
func (x *fuzzRun) callAsync(do func(ctx context.Context) error) {
	ctx, cancel := context.WithTimeout(x.ctx, time.Duration(x.byte())*100*time.Millisecond+1)
	go func() {
		defer cancel()
		_ = do(ctx) // any result is allowed
	}()
}

func (x *fuzzRun) step() {
	x.client.mu.Lock()
	out := x.client.phase == idle
	x.client.mu.Unlock()
	if out && x.byte()%4 != 0 {
		_ = x.client.Login(x.ctx)
	}
	switch op := x.byte(); op % 16 {
	case 0, 1:
		l := x.client.NewLocalInvitation("bob")
		x.locals = append(x.locals, l)
		x.callAsync(l.Send)
	case 2:
		if l, ok := pick(x, x.locals); ok {
			x.callAsync(l.Cancel)
		}
	case 3:
		if r, ok := pick(x, x.remotes); ok {
			x.callAsync(func(ctx context.Context) error { return r.Accept(ctx, "yes") })
		}
	case 4:
		if r, ok := pick(x, x.remotes); ok {
			x.callAsync(func(ctx context.Context) error { return r.Refuse(ctx, "no") })
		}
	case 5:
		time.Sleep(time.Duration(x.byte()) * 100 * time.Millisecond)
	case 6:
		x.sessionStep()
	case 7, 8, 9, 10:
		x.answer()
	default:
		n := x.notice()
		x.receive(protocol.Down{Notice: &n})
	}
}

func (x *fuzzRun) sessionStep() {
	ends := []invitation.End{
		invitation.EndShutdown, invitation.EndRemoteLogin, invitation.EndIdle, invitation.EndUnauthorized,
	}
	switch x.byte() % 8 {
	case 0:
		end, _ := pick(x, ends)
		x.receive(protocol.Down{Ending: &protocol.Ending{End: end}})
	case 1, 2, 3:
		if x.node.dials() > 0 {
			x.node.lastLink().receiver.Lost(io.EOF)
		}
	case 4:
		b := x.byte()
		x.receive(protocol.Down{Welcome: &protocol.Welcome{Stamp: uint64(b)}})
	case 5:
		n := x.notice()
		x.receive(protocol.Down{Retell: &protocol.Retell{ID: n.ID, Side: n.Side}})
	case 6:
		ctx, cancel := context.WithTimeout(x.ctx, time.Second)
		_ = x.client.Logout(ctx)
		cancel()
	default:
		_ = x.client.Login(x.ctx)
	}
}

func (x *fuzzRun) receive(down protocol.Down) {
	if x.node.dials() > 0 {
		x.node.lastLink().receiver.Receive(down)
	}
}

func (x *fuzzRun) answer() {
	call, ok := pick(x, x.calls)
	if !ok {
		return
	}
	a := protocol.Answer{RequestID: call.RequestID, ID: call.ID}
	if call.Request == protocol.Send {
		a.ID = invitation.NewID("alice", "phone", call.Key)
		x.ids = append(x.ids, a.ID)
	}
	if b := x.byte(); b < 100 {
		a.Error = invitation.Codes[int(b)%len(invitation.Codes)].Error
		a.RetryAfter = time.Duration(b) * time.Second
	}
	if x.byte() < 100 {
		n := x.notice()
		if call.Request == protocol.Send {
			n.ID, n.Side = a.ID, invitation.Caller
		}
		a.Notice = &n
	}
	x.receive(protocol.Down{Answer: &a})
}

func (x *fuzzRun) notice() protocol.Notice {
	n := protocol.Notice{ID: invitation.ID{15: x.byte() % 8}, Side: invitation.Side(x.byte() % 4), Peer: "bob"}
	if b := x.byte(); b < 150 {
		if id, ok := pick(x, x.ids); ok {
			n.ID, n.Side = id, invitation.Caller
		}
	}
	state, flags := x.byte(), x.byte()
	n.Local = invitation.LocalState(state % invitation.LocalStates)
	n.Remote = invitation.RemoteState(state % invitation.RemoteStates)
	n.Verdict, n.Settled = flags&1 != 0, flags&2 != 0
	if flags&12 == 0 {
		n.Confirm = invitation.Device([]string{"desk", "car"}[flags>>4&1])
	}
	n.Remaining = time.Duration(flags) * time.Second
	return n
}

// check checks the events and reports.
func (x *fuzzRun) check() {
	type object struct {
		l *LocalInvitation
		r *RemoteInvitation
	}
	ended, begun := map[object]bool{}, map[object]bool{}
	for _, ev := range x.events {
		o := object{ev.Local, ev.Remote}
		switch {
		case ev.Kind >= SessionConnected:
			continue
		case ev.Kind == RequestRejected:
		case ended[o]:
			x.t.Errorf("%v after the end", ev.Kind)
		case ev.Kind.Terminal():
			ended[o] = true
		case begun[o]:
			x.t.Errorf("%v twice", ev.Kind)
		default:
			begun[o] = true
		}
		if ev.Remote != nil && !begun[o] {
			x.t.Errorf("%v before RemoteInvitationReceived", ev.Kind)
		}
	}
	type party struct {
		id   invitation.ID
		side invitation.Side
	}
	confirmed, accepted, other := map[party]invitation.Device{}, map[party]bool{}, map[party]bool{}
	for _, w := range x.reports {
		p := party{w.ID, w.Side}
		switch {
		case w.Kind == invitation.WordConfirmed:
			if was := confirmed[p]; was != "" && was != w.Named || other[p] {
				x.t.Errorf("confirmed %v after %v, ended %v", w.Named, was, other[p])
			}
			confirmed[p] = w.Named
		case w.Kind == invitation.WordDone && w.Side == invitation.Callee:
			accepted[p] = accepted[p] || w.Remote == invitation.RemoteAccepted
			other[p] = other[p] || w.Remote != invitation.RemoteAccepted
			if accepted[p] && other[p] {
				x.t.Errorf("the callee's device reported accepted and %v", w.Remote)
			}
		case w.Kind == invitation.WordDone:
			other[p] = true
		}
	}
	x.client.mu.Lock()
	defer x.client.mu.Unlock()
	if n := x.client.live.n; n > x.client.options.MaxInvitations {
		x.t.Errorf("%d live", n)
	}
	if n := x.client.ended.n; n > x.client.options.MaxEnded {
		x.t.Errorf("%d ended", n)
	}
	if n := x.client.byID.len(); n > x.client.live.n+x.client.ended.n {
		x.t.Errorf("%d registered, %d live, %d ended", n, x.client.live.n, x.client.ended.n)
	}
	for l := x.client.live.first; l != nil; l = l.next {
		if l.terminal() {
			x.t.Error("an ended invitation in the live list")
		}
	}
}

func play(t *testing.T, data []byte) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		x := &fuzzRun{t: t, data: data, node: new(scriptedNode), ctx: ctx}
		x.client = New(x.node, Options{
			User: "alice", Device: "phone", MaxInvitations: 20, MaxEnded: 10, Linger: time.Minute,
			observer: func(observation) {},
			OnEvent: func(ev Event) {
				x.mu.Lock()
				defer x.mu.Unlock()
				x.events = append(x.events, ev)
				if ev.Kind == RemoteInvitationReceived {
					x.remotes = append(x.remotes, ev.Remote)
				}
			},
		})
		if data[0]%8 != 0 {
			_ = x.client.Login(ctx)
		}
		x.run()
		synctest.Wait()
		x.check()
		cancel()
		synctest.Wait()
		_ = x.client.Close()
	})
}

func FuzzEngine(f *testing.F) {
	f.Add([]byte{1, 0, 7, 0, 255, 255, 12, 0, 0, 0, 0, 2, 0, 12, 0, 0, 0, 0, 2, 16, 12, 0, 0, 0, 0, 3, 1})
	f.Add([]byte{1, 12, 1, 2, 255, 1, 0, 3, 0, 7, 0, 255, 255, 12, 1, 2, 255, 4, 0})
	f.Fuzz(func(t *testing.T, data []byte) {
		if len(data) > 0 && len(data) < 4_000 {
			play(t, data)
		}
	})
}

// TestChaos runs a fuzzRun with random data. A failure names its seed.
func TestChaos(t *testing.T) {
	for seed := range uint64(500) {
		random := rand.New(rand.NewPCG(seed, 0))
		data := make([]byte, 1_500)
		for i := range data {
			data[i] = byte(random.Uint32())
		}
		play(t, data)
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
}
