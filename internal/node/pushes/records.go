package pushes

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/outbound/push/provider"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/push"
)

const (
	maxRecords = 20_000 // the records that a node keeps
	maxListed  = 200    // in one response
)

// A reason says why the node has not sent a push.
type reason string

const (
	noRegistration reason = "NoRegistration"
	busy           reason = "Busy"
	rateLimited    reason = "RateLimited"
	storeDown      reason = "StoreUnavailable"
	queueFull      reason = "QueueFull"
	unknownApp     reason = "UnknownApp"
	otherDevice    reason = "OtherDevice"
	acknowledged   reason = "Acknowledged"
	skipped        reason = "Skipped"
	unregistered   reason = "Unregistered"
	ended          reason = "Ended"
	overtaken      reason = "Overtaken"
	moved          reason = "Moved"
	expired        reason = "Expired"
	paused         reason = "Paused"
	tooLate        reason = "RetryTooLate"
	internalError  reason = "InternalError"
)

var explanations = map[reason]string{
	noRegistration: "The user has no device that is registered for pushes.",
	busy:           "The user is busy, and the call is not important.",
	rateLimited:    "This caller has rung this user 10 times within a minute.",
	storeDown:      "The database did not answer. The node asks again each second.",
	queueFull:      "The node has too many waiting pushes.",
	unknownApp:     "The node's settings have no such app.",
	otherDevice:    "The device policy is single, so a device that has registered later is tried first.",
	acknowledged:   "The device already shows the call.",
	skipped:        "The provider has rejected this token within the last hour.",
	unregistered:   "The registration was removed, or belongs to another user now.",
	ended:          "The call was answered or ended first.",
	overtaken:      "The device showed the call, or the call ended, while the push was in the queue.",
	moved:          "The call has moved to another node, which sends its pushes.",
	expired:        "The time for this push was over.",
	paused:         "The provider has asked the node to wait.",
	tooLate:        "The next attempt would come too late.",
	internalError:  "The node has a fault, which is in its log.",
}

// verdicts has the result and the explanation of each action.
var verdicts = map[provider.Action]struct {
	result apipb.PushResult
	text   string
}{
	provider.Delivered:     {apipb.PushResult_PUSH_RESULT_ACCEPTED, "The provider has accepted the push"},
	provider.Dead:          {apipb.PushResult_PUSH_RESULT_TOKEN_DEAD, "The token is no longer valid"},
	provider.Skip:          {apipb.PushResult_PUSH_RESULT_TOKEN_REJECTED, "The provider rejects the token"},
	provider.Misconfigured: {apipb.PushResult_PUSH_RESULT_MISCONFIGURED, "The provider rejects the app's settings"},
	provider.Retry:         {apipb.PushResult_PUSH_RESULT_RETRY, "The provider is unavailable"},
	provider.Dropped:       {apipb.PushResult_PUSH_RESULT_DROPPED, "The push was rejected"},
}

// subject is what a record is about.
type subject struct {
	kind  push.Kind
	terms *protocol.Terms    // nil for a test
	row   *push.Registration // nil: all registrations of the callee
	// rings is set if another device of the callee rings already. That is the case in most calls, so the reasons for not
	// sending such a push are not saved.
	rings bool
}

func (p *Pushes) newRecord(s subject) *apipb.PushRecord {
	r := &apipb.PushRecord{TimeMs: rpc.TimeMs(p.config.WallClock()), Node: p.config.Self, Kind: string(s.kind)}
	if t := s.terms; t != nil {
		r.InvitationId, r.Caller, r.User = t.ID.String(), string(t.Caller), string(t.Callee)
	}
	if row := s.row; row != nil {
		r.User, r.Device, r.App, r.RegistrationId = string(row.User), string(row.Device), row.App, row.ID()
	}
	return r
}

// notSent records why a push was not sent.
func (p *Pushes) notSent(s subject, why reason) *apipb.PushRecord {
	r := p.newRecord(s)
	r.Result, r.Reason, r.Message = apipb.PushResult_PUSH_RESULT_NOT_SENT, string(why), explanations[why]
	p.metrics.notSent.WithLabelValues(r.GetKind(), r.GetReason()).Inc()
	p.records.add(r)
	if s.kind == push.Ring && !s.rings {
		p.save(r)
	}
	return r
}

// answered records the verdict of a request.
func (p *Pushes) answered(s subject, number int, v provider.Verdict, took time.Duration) *apipb.PushRecord {
	r := p.newRecord(s)
	r.Result, r.Reason, r.Message = verdicts[v.Action].result, v.Reason, explain(v)
	r.Attempt, r.Status, r.DurationMs = uint32(number), uint32(v.Status), uint32(took.Milliseconds())
	p.metrics.requests.WithLabelValues(r.GetApp(), r.GetKind(), resultLabel(v.Action)).Inc()
	if v.Action != provider.Delivered {
		p.metrics.errors.WithLabelValues(r.GetApp(), v.Reason).Inc()
	}
	p.records.add(r)
	if s.kind != push.Test {
		p.save(r)
	}
	return r
}

func (p *Pushes) save(r *apipb.PushRecord) {
	if p.config.Save != nil {
		p.config.Save(r)
	}
}

// DroppedUntil returns the time up to which records were dropped from memory to make room, or the zero time. p may be
// nil.
func (p *Pushes) DroppedUntil() time.Time {
	if p == nil {
		return time.Time{}
	}
	p.records.mu.Lock()
	defer p.records.mu.Unlock()
	return p.records.dropped
}

func explain(v provider.Verdict) string {
	text := verdicts[v.Action].text
	if v.Detail != "" {
		text += " (" + v.Detail + ")"
	}
	switch {
	case v.Setting != "":
		text += ". Check " + v.Setting + " in the apps file"
	case v.After > 0:
		text += fmt.Sprintf(". The node must wait for %v", v.After)
	}
	return text + "."
}

// records are the latest records of this node. A record does not change after it was added.
type records struct {
	mu     sync.Mutex
	ring   []*apipb.PushRecord
	oldest int // the index in ring
	// dropped is the time of the latest record that has made room for a newer record.
	dropped time.Time
}

func (r *records) add(record *apipb.PushRecord) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.ring) < maxRecords {
		r.ring = append(r.ring, record)
		return
	}
	r.dropped = time.UnixMilli(int64(r.ring[r.oldest].GetTimeMs()))
	r.ring[r.oldest] = record
	r.oldest = (r.oldest + 1) % maxRecords
}

// Erase removes the records in which a user is the callee or the caller. If p is nil it does nothing.
func (p *Pushes) Erase(user invitation.User) {
	if p == nil {
		return
	}
	r := &p.records
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ring = slices.DeleteFunc(slices.Concat(r.ring[r.oldest:], r.ring[:r.oldest]), func(record *apipb.PushRecord) bool {
		return record.GetUser() == string(user) || record.GetCaller() == string(user)
	})
	r.oldest = 0
}

// list returns the latest records of a user and an invitation, the oldest first. An empty value selects all.
func (r *records) list(user, id string) []*apipb.PushRecord {
	r.mu.Lock()
	all := slices.Concat(r.ring[r.oldest:], r.ring[:r.oldest]) // so that actors do not wait for the search
	r.mu.Unlock()
	return latest(slices.DeleteFunc(all, func(record *apipb.PushRecord) bool {
		return user != "" && record.GetUser() != user || id != "" && record.GetInvitationId() != id
	}))
}

func latest(list []*apipb.PushRecord) []*apipb.PushRecord { return list[max(len(list)-maxListed, 0):] }
