package users

import (
	"context"
	"slices"
	"sync"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/actors/homes"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/node/orders"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/internal/peer/rpc/apierror"
	"github.com/ringfleet/ringfleet/internal/sys/sleep"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// No node knows the tag of a send before may-invite has answered. So each send with a tag then asks the owners of its
// two users for an order of EndCalls. An owner notes the send before it reads the orders, and EndCalls reads these notes
// after it has stored its order. So either the send finds the order, or the order finds the send.
//
// A send without a tag asks nobody. An order that names its id reaches all nodes instead; see stopRing.

const (
	// endSearchTime is how long a send goes on asking an owner that does not answer, or that may lack orders. It covers the
	// takeover of a lost node. The send itself waits only for directoryTimeout.
	endSearchTime = 30 * time.Second
	// firstEndRetry is the pause before the second question. It doubles after each question, up to maxEndRetry.
	firstEndRetry = 100 * time.Millisecond
	maxEndRetry   = 2 * time.Second

	// passTime is how long an owner keeps the note of a send. After it the homes and the directory have the invitation.
	passTime = 10 * time.Second
	// maxPassed bounds the notes. Above it the oldest note is dropped.
	maxPassed = 100_000
)

// SendEnded implements gateway.Backend for a device on this node. If an owner is slow, the send goes on, and is stopped
// as soon as that owner has answered. ctx bounds that search.
func (u *Users) SendEnded(ctx context.Context, d facts.Device, send *protocol.Call) bool {
	if send.Tag == "" {
		return u.Homes.Stopped(d, send)
	}
	search := endSearch{
		terms: send.Parties(d.User, d.Name), askedAt: u.firstAskedAt(send), mayHaveRung: send.Continues(),
	}
	users := [...]invitation.User{d.User, send.Callee}
	firstAnswers := make(chan struct{}, len(users))
	for _, user := range users {
		go u.searchEnd(ctx, user, search, sync.OnceFunc(func() { firstAnswers <- struct{}{} }))
	}
	timeout := time.NewTimer(directoryTimeout)
	defer timeout.Stop()
	for range users {
		select {
		case <-firstAnswers:
		case <-timeout.C:
			return u.Homes.Stopped(d, send)
		}
	}
	return u.Homes.Stopped(d, send)
}

// CheckRecovered implements homes.CallOptions.Recovered. ctx bounds the search that it starts.
func (u *Users) CheckRecovered(ctx context.Context, t *protocol.Terms, age time.Duration) {
	search := endSearch{terms: t, askedAt: u.WallClock().Add(-age), mayHaveRung: true}
	for _, user := range []invitation.User{t.Caller, t.Callee} {
		go u.searchEnd(ctx, user, search, func() {})
	}
}

// endSearch is an invitation of this node that an order may have ended.
type endSearch struct {
	terms       *protocol.Terms
	askedAt     time.Time // by this node's wall clock
	mayHaveRung bool      // the send has gone on, here or on another node
}

// searchEnd asks the owner of one of an invitation's users until the answer is certain, and stops the invitation if
// there is an order for it. It calls answered once the send may go on, or has been stopped.
func (u *Users) searchEnd(ctx context.Context, user invitation.User, s endSearch, answered func()) {
	defer answered()
	ctx, cancel := context.WithTimeout(ctx, endSearchTime)
	defer cancel()
	ids, began := s.terms.IDs(), time.Now()
	query := &peerpb.EndQuery{User: string(user), InvitationId: ids[0][:], Tag: s.terms.Tag, Node: u.Self}
	if len(ids) > 1 {
		query.CallId = ids[1][:]
	}
	for pause := firstEndRetry; ; pause = min(2*pause, maxEndRetry) {
		response, err := u.Remote.Follow(ctx, invitation.ShardOf(user), rpc.FindEnd, query)
		if connect.CodeOf(err) == connect.CodeUnimplemented { // no node takes EndCalls while that owner is a member
			return
		}
		s.mayHaveRung = s.mayHaveRung || time.Since(began) >= directoryTimeout
		end, _ := response.(*peerpb.FoundEnd)
		// The order travels with its age, because the clocks of the two nodes need not agree.
		orderedAt := u.WallClock().Add(-time.Duration(end.GetAgeUs()) * time.Microsecond)
		applies := end.GetNamed() || !orderedAt.Before(s.askedAt)
		if end.GetFound() && applies {
			_, _, _ = u.Homes.StopInvitation(ctx, homes.Stop{ID: s.terms.ID, User: user}) // it notes the id in any case
			answered()
			if s.mayHaveRung { // the call may have been answered
				u.endElsewhere(ctx, end.GetText(), sidesOf(s.terms))
			}
			return
		}
		if err == nil && !end.GetIncomplete() {
			return
		}
		answered()
		s.mayHaveRung = true
		if !sleep.For(ctx, pause) {
			return
		}
	}
}

// firstAskedAt returns the latest time at which may-invite can have been asked about a send for the first time. A
// device that resumes its invitation on another node causes a second question. The first question was asked before the
// invitation's present stage began.
func (u *Users) firstAskedAt(send *protocol.Call) time.Time {
	askedAt, r := time.UnixMilli(send.AskedAt), send.Resumed
	if !send.Continues() || r.Remaining == 0 {
		return askedAt
	}
	timers := send.Timers.Or(u.Timers)
	stage := timers.NoResponse
	switch {
	case r.Confirmed != "":
		stage = timers.AcceptWindow
	case r.Local == invitation.LocalReceivedByRemote:
		stage = timers.Expire
	}
	return askedAt.Add(-max(stage-r.Remaining, 0))
}

// findEnd handles [rpc.FindEnd].
func (u *Users) findEnd(_ context.Context, q *peerpb.EndQuery) (*peerpb.FoundEnd, error) {
	if len(q.GetInvitationId()) != len(invitation.ID{}) {
		return nil, apierror.Call(invitation.InvalidArgument, "the id of an invitation is malformed")
	}
	user, ids := invitation.User(q.GetUser()), []invitation.ID{invitation.ID(q.GetInvitationId())}
	if len(q.GetCallId()) == len(invitation.ID{}) {
		ids = append(ids, invitation.ID(q.GetCallId()))
	}
	u.passed.add(passedSend{user: user, tag: q.GetTag(), ids: ids, node: q.GetNode(), at: time.Now()})

	hasReplicas := u.Peers.HasReplicas() || u.Homes.Complete()
	out := &peerpb.FoundEnd{Incomplete: !hasReplicas || !u.Orders.EndsLoaded()}
	if end, age := u.Orders.FindEnd(user, q.GetTag(), ids...); end != nil {
		out.Found, out.Named = true, end.Tag == ""
		out.AgeUs, out.Text = age.Microseconds(), end.Text
	}
	return out, nil
}

// passedSend is the note of a send that has asked for the orders of a user.
type passedSend struct {
	user invitation.User
	tag  string
	ids  []invitation.ID // see [protocol.Terms.IDs]
	node string
	at   time.Time
}

// passedSends are the notes of the last passTime. The zero value is empty.
type passedSends struct {
	mu    sync.Mutex
	notes []passedSend // the oldest first
}

func (p *passedSends) add(s passedSend) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.expire()
	p.notes = append(p.notes, s)
}

// of returns the sends of a user that an order is for.
func (p *passedSends) of(user invitation.User, end *orders.End) (rings []ring) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.expire()
	for i := range p.notes {
		if s := &p.notes[i]; s.user == user && matches(end, s.tag, s.ids...) {
			rings = append(rings, ring{id: s.ids[0], node: s.node})
		}
	}
	return slices.Compact(rings)
}

// expire drops the old notes, and makes room for one more. The caller holds p.mu.
func (p *passedSends) expire() {
	for len(p.notes) > 0 {
		if len(p.notes) < maxPassed && time.Since(p.notes[0].at) < passTime {
			return
		}
		p.notes[0] = passedSend{}
		p.notes = p.notes[1:]
	}
}
