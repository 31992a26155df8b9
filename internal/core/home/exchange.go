package home

import (
	"slices"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// exchange records what was sent to a device about one invitation on its current connection, and which of the device's
// requests on that connection are unanswered. It is reset for a new connection, because the device then repeats its
// unanswered requests.
type exchange struct {
	last digest // the digest of the last notice; the zero value: no notice was sent

	askedConfirm bool // the caller's device was asked for a confirm that it had not reported

	// requests has the last request of each kind. Three slots are enough, because each side has only three kinds.
	requests [3]requestSlot

	// firstID is the id of the accept, refuse or cancel that took effect. A repetition of that request gets the same
	// answer, and any other request gets an error. It is 0 if there was none, or if another home received it.
	firstID uint64
}

// requestSlot is a request that is not answered at once. The zero value is a free slot.
type requestSlot struct {
	id       uint64 // 0 marks a request of the API
	kind     protocol.Request
	pending  bool // it waits for an answer
	answered bool // it was answered before, so if it is pending, the device has repeated it
}

// digest has the fields of a notice whose changes must be sent to the device. It omits the remaining time.
type digest struct {
	valid         bool // false in the zero value only
	local         invitation.LocalState
	remote        invitation.RemoteState
	code          uint8
	reason        invitation.Reason
	verdict       bool
	settled       bool
	calleeOffline bool
	hasResponse   bool // the text changes only together with the state or with confirm
	hasProfile    bool
	confirm       invitation.Device
}

func digestOf(n *protocol.Notice) digest {
	return digest{
		valid:         true,
		local:         n.Local,
		remote:        n.Remote,
		code:          n.Code,
		reason:        n.Reason,
		verdict:       n.Verdict,
		settled:       n.Settled,
		calleeOffline: n.CalleeOffline,
		hasResponse:   n.Response != "",
		hasProfile:    n.PeerProfile != invitation.Profile{},
		confirm:       n.Confirm,
	}
}

// notified reports whether a notice was sent to the device on this connection.
func (e *exchange) notified() bool { return e.last.valid }

// addPending adds a request that is answered later.
func (e *exchange) addPending(c *protocol.Call) {
	i := slices.IndexFunc(e.requests[:], func(r requestSlot) bool {
		return r.kind == c.Request || r.kind == protocol.NoRequest
	})
	r := &e.requests[i]
	*r = requestSlot{id: c.RequestID, kind: c.Request, pending: true, answered: r.answered && r.id == c.RequestID}
}

// noteAnswered is for a request that is answered at once. If the same request is pending, it gets no second answer,
// which the device would ignore.
func (e *exchange) noteAnswered(c *protocol.Call) {
	for i := range e.requests {
		if r := &e.requests[i]; r.kind == c.Request && r.id == c.RequestID {
			r.pending, r.answered = false, true
		}
	}
}

// isRepeat reports whether a request repeats the one that took effect.
func (e *exchange) isRepeat(c *protocol.Call) bool {
	return e.firstID == 0 || e.firstID == c.RequestID
}

// answer calls judge for each pending request. If judge returns true, the request is answered with the error that judge
// returns.
func (e *exchange) answer(
	s *Step, conn uint64, n *protocol.Notice, judge func(protocol.Request) (invitation.CallError, bool),
) {
	for i := range e.requests {
		r := &e.requests[i]
		if !r.pending {
			continue
		}
		err, judged := judge(r.kind)
		if !judged {
			continue
		}
		s.answer(conn, &protocol.Answer{Request: r.kind, RequestID: r.id, Error: err, ID: n.ID}, n)
		// A device ignores a second answer, and the answer to a request of the API. A client may give the answer to a query
		// to the app without applying it. In these cases the device still needs the notice.
		if r.id != 0 && !r.answered && r.kind != protocol.Query {
			e.last = digestOf(n)
		}
		r.pending, r.answered = false, true
	}
}

// show sends a notice if more than the remaining time has changed.
func (e *exchange) show(s *Step, conn uint64, n *protocol.Notice) {
	if now := digestOf(n); now != e.last {
		e.last = now
		s.notify(conn, n)
	}
}

// answerNow answers a request at once, with or without an error. It sets the fields of the answer `a` that identify the
// request.
func answerNow(s *Step, conn uint64, c *protocol.Call, a protocol.Answer) {
	a.Request = c.Request
	a.RequestID = c.RequestID
	s.toDevice(conn, &protocol.Down{Answer: &a})
}
