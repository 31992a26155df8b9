package gateway

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

const (
	maxQueries = 256 // concurrent requests of all connections; presence queries have the same limit of their own
	// queryTimeout bounds the hook of a request that only reads.
	queryTimeout = time.Second
	// historyTimeout is longer, because the hook waits for the record of a call that has just ended.
	historyTimeout = 3 * time.Second
	// iceTimeout is half of the time for which the SDKs wait for their servers.
	iceTimeout = 5 * time.Second
	// changeTimeout bounds a request that may change something, including its wait for earlier requests. It is longer than
	// queryTimeout, because a change travels to the user's owner and from there to a second node.
	changeTimeout = 3 * time.Second
)

const defaultPresenceRate = 2

// queryRate returns how many queries per second a user may send, according to Config.PresenceRate.
func queryRate(presence int) int {
	if presence < 0 {
		return defaultPresenceRate
	}
	return presence
}

// A task is a request that the gateway answers without the device's home.
type task struct {
	name    string         // for errors
	empty   wire.ReplyBody // the body of a reply with an error
	enabled bool           // the gateway has the hook
	invalid bool           // the arguments are malformed
	// ordered means that the request waits for the earlier ordered requests of its WebSocket.
	ordered bool
	// repeated means that a request above a rate limit is answered with Unavailable, so that the device repeats it.
	repeated bool
	// anySize means that a frame above Config.MaxFrame is handled by its outline. Otherwise such a frame is invalid.
	anySize bool
	// urgent means that the media of a call waits for the request, which costs almost nothing. Only the rate of frames
	// limits it, so that neither other queries nor an overload delay it.
	urgent bool
	// isPresence means that the request is counted apart from the others, so that polling apps cannot displace an add.
	isPresence bool
	// minAge is the age that the WebSocket must reach before the request runs.
	minAge  time.Duration
	timeout time.Duration
	// run calls the hook. The caller fills in the reply's id, and the defaults of its body and of RetryAfter.
	run func(context.Context) wire.Reply
	// notAdmitted, if set, is called instead of run if a rate limit or an overload rejects the request.
	notAdmitted func(invitation.CallError, invitation.Cause)
}

// task is the table of all requests.
func (g *Gateway) task(user invitation.User, device invitation.Device, body wire.RequestBody) task {
	switch q := body.(type) {
	case wire.PresenceQuery:
		return task{
			name: "presence", empty: wire.Presence{}, enabled: g.config.Presence != nil, isPresence: true,
			invalid: !invitation.ValidPresenceQuery(q.Users), anySize: true, timeout: hooksTimeout + queryTimeout,
			run: func(ctx context.Context) wire.Reply { return wire.Reply{Body: g.presence(ctx, user, q)} },
		}
	case wire.MissedQuery:
		if q.Delete != nil {
			return g.deleteTask(user, device, q)
		}
		if !q.MarkSeen.IsZero() {
			return task{
				name: "marking missed calls", empty: wire.Missed{}, enabled: g.config.Missed != nil && g.config.MarkSeen != nil,
				timeout: changeTimeout, run: func(ctx context.Context) wire.Reply { return g.missed(ctx, user, device, q) },
			}
		}
		return task{ // without anySize, because the outline of a deletion looks like this query
			name: "missed calls", empty: wire.Missed{}, enabled: g.config.Missed != nil, timeout: queryTimeout,
			run: func(ctx context.Context) wire.Reply { return g.missed(ctx, user, device, q) },
		}
	case wire.HistoryQuery:
		return task{
			name: "history", empty: wire.History{}, enabled: g.config.History != nil, timeout: historyTimeout,
			run: func(ctx context.Context) wire.Reply { return g.history(ctx, user, q) },
		}
	case wire.CallsQuery:
		return task{
			name: "ongoing calls", empty: wire.OngoingCalls{}, enabled: g.config.OngoingCalls != nil, timeout: queryTimeout,
			minAge: handOverTime, run: func(ctx context.Context) wire.Reply { return g.ongoingCalls(ctx, user) },
		}
	case wire.Add:
		return g.addTask(user, device, &q.Add)
	case wire.ICEQuery:
		return task{
			name: "ICE servers", empty: wire.ICE{}, enabled: g.hasICE(), urgent: true, timeout: iceTimeout,
			run: func(ctx context.Context) wire.Reply { return g.ice(ctx, user) },
		}
	case wire.DoNotDisturb:
		return task{
			name: "do-not-disturb", empty: wire.DoNotDisturbState{}, enabled: g.config.DoNotDisturb != nil,
			invalid: q.Set != nil && !invitation.ValidText(q.Set.Response, invitation.MaxResponse),
			ordered: true, timeout: changeTimeout,
			run: func(ctx context.Context) wire.Reply { return g.doNotDisturb(ctx, user, q) },
		}
	case wire.PushRequest:
		return task{
			name: "push", empty: wire.PushAnswer{}, enabled: g.config.Push != nil, ordered: true, timeout: changeTimeout,
			run: func(ctx context.Context) wire.Reply { return g.push(ctx, user, device, q) },
		}
	}
	panic(fmt.Sprintf("gateway: the table of requests lacks %T", body))
}

