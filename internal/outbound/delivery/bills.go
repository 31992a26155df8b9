package delivery

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// A bill belongs to a stay. The two users of a call of two have the stay 0, which goes on if the call becomes a group.
// So a call_ended and a member_left that report the same talk have bills with the same id.

// stayID identifies a stay in the call of an event. It covers the call's first users, so that a call with a made-up id
// cannot replace the events of the real call. The number of a later stay is new by itself, so it needs no serial.
func stayID(e *protocol.Event, user invitation.User, stay uint64) (id invitation.ID) {
	call := e.ID
	if stay == 0 {
		call = protocol.RecordID(e.ID, e.Serial)
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%s\n%s\n%s\n%s\n%d", call, e.Caller, e.Callee, user, stay))
	copy(id[:], sum[:])
	return id
}

// billsOf returns the bills of a call_ended or member_left, or nil.
func billsOf(e *protocol.Event) *[]events.Bill {
	talk := talkOf(e)
	bill := func(user invitation.User, stay uint64) events.Bill {
		id := stayID(e, user, stay)
		return events.Bill{
			ID: hex.EncodeToString(id[:]), Rank: callRank(e), User: string(user),
			TalkMs: talk.Talk.Milliseconds(), Estimated: talk.Estimated, Tag: e.Tag,
		}
	}
	switch {
	case e.Member != nil:
		return &[]events.Bill{bill(e.Member.User, e.Member.Stay)}
	case e.GroupCall != nil, e.MayBeMadeUp():
		return nil
	case e.OneSided && e.Backing == protocol.CallerSawAccept:
		return &[]events.Bill{bill(e.Caller, 0)}
	}
	return &[]events.Bill{bill(e.Caller, 0), bill(e.Callee, 0)}
}
