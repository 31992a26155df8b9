package explain

import (
	"fmt"
	"time"

	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// AddEnded adds the call that followed an invitation to its report.
func AddEnded(r *apipb.CallReport, record *apipb.HistoryRecord) {
	c := record.GetCall()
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
	case c.GetNoMedia():
		text = "No member had media, so the nodes ended the call"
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
	text += mediaTime(r.GetInvitation().GetCaller(), record.CallerMediaMs) +
		mediaTime(r.GetInvitation().GetCallee(), record.CalleeMediaMs)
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

	caller := newSide(r.GetInvitation().GetCaller(), record.GetCallerQuality())
	callee := newSide(r.GetInvitation().GetCallee(), record.GetCalleeQuality())
	addQuality(r, caller, callee, record.GetCallId() != "", c.GetEndedTimeMs())
}

// AddOngoing is like AddEnded, for a user's call in progress.
func AddOngoing(r *apipb.CallReport, user string, c *apipb.Call) {
	r.Summary += fmt.Sprintf(" The call has been in progress for %v.", seconds(c.GetTalkMs())) +
		media(c.GetPeer(), c.GetPeerMedia()) + media(user, c.GetMedia())
	r.Summary += silence(c.GetPeer(), c.GetPeerHold(), c.GetPeerMuted(), c.GetPeerMicrophoneSilence()) +
		silence(user, c.GetHold(), c.GetMuted(), c.GetMicrophoneSilence())
	for _, m := range c.GetRoster().GetMembers() {
		r.Summary += silence(m.GetUser(), m.GetHold(), m.GetMuted(), m.GetMicrophoneSilence())
	}
	addQuality(r, newSide(c.GetPeer(), c.GetPeerQuality()), newSide(user, c.GetQuality()), c.GetRoster() != nil, 0)
}

func mediaTime(user string, ms *uint32) string {
	if ms == nil || user == "" { // an erased user has no id
		return ""
	}
	return fmt.Sprintf(" %s had media for %v.", user, seconds(*ms))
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
