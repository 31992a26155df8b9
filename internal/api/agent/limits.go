package agent

import (
	"cmp"
	"maps"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// A node that resumes a ringing call does not ask the hook again. So the record of the call has the time limits, the
// tags and the directions that the hook has given.

// timeLimits has the limits of each callee who has any. It is not changed after it was made.
type timeLimits map[invitation.User]timeLimit

// timeLimit has MaxTalk and MaxStay in seconds, and the tag and the direction that came with them.
type timeLimit struct {
	talk, stay uint32
	tag        string
	direction  protocol.Direction
}

// Decided implements askback.Config.Decided.
func (h *Handlers) Decided(q *invitation.Question, d invitation.Decision) {
	seconds := func(limit time.Duration) uint32 {
		return uint32((min(max(limit, 0), invitation.MaxTimeLimit) + time.Second - 1) / time.Second)
	}
	limit := timeLimit{talk: seconds(d.MaxTalk), stay: seconds(d.MaxStay), direction: protocol.DirectionOf(&d).OrZero()}
	if q.Tag == "" && invitation.ValidText(d.Tag, invitation.MaxTag) {
		limit.tag = d.Tag
	}
	if !d.Allow || limit == (timeLimit{}) {
		return
	}
	c := h.agents.agentOf(q.Caller).findID(q.ID)
	if c == nil {
		return
	}
	c.saving.Lock()
	defer c.saving.Unlock()
	limits := timeLimits{}
	maps.Copy(limits, c.timeLimits())
	limits[q.Callee] = limit
	c.limits.Store(&limits)
}

func (c *call) timeLimits() timeLimits {
	if limits := c.limits.Load(); limits != nil {
		return *limits
	}
	return nil
}

// withTimeLimit adds the callee's limits to a send that resumes the call. Other requests, and nil, stay as they are.
func (c *call) withTimeLimit(request *protocol.Call) *protocol.Call {
	if request == nil || request.Resumed == nil {
		return request
	}
	send, limit := *request, c.timeLimits()[request.Callee]
	send.MaxTalkSeconds, send.Direction = limit.talk, limit.direction.OrNil()
	if send.Adds != nil && limit.stay != 0 {
		send.Adds = ticket.LimitStay(send.Adds, send.Callee, time.Duration(limit.stay)*time.Second)
	}
	return &send
}

// withTag adds the tag of the request to a send. A send that resumes the call may get the hook's tag instead. Other
// requests, and nil, stay as they are.
func (c *call) withTag(request *protocol.Call) *protocol.Call {
	if request == nil || request.Request != protocol.Send {
		return request
	}
	tag := c.tag
	if request.Resumed != nil {
		tag = cmp.Or(tag, c.timeLimits()[request.Callee].tag)
	}
	return ticket.Tagged(request, tag)
}

func timeLimitsOf(invitations []*peerpb.AgentInvitation) (limits timeLimits) {
	for _, i := range invitations {
		limit := timeLimit{
			i.GetMaxTalkSeconds(), i.GetMaxStaySeconds(), i.GetTag(), peerwire.DirectionOf(i.GetDirection()).OrZero(),
		}
		if limit != (timeLimit{}) {
			if limits == nil {
				limits = timeLimits{}
			}
			limits[invitation.User(i.GetCallee())] = limit
		}
	}
	return limits
}