// admitTask returns the reply if the task is rejected. Otherwise the caller must call runTask. over is the time by
// which the request exceeds a rate limit.
func (g *Gateway) admitTask(t task, over time.Duration) (rejection wire.Reply, admitted bool) {
	rejection, admitted = g.checkAdmission(t, over)
	switch {
	case admitted || t.notAdmitted == nil:
	case over > 0:
		t.notAdmitted(invitation.LimitExceeded, invitation.FrameRate)
	default:
		t.notAdmitted(invitation.Unavailable, invitation.NodeBusy)
	}
	return rejection, admitted
}

func (g *Gateway) checkAdmission(t task, over time.Duration) (rejection wire.Reply, admitted bool) {
	switch {
	case t.invalid:
		return wire.Reply{Error: invitation.InvalidArgument}, false
	case over > 0 && t.repeated:
		return wire.Reply{Error: invitation.Unavailable, RetryAfter: over}, false
	case over > 0:
		return wire.Reply{Error: invitation.LimitExceeded, RetryAfter: over}, false
	case t.enabled && t.urgent: // admitted without the limits below
	case !t.enabled || g.shed.rejects(g.now()):
		return wire.Reply{Error: invitation.Unavailable}, false
	case g.running(t).Add(1) > maxQueries:
		g.running(t).Add(-1)
		return wire.Reply{Error: invitation.Unavailable}, false
	}
	return wire.Reply{}, true
}

// running returns the counter of the requests that share a limit with t.
func (g *Gateway) running(t task) *atomic.Int64 {
	if t.isPresence {
		return &g.presenceQueries
	}
	return &g.queries
}

// runTask runs an admitted task. An ordered task does not begin after its time has run out.
func (g *Gateway) runTask(ctx context.Context, t task) wire.Reply {
	if !t.urgent {
		defer g.running(t).Add(-1)
	}
	reply := wire.Reply{Error: invitation.Unavailable}
	if !t.ordered || ctx.Err() == nil {
		g.recoverHooks(func() { reply = t.run(ctx) })
	}
	return reply
}

// request answers a request of a WebSocket, in its own goroutine. over is the time by which the frame exceeds the rate
// limit. large means that r is only the outline of a frame above Config.MaxFrame.
func (c *conn) request(r *wire.Request, over time.Duration, large bool) {
	t := c.g.task(c.user, c.device, r.Body)
	send := func(reply wire.Reply) {
		reply.ID = r.ID
		if reply.Error != invitation.OK {
			reply.Body = t.empty
		}
		if reply.Error == invitation.Unavailable {
			reply.RetryAfter = cmp.Or(reply.RetryAfter, c.g.config.RetryAfter)
		}
		c.send(wire.ServerFrame{Reply: &reply})
	}
	if large && !t.anySize {
		send(wire.Reply{Error: invitation.InvalidArgument, Message: c.g.tooLarge()})
		return
	}
	if over <= 0 && !t.urgent {
		over = c.g.admission.countQuery(c.g.now(), c.user)
	}
	if wait := c.opened.Add(t.minAge).Sub(c.g.now()); wait > 0 && over <= 0 {
		time.AfterFunc(wait, func() { c.startTask(t, 0, send) })
		return
	}
	c.startTask(t, over, send)
}

