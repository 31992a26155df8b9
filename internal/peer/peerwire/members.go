package peerwire

import (
	"sync/atomic"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// recentMembers caches decoded members, because each message names several and facts.NewMember is slow in comparison.
// The number of a member's start chooses its slot, and a member replaces any other member in that slot.
var recentMembers [256]atomic.Pointer[recentMember]

type recentMember struct {
	name   string
	start  uint64
	member facts.Member
}

func memberOf(p *peerpb.Member) facts.Member {
	name, start := p.GetName(), p.GetStart()
	if name == "" && start == 0 {
		return facts.Member{}
	}
	slot := &recentMembers[start*0x9e3779b97f4a7c15>>56] // Fibonacci hashing
	if r := slot.Load(); r != nil && r.start == start && r.name == name {
		return r.member
	}
	member := facts.NewMember(name, start)
	slot.Store(&recentMember{name, start, member})
	return member
}
