package gateway

import (
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// A device repeats a Send until the answer reaches it. The transmissions of a Send share the hook's yes or no.
// Otherwise the hook could refuse one and allow another, and a call would ring although its caller has seen it fail.

const (
	// verdictTime is how long a verdict applies to further transmissions. It exceeds a slow round trip. It is below the
	// 5 s after which the nodes take an allowed call for one that never begins.
	verdictTime = 3 * time.Second
	// maxTransmissions bounds the transmissions of one Send that wait for its verdict. The gateway drops further ones.
	maxTransmissions = 16
)

// sendID identifies a Send of a connection, in all of its transmissions.
type sendID struct {
	conn, request uint64
	callee        invitation.User // this and key tell two calls apart if a faulty client gives them one request id
	key           string
}

func idOfSend(conn uint64, send *protocol.Call) sendID {
	return sendID{conn, send.RequestID, send.Callee, send.Key}
}

// verdict is the result of maySend. It has the Send itself, so that a device cannot change the terms of its call
// in a repeat.
type verdict struct {
	up     protocol.Up
	answer protocol.Answer // its Error is OK if the Send may go on
}

// isFinal reports whether later transmissions must get the same verdict.
func (v *verdict) isFinal() bool {
	return v.answer.Error == invitation.OK || v.answer.Error == invitation.Forbidden
}

// recentSends has the Sends that wait for the hook, and the verdicts of the last seconds. The zero value is empty.
type recentSends struct {
	mu       sync.Mutex
	waiting  map[sendID]int // the number of transmissions
	verdicts map[sendID]*verdict
	expiries []expiry // one for each verdict, the earliest first
}

type expiry struct {
	id sendID
	at mono.Time
}

// add notes a transmission. It returns the verdict if there is one. Otherwise the transmission waits, and the first
// one must call decide.
func (r *recentSends) add(id sendID, now mono.Time) (known *verdict, first bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.waiting == nil {
		r.waiting, r.verdicts = map[sendID]int{}, map[sendID]*verdict{}
	}
	for len(r.expiries) > 0 && r.expiries[0].at <= now {
		delete(r.verdicts, r.expiries[0].id)
		r.expiries = r.expiries[1:]
	}
	if v := r.verdicts[id]; v != nil {
		return v, false
	}
	r.waiting[id] = min(r.waiting[id]+1, maxTransmissions)
	return nil, r.waiting[id] == 1
}

// finish ends the wait for a Send, and returns the number of its transmissions. v is nil if the hook has panicked.
func (r *recentSends) finish(id sendID, v *verdict, now mono.Time) (transmissions int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	transmissions = r.waiting[id]
	delete(r.waiting, id)
	if v != nil && v.isFinal() {
		r.verdicts[id] = v
		r.expiries = append(r.expiries, expiry{id, now.Add(verdictTime)})
	}
	return transmissions
}

// decide checks a Send, and applies the verdict once for each transmission that has waited. Each needs an answer,
// because a device counts the rejections to learn that no node has its call.
func (g *Gateway) decide(id sendID, up protocol.Up, check func(*protocol.Up) protocol.Answer, apply func(*verdict)) {
	var v *verdict
	defer func() {
		transmissions := g.sends.finish(id, v, g.now())
		if v == nil {
			return
		}
		for range transmissions {
			apply(v)
		}
	}()
	answer := check(&up)
	v = &verdict{up, answer}
}