func (c *conn) startTask(t task, over time.Duration, send func(wire.Reply)) {
	if rejection, admitted := c.g.admitTask(t, over); !admitted {
		send(rejection)
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), t.timeout)
	run := func() {
		defer cancel()
		send(c.g.runTask(ctx, t))
	}
	if t.ordered {
		c.g.inOrder.start(c.id, run)
	} else {
		go run()
	}
}

// Request answers a request of an in-process connection, and takes at most the timeout of its row in the table.
//
// The error is an invitation.CallError, and may wrap an [*invitation.Refusal]. It is LimitExceeded above
// Config.LocalRate. It is Unavailable if the node is overloaded or another node was just lost. The caller should then
// retry after a second, and a change may or may not have taken effect. The error is [errors.ErrUnsupported] if Config
// lacks the request's hook. Once the connection has ended, it is the error of [Local.Say].
func (l *Local) Request(ctx context.Context, body wire.RequestBody) (wire.ReplyBody, error) {
	if err := l.err(); err != nil {
		return nil, err
	}
	t := l.g.task(l.user, l.device, body)
	// A presence query without its hook is answered with Unavailable.
	if !t.enabled && !t.isPresence {
		return nil, fmt.Errorf("gateway: %s: %w", t.name, errors.ErrUnsupported)
	}
	over := time.Duration(0)
	if rate := l.g.config.LocalRate; rate > 0 {
		over = l.countCall(rate)
	}
	reply, admitted := l.g.admitTask(t, over)
	if admitted {
		ctx, cancel := context.WithTimeout(ctx, t.timeout)
		defer cancel()
		reply = l.g.runTask(ctx, t)
	}
	if refusal := reply.Refusal(); refusal != nil {
		return nil, refusedError{reply.Error, refusal}
	}
	return reply.Body, reply.Error.Err()
}

// refusedError is an error code with its cause. Its text leaves out the code's general text, which describes another
// cause for most requests.
type refusedError struct {
	code invitation.CallError
	why  *invitation.Refusal
}

func (e refusedError) Error() string { return "ringfleet: " + e.code.String() + ": " + e.why.Error() }

func (e refusedError) Unwrap() []error { return []error{e.code, e.why} }

// requestOrder runs the requests of each connection one after the other, so that a device which sets do-not-disturb and
// immediately clears it ends up with the later state. maxQueries bounds the requests.
type requestOrder struct {
	mu   sync.Mutex
	last map[uint64]chan struct{} // by connection; closed when its latest request has been answered
}

// start calls f in a new goroutine, after the earlier functions of the connection have returned.
func (o *requestOrder) start(conn uint64, f func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.last == nil {
		o.last = map[uint64]chan struct{}{}
	}
	previous, done := o.last[conn], make(chan struct{})
	o.last[conn] = done
	go func() {
		if previous != nil {
			<-previous
		}
		f()
		close(done)
		o.mu.Lock()
		defer o.mu.Unlock()
		if o.last[conn] == done {
			delete(o.last, conn)
		}
	}()
}

// running returns a channel for each connection with unfinished functions. It is closed when they have returned.
func (o *requestOrder) running() []chan struct{} {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Collect(maps.Values(o.last))
}

// recoverHooks calls f, which calls hooks, and logs their panics.
func (g *Gateway) recoverHooks(f func()) { g.contain("panic while answering a query", f) }

// contain calls f, and reports whether it returned. If f panics, contain counts that and logs it with the message.
func (g *Gateway) contain(message string, f func()) (returned bool) {
	defer func() {
		if fault := recover(); fault != nil {
			g.stats.panics.Add(1)
			g.sampledLog.Log(slog.LevelError, "panic", message, slog.Any("panic", fault),
				slog.String("stack", string(debug.Stack())))
		}
	}()
	f()
	return true
}
