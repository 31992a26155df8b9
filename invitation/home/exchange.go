package home

import (
	"slices"

	"github.com/ringfleet/ringfleet/invitation"
)

// display is what a device was sent about one invitation on its current connection, and the device's requests there.
// After a reconnect the device repeats its unanswered requests.
type display struct {
	shown shown // the zero value: nothing yet
	// that are answered later; NoRequest: none. A device has three kinds of requests at most
	requests   [3]invitation.Request
	requestIDs [3]uint64

	// The id of the request that took effect, to recognize its repetitions; 0: none, or another home received it.
	firstID uint64
}

// shown is the content of a notice without the remaining time.
type shown struct {
	local              invitation.LocalState
	remote             invitation.RemoteState
	code               uint8
	reason             invitation.Reason
	final, settled     bool
	calleeOffline, any bool
	hasResponse        bool // the text changes only together with the state or with confirm
	confirm            invitation.Device
}

func shownBy(n *invitation.Notice) shown {
	return shown{
		local: n.Local, remote: n.Remote, code: n.Code, reason: n.Reason, final: n.Verdict, settled: n.Settled,
		calleeOffline: n.CalleeOffline, any: true, hasResponse: n.Response != "", confirm: n.Confirm,
	}
}

// addPending adds a request that is answered later.
func (d *display) addPending(c *invitation.Call) {
	i := slices.Index(d.requests[:], c.Request)
	if i < 0 {
		i = slices.Index(d.requests[:], invitation.NoRequest)
	}
	d.requests[i], d.requestIDs[i] = c.Request, c.RequestID
}

// isRepeat reports whether a request repeats the one that took effect.
func (d *display) isRepeat(c *invitation.Call) bool {
	return d.firstID == 0 || d.firstID == c.RequestID
}

// answer answers the pending requests for which judge returns true, with the error that judge returns.
func (d *display) answer(
	s *Step, conn uint64, n *invitation.Notice, judge func(invitation.Request) (invitation.CallError, bool),
) {
	for i, request := range d.requests {
		if request == invitation.NoRequest {
			continue
		}
		err, judged := judge(request)
		if !judged {
			continue
		}
		s.answer(conn, &invitation.Answer{Request: request, RequestID: d.requestIDs[i], Error: err, ID: n.ID}, n)
		if d.requestIDs[i] != 0 { // 0 is a request of the API: the device still gets a notice
			d.shown = shownBy(n)
		}
		d.requests[i] = invitation.NoRequest
	}
}

// show sends a notice if more than the remaining time has changed.
func (d *display) show(s *Step, conn uint64, n *invitation.Notice) {
	if now := shownBy(n); now != d.shown {
		d.shown = now
		s.notify(conn, n)
	}
}

// reject answers a request at once. notice may be nil.
func reject(s *Step, conn uint64, c *invitation.Call, a invitation.Answer) {
	a.Request, a.RequestID = c.Request, c.RequestID
	s.toDevice(conn, &invitation.Down{Answer: &a})
}
