package home

import (
	"slices"

	"github.com/ringfleet/ringfleet/invitation"
)

// exchange records what was sent to a device about one invitation on its current connection, and which of the device's
// requests on that connection are unanswered. It is reset for a new connection, because the device then repeats its
// unanswered requests.
type exchange struct {
	last digest // the digest of the last notice; the zero value: no notice was sent

	askedConfirm bool // the caller's device was asked for a confirm that it had not reported

	// requests are answered later, with the ids in requestIDs. A free slot is NoRequest. Three slots are enough, because
	// each side has only three kinds of request.
	requests   [3]invitation.Request
	requestIDs [3]uint64

	// firstID is the id of the accept, refuse or cancel that took effect. A repetition of that request gets the same
	// answer, and any other request gets an error. It is 0 if there was none, or if another home received it.
	firstID uint64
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

func digestOf(n *invitation.Notice) digest {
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
func (e *exchange) addPending(c *invitation.Call) {
	i := slices.Index(e.requests[:], c.Request)
	if i < 0 {
		i = slices.Index(e.requests[:], invitation.NoRequest)
	}
	e.requests[i] = c.Request
	e.requestIDs[i] = c.RequestID
}

// isRepeat reports whether a request repeats the one that took effect.
func (e *exchange) isRepeat(c *invitation.Call) bool {
	return e.firstID == 0 || e.firstID == c.RequestID
}

// answer calls judge for each pending request. If judge returns true, the request is answered with the error that judge
// returns.
func (e *exchange) answer(
	s *Step, conn uint64, n *invitation.Notice, judge func(invitation.Request) (invitation.CallError, bool),
) {
	for i, request := range e.requests {
		if request == invitation.NoRequest {
			continue
		}
		err, judged := judge(request)
		if !judged {
			continue
		}
		s.answer(conn, &invitation.Answer{Request: request, RequestID: e.requestIDs[i], Error: err, ID: n.ID}, n)
		if e.requestIDs[i] != 0 { // id 0 marks a request of the API; the device still gets a notice
			e.last = digestOf(n)
		}
		e.requests[i] = invitation.NoRequest
	}
}

// show sends a notice if more than the remaining time has changed.
func (e *exchange) show(s *Step, conn uint64, n *invitation.Notice) {
	if now := digestOf(n); now != e.last {
		e.last = now
		s.notify(conn, n)
	}
}

// answerNow answers a request at once, with or without an error. It sets the fields of the answer `a` that identify the
// request.
func answerNow(s *Step, conn uint64, c *invitation.Call, a invitation.Answer) {
	a.Request = c.Request
	a.RequestID = c.RequestID
	s.toDevice(conn, &invitation.Down{Answer: &a})
}
