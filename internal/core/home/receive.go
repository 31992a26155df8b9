package home

import (
	"slices"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/invitation"
)

// FromInvitation handles a message from an invitation that the device has sent.
func (h *Home) FromInvitation(s *Step, m *ToHome) {
	i, known := h.findOutgoing(m.ID)
	if !known {
		return
	}
	h.setLive(i, m.Live && !m.Done)
	h.outgoing[i].awaitsEnd, h.outgoing[i].accepted = m.AwaitsEnd, m.Accepted
	if m.Done {
		h.outgoing = slices.Delete(h.outgoing, i, i+1)
		if !m.Rejected {
			told := m.Unsent && m.Conn == h.conn
			h.remember(tombstone{id: m.ID, reason: m.Reason, accepted: m.Accepted, unsent: m.Unsent, told: told})
		}
	}
	h.finish(s)
}

// setLive notes whether an outgoing invitation counts toward the user's limits.
func (h *Home) setLive(i int, live bool) {
	switch o := &h.outgoing[i]; {
	case live && !o.live:
		h.addLive(o, 1)
	case !live && o.live:
		h.addLive(o, -1)
	}
	h.outgoing[i].live = live
}

// Undelivered handles the return of a message to an invitation that no longer exists.
func (h *Home) Undelivered(s *Step, m *ToInvitation) {
	if i, known := h.findOutgoing(m.ID); known { // the invitation moved to another node with an earlier home
		h.setLive(i, false)
		h.outgoing = slices.Delete(h.outgoing, i, i+1)
	}
	if m.FromDevice != nil {
		h.FromDevice(s, m.Caller.Conn, m.FromDevice)
	}
}

// Receive handles a message to the home.
func (h *Home) Receive(s *Step, m *facts.Message) {
	switch {
	case m.Registered != nil:
		h.receiveRegistered(s, m.Registered)
		return
	case m.Sync == nil:
	case m.Sync.Side == invitation.Caller:
		h.receiveForOutgoing(s, m)
	default:
		h.receiveSync(s, m)
	}
	h.finish(s)
}

// receiveSync handles a message about an incoming invitation.
func (h *Home) receiveSync(s *Step, m *facts.Message) {
	sync := m.Sync
	switch p := sync.Facts.Recipient(h.device.Name).Place; {
	case p.Login() == h.place.Login() && p.Number > h.place.Number:
		return // only the home with the later connection may report for the device
	case p.Number == h.place.Number && !s.View.Members.Has(p.Node):
		// The device missed the Welcome of that lost node, so two nodes have given out the same epoch.
		h.raise(s, &facts.Registered{Place: p})
	}
	if l := h.lazy; l != nil {
		l.awaitedCalls = slices.DeleteFunc(l.awaitedCalls, func(id invitation.ID) bool { return id == sync.ID })
	}
	c := h.find(sync.ID)
	if c == nil || c.awaitsInvite() {
		h.registration.callArrived = true
	}
	if c != nil {
		c.receive(s, m)
		return
	}
	end, over := h.tombstones.find(sync.ID)
	switch {
	case sync.Settled && !over: // a later offer would come from an earlier home of the caller
		h.remember(tombstone{id: sync.ID, skipped: h.awaitsReports(s.Now)})
	case sync.Settled, sync.Facts.Invite == nil:
	case over: // the invitation has not received the device's last report
		h.reply(s, m, facts.Recipient{End: end.end, Skipped: end.end == invitation.RemoteIdle, HomeReason: end.reason})
	case h.place.Lost:
		ReceiveWithoutHome(s, m)
	case h.full(sync.ID, sync.Facts.Invite.Caller):
		h.reply(s, m, facts.Recipient{Skipped: true, Full: true})
	default:
		c := h.addIncoming(s, sync.ID)
		c.reported = sync.Facts.Find(h.device.Name)
		c.reportedTo = sync.Facts.Caller.Number
		c.receive(s, m)
	}
}

// reply answers a message about an invitation of which the home has no copy.
func (h *Home) reply(s *Step, m *facts.Message, r facts.Recipient) {
	r.Name = h.device.Name
	r.Place = h.place
	f := m.Sync.Facts // with the user's other devices, because the sender must await them too
	f.Set(r)
	s.sendSync(h.address(s), m.From, &facts.Sync{ID: m.Sync.ID, Side: invitation.Caller, Facts: f})
}

