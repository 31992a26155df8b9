package eventsource

import (
	"context"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/replica/outcomes"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// No node owns a group call. So when one of a group's invitations ends, the source queries the other invitations, as a
// back end would.
const (
	groupDelay   = time.Second // most invitations of a group end at the same time
	groupRetry   = 2 * time.Second
	groupRetries = 30 // after a node is lost, the lookup may fail for as long as the grace
)

// groups are the calls to several users with a pending lookup.
type groups struct {
	mu      sync.Mutex
	waiting map[groupKey]struct{}
}

type groupKey struct {
	caller invitation.User
	group  string
}

// invitationEnded schedules the lookup of a group after one of its invitations has ended.
func (s *Source) invitationEnded(k groupKey) {
	if k.group == "" || !s.config.Outcomes {
		return
	}
	s.groups.mu.Lock()
	defer s.groups.mu.Unlock()
	if _, waits := s.groups.waiting[k]; waits {
		return
	}
	if s.groups.waiting == nil {
		s.groups.waiting = map[groupKey]struct{}{}
	}
	s.groups.waiting[k] = struct{}{}
	s.schedule(groupDelay, func() { s.lookUpGroup(k, groupRetries) })
}

// lookUpGroup emits an event if all invitations of the group have ended.
func (s *Source) lookUpGroup(k groupKey, retries int) {
	s.groups.mu.Lock()
	delete(s.groups.waiting, k) // an invitation that ends from here on needs another lookup
	s.groups.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), groupRetry)
	defer cancel()
	response, err := s.remote.DoAtOwner(ctx, invitation.ShardOf(k.caller), rpc.GetGroup, &apipb.GetGroupRequest{
		Caller: string(k.caller), Key: k.group,
	})
	if err != nil {
		if retries > 0 {
			s.schedule(groupRetry, func() { s.lookUpGroup(k, retries-1) })
		}
		return
	}
	found, _ := response.(*apipb.GetGroupResponse)
	if e := s.groupEvent(found.GetGroup()); e != nil {
		s.stream.Emit(e)
	}
}

// groupEvent returns the event of a group, nil if one of its invitations has not ended.
func (s *Source) groupEvent(g *apipb.Group) *protocol.Event {
	var decisive *apipb.Invitation
	result := new(protocol.GroupResult)
	var sequel outcomes.Sequel
	for _, i := range g.GetInvitations() {
		sequel.Team = append(sequel.Team, *rpc.Outcome(i))
	}
	missed := func(i *apipb.Invitation) bool {
		o := rpc.Outcome(i)
		o.SetMissed(i.GetMissed())
		o.Revise(sequel)
		return o.Missed()
	}
	for _, i := range g.GetInvitations() {
		id, err := invitation.ParseID(i.GetId())
		if err != nil || i.GetStage() != apipb.Stage_STAGE_ENDED {
			return nil
		}
		result.Callees = append(result.Callees, protocol.CalleeResult{
			ID: id, Callee: invitation.User(i.GetCallee()), CalleeDevice: invitation.Device(i.GetCalleeDevice()),
			Outcome: invitation.Outcome(i.GetOutcome()), Local: invitation.LocalState(i.GetLocalState()),
			Code: invitation.LocalError(i.GetLocalError()), Reason: invitation.Reason(i.GetReason()),
			Missed: missed(i),
		})
		accepted := func(i *apipb.Invitation) bool { return i.GetOutcome() == apipb.Outcome_OUTCOME_ACCEPTED }
		if decisive == nil || !accepted(decisive) && (accepted(i) || i.GetEndedTimeMs() > decisive.GetEndedTimeMs()) {
			decisive = i
		}
	}
	if decisive == nil {
		return nil
	}
	o := rpc.Outcome(decisive)
	return &protocol.Event{
		Kind: invitation.EventGroupEnded, ID: o.ID, At: s.config.WallClock().UnixMicro(),
		Caller: invitation.User(g.GetCaller()), CallerDevice: invitation.Device(decisive.GetCallerDevice()),
		Callee: invitation.User(decisive.GetCallee()), CalleeDevice: invitation.Device(decisive.GetCalleeDevice()),
		ChannelID: decisive.GetChannelId(), Group: g.GetKey(), Outcome: invitation.Outcome(decisive.GetOutcome()),
		Local: invitation.LocalState(decisive.GetLocalState()), Code: invitation.LocalError(decisive.GetLocalError()),
		Reason: invitation.Reason(decisive.GetReason()), GroupResult: result, Missed: missed(decisive),
		Video: o.Video, CallerProfile: o.CallerProfile, CalleeProfile: o.CalleeProfile, Tag: decisive.GetTag(),
		Address: invitation.User(decisive.GetAddress()),
	}
}
