package explain

import (
	"fmt"
	"time"

	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// AddEnded adds the call that followed an invitation to its report.
func AddEnded(r *apipb.CallReport, c *apipb.EndedCall) {
	who := "The back end"
	switch c.GetEndedBy() {
	case clientpb.Side_SIDE_CALLER:
		who = r.GetInvitation().GetCaller()
	case clientpb.Side_SIDE_CALLEE:
		who = r.GetInvitation().GetCallee()
	default:
	}
	text := who + " hung up"
	switch {
	case c.GetTimeLimit():
		text = "The call reached its time limit"
	case c.GetReason() == clientpb.CallEndReason_CALL_END_REASON_LOGGED_OUT:
		text = who + " was logged out"
	case c.GetReason() == clientpb.CallEndReason_CALL_END_REASON_LOST:
		text = "The connection to " + who + " was lost"
	}
	text += fmt.Sprintf(" after %v.", seconds(c.GetTalkMs()))
	if c.GetEstimated() {
		text += " This time is an estimate."
	}
	if ms := c.GetUnconfirmedMs(); ms != 0 {
		text += fmt.Sprintf(" One side has reported another %v.", seconds(ms))
	}
	switch c.GetMedia() {
	case "connected":
		r.Summary += " The media connected."
	case "never":
		r.Summary += " The media never connected: check your TURN or media server."
	case "one_sided":
		r.Summary += " The media connected for only one side."
	default:
		text += " The apps have not reported their media."
	}
	r.Steps = append(r.Steps, &apipb.CallStep{TimeMs: c.GetEndedTimeMs(), Text: text})
}

// AddOngoing is like AddEnded, for the callee's call in progress.
func AddOngoing(r *apipb.CallReport, c *apipb.Call) {
	r.Summary += fmt.Sprintf(" The call has been in progress for %v.", seconds(c.GetTalkMs())) +
		media(c.GetPeer(), c.GetPeerMedia()) + media(r.GetInvitation().GetCallee(), c.GetMedia())
}

func media(user string, m clientpb.Media) string {
	switch m {
	case clientpb.Media_MEDIA_CONNECTING:
		return " The media has not connected for " + user + "."
	case clientpb.Media_MEDIA_CONNECTED:
		return " The media is connected for " + user + "."
	case clientpb.Media_MEDIA_STOPPED:
		return " The media has stopped for " + user + "."
	default:
		return ""
	}
}

func seconds(ms uint32) time.Duration {
	return (time.Duration(ms) * time.Millisecond).Round(time.Second)
}