// full reports whether another invitation of this caller would exceed the user's limits.
func (h *Home) full(id invitation.ID, caller invitation.User) bool {
	live, same := 0, 0
	if len(h.incoming) >= h.config.MaxIncoming {
		for _, c := range h.incoming {
			if c.endedAt == 0 && c.recipient().End == invitation.RemoteIdle {
				live++
			}
		}
	}
	first, _ := h.findIncoming(invitation.ID{id[0], id[1]}) // ids begin with the caller's shard
	for _, c := range h.incoming[first:] {
		if c.id.Shard() != id.Shard() {
			break
		}
		if c.endedAt == 0 && c.facts.Invite != nil && c.facts.Invite.Caller == caller {
			same++
		}
	}
	return live >= h.config.MaxIncoming || same >= h.config.MaxPerCaller || !h.canAddIncoming()
}

// receiveForOutgoing handles a message for an invitation of the device that does not exist on this node.
func (h *Home) receiveForOutgoing(s *Step, m *facts.Message) {
	sync := m.Sync
	end, remembered := h.tombstones.find(sync.ID)
	// A device may report its own call as if it were the callee. The resulting tombstone says nothing about the caller's
	// outcome.
	ofIncoming := end.end != invitation.RemoteIdle || end.skipped
	over := remembered && !ofIncoming
	if !over {
		end.reason = h.canceledElsewhere(&sync.Facts)
	}
	_, known := h.findOutgoing(sync.ID)
	switch {
	case known: // it is about to be created or removed: the sender asks again
	case sync.Facts.Caller.Number > h.place.Number: // only the later connection's home may report
	case !over && h.awaitsReports(s.Now):
		h.askReport(s, sync.ID, invitation.Caller)
	case !over && (h.place.Lost || s.Now < h.since.Add(reportTime)): // the device may still report it
	case fromDirectory(m): // a recipient that may have missed the outcome has connected
		for _, r := range sync.Facts.Recipients {
			if s.View.Members.Reach(r.Place) {
				to := facts.Address{Node: r.Place.Node, Device: facts.Device{User: m.From.Device.User, Name: r.Name}}
				h.sendSettled(s, sync.ID, end.reason, to)
			}
		}
	default:
		h.sendSettled(s, sync.ID, end.reason, m.From)
	}
}

// canceledElsewhere is for an invitation that the device has sent but that this home has never had. It returns the
// reason why that invitation was canceled, or NoReason if the reason is unknown.
func (h *Home) canceledElsewhere(f *facts.Facts) invitation.Reason {
	if login := f.Caller.Login(); f.Cancel == invitation.NoReason && login != 0 && login < h.place.Login() {
		return invitation.CallerGone // an earlier login has sent it
	}
	return f.Cancel
}

// sendSettled makes a recipient's home end an invitation that the caller's side has removed. why is NoReason if the
// outcome is forgotten.
func (h *Home) sendSettled(s *Step, id invitation.ID, why invitation.Reason, to facts.Address) {
	f := facts.Facts{Decision: facts.Decision{Outcome: facts.OutcomeOf(why), Reason: why}}
	s.sendSync(h.address(s), to, &facts.Sync{ID: id, Side: invitation.Callee, Facts: f, Settled: true})
}

// ReceiveWithoutHome answers a message for a device that has no home on this node, and forwards it to the directory.
func ReceiveWithoutHome(s *Step, m *facts.Message) {
	if r := m.Registered; r != nil && r.Round == 0 {
		unregister(s, m.To.Device, r.Number)
	}
	if m.Sync == nil {
		return
	}
	r := m.Sync.Facts.Recipient(m.To.Device.Name)
	expectedHere := r.Place.Node == s.View.Self && !r.Place.Empty
	if m.Sync.Side == invitation.Callee && expectedHere { // tell the invitation that the home is gone
		r.Place.Lost = true
		r.Place.Empty = true
		f := m.Sync.Facts.Reply(m.Sync.Facts.Recipients) // the sender has to await the user's other devices
		f.Set(facts.Recipient{Name: r.Name, Place: r.Place})
		s.sendSync(m.To, m.From, &facts.Sync{ID: m.Sync.ID, Side: invitation.Caller, Facts: f})
	}
	if m.Route == facts.Direct {
		lookup := s.Pool.NewSync(m.Sync)
		lookup.Route = facts.Lookup
		lookup.SentAt = m.SentAt
		lookup.From = m.From
		lookup.To = facts.Address{Node: s.View.Owner(m.To.Device.User), Device: m.To.Device}
		s.Out = append(s.Out, Effect{Message: lookup})
	}
}
