package livekit

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// The event of one home is not enough to cut somebody's media. That home may be outdated, and a member may have
// returned since. So a review first asks the homes that have the call now.

const (
	// recoveryTime is how long devices get to bring a call back that no home knows, after a node has started or left.
	recoveryTime = 2 * time.Minute
	// lagTime is how long a home that contradicts an event may take to learn of it.
	lagTime = 10 * time.Second
	// consentTime is how long a user may be in a room before may-invite has allowed that user with all its members.
	consentTime = 2 * time.Second
)

// cause is why a user or a room is reviewed.
type cause uint8

const (
	joined  cause = iota + 1 // the user has connected to the room
	lost                     // a home has given up the user or the call
	left                     // somebody has ended the stay or the call on purpose
	removed                  // the back end has removed the user, which is final
)

func causeOf(end *protocol.CallEnd) cause {
	if end.Reason == invitation.CallLost {
		return lost
	}
	return left
}

// verdict is what the homes say about a user or a room.
type verdict uint8

const (
	undecided verdict = iota
	inUse
	obsolete
)

// review disconnects a user who has no seat, or deletes a room whose call is over.
func (r *Rooms) review(ctx context.Context, t task, age time.Duration) (done bool) {
	judge := r.judgeUser
	if t.user == "" {
		judge = r.judgeRoom
	}
	switch v, err := judge(ctx, t, age); {
	case !r.succeeded(t, err), v == undecided:
		return false
	case v == inUse:
		return t.cause == joined || age >= lagTime
	case t.user == "":
		return r.succeeded(t, r.server.destroy(ctx, t.room))
	}
	return r.succeeded(t, r.server.remove(ctx, t.room, t.user))
}

func (r *Rooms) judgeUser(ctx context.Context, t task, age time.Duration) (verdict, error) {
	if t.cause == removed {
		return obsolete, nil
	}
	switch own, err := r.config.Calls.Seats(ctx, t.user, t.room); {
	case err != nil:
		return undecided, err
	case len(own) > 0:
		return inUse, nil
	case t.cause == left:
		return obsolete, nil
	}
	// The user's node may be lost. In that case the other members keep the seat.
	switch seats, err := r.seats(ctx, t.room); {
	case err != nil, len(seats) == 0 && r.recovering():
		return undecided, err
	case slices.Contains(seats, t.user):
		return r.judgeKeptSeat(ctx, t, age)
	}
	return obsolete, nil
}

// judgeKeptSeat judges a user whose seat only the other members confirm. A user who comes back with an old token has
// such a seat until may-invite has answered.
func (r *Rooms) judgeKeptSeat(ctx context.Context, t task, age time.Duration) (verdict, error) {
	if t.cause != joined || age < consentTime {
		return undecided, nil
	}
	if waits, err := r.config.Calls.AwaitsRoom(ctx, t.user); !waits {
		return undecided, err
	}
	return obsolete, nil
}

func (r *Rooms) judgeRoom(ctx context.Context, t task, _ time.Duration) (verdict, error) {
	switch seats, err := r.seats(ctx, t.room); {
	case len(seats) > 0:
		return inUse, nil
	case err != nil, t.cause == lost && r.recovering():
		return undecided, err
	}
	return obsolete, nil
}

// seats returns who has a seat according to the home of any user in a room. The result may have duplicates. A failed
// lookup is an error only if no other home knows the call.
func (r *Rooms) seats(ctx context.Context, room string) (all []invitation.User, err error) {
	users, err := r.server.users(ctx, room)
	for _, user := range users {
		seats, failed := r.config.Calls.Seats(ctx, user, room)
		all, err = append(all, seats...), cmp.Or(err, failed)
	}
	if len(all) > 0 {
		return all, nil
	}
	return nil, err
}

func (r *Rooms) recovering() bool {
	return time.Since(r.started) < recoveryTime || r.config.ChangedWithin(recoveryTime)
}
