package fleet_test

import (
	"context"
	"errors"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/load/fleet"
	"github.com/ringfleet/ringfleet/invitation"
)

// This file has the group calls of [TestUpgradeAndBack].

// startGroups begins the two calls that last throughout: a call of two that becomes a group, and an open call.
func (u *upgrade) startGroups() {
	u.Helper()
	added, open := u.newMeeting("added", u.Nodes()...), u.newMeeting("open", u.Nodes()...)
	added.beginByAdd()
	open.beginOpen()
	u.groups = []*meeting{added, open}
	for _, m := range u.groups {
		m.check("before the upgrade")
	}
}

// checkGroups checks that both calls have outlasted a restart, and that users can enter group calls in each way.
func (u *upgrade) checkGroups(step string) {
	u.Helper()
	added, open := u.groups[0], u.groups[1]
	added.check(step)
	open.check(step)

	guest := u.newUser("guest-")
	added.login(guest)
	added.add(added.third, guest)
	added.check(step + ", with a guest")
	added.leave(guest)
	added.check(step + ", after the guest")

	open.leave(open.first)
	open.check(step + ", without the founder")
	open.rejoin(open.first)
	open.check(step + ", with the founder")

	fresh := u.newMeeting(string(u.newUser("fresh-")), u.Nodes()...)
	fresh.beginOpen()
	fresh.check(step)
	fresh.end()
}

// endGroups ends the calls that have lasted throughout. The webhook must get the end of each call only now.
func (u *upgrade) endGroups() {
	u.Helper()
	for _, m := range u.groups {
		if u.webhook.hasEndOf(m.id) {
			u.Errorf("the webhook has the end of the call of %s, which goes on", m.first)
		}
		m.end()
		m.must("its event", fleet.Until(within(u.T, limit), func(context.Context) error {
			if !u.webhook.hasEndOf(m.id) {
				return errors.New("the webhook lacks call_ended")
			}
			return nil
		}))
	}
}

func (h *lateWebhook) hasEndOf(call invitation.ID) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	for id := range h.outcomes {
		if m := h.outcomes[id]; m.Type == events.Type(invitation.EventCallEnded) && m.Data.CallID == call.String() {
			return true
		}
	}
	return false
}
