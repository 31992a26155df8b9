package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/internal/peer/rpc/busycause"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

// busyFindings says why calls to a user are refused now.
func busyFindings(user *apipb.User) (found []string) {
	const effect = ", so only important calls ring."
	if b := user.GetDoNotDisturb(); b != nil {
		found = append(found, fmt.Sprintf("Do not disturb is on for another %v%s", seconds(b.GetRemainingMs()), effect))
	}
	for _, b := range user.GetBusyDevices() {
		text := "The device " + b.GetDevice() + " " + deviceCause(b) + effect
		isConnected := func(d *apipb.Device) bool { return d.GetDevice() == b.GetDevice() && d.GetConnected() }
		if !slices.ContainsFunc(user.GetDevices(), isConnected) {
			text += " It is not connected. If it has crashed, EndDevice frees the user."
		} else if len(b.GetCauses()) == 0 {
			text += " The cause is unknown, because a node does not answer or the state has just changed."
		}
		found = append(found, text)
	}
	return found
}

func deviceCause(b *apipb.BusyState) string {
	inCall, hasSet := slices.Contains(b.GetCauses(), busycause.Call), slices.Contains(b.GetCauses(), busycause.Setting)
	call := "is in a call"
	if ids := b.GetCallIds(); len(ids) == 1 {
		call = "is in the call " + ids[0]
	} else if len(ids) > 1 {
		call = "is in the calls " + strings.Join(ids, " and ")
	}
	switch {
	case inCall && hasSet:
		return call + ", and has also set busy"
	case inCall:
		return call
	case hasSet:
		return fmt.Sprintf("has set busy for another %v", seconds(b.GetRemainingMs()))
	}
	return "is in a call or has set busy"
}

// busyEnding explains the reason CALLEE_BUSY. The nodes do not record the cause of that refusal.
const busyEnding = "The user was busy."

// maxGap is how much of a group call's time may be missing from a member's talk time, if the member has never left.
const maxGap = 2 * time.Second

// AddBusyCause adds to the report of an invitation that was refused as busy whether its callee was in a call then.
// records and ongoing are calls of that callee.
func AddBusyCause(r *apipb.CallReport, records []*apipb.HistoryRecord, ongoing []*apipb.Call, now time.Time) {
	if id := callAt(int64(r.GetInvitation().GetEndedTimeMs()), records, ongoing, now); id != "" {
		r.Summary += " At that time the user was in the call " + id + "."
		return
	}
	r.Summary += " The cause is not recorded. It may have been do not disturb, " +
		"a device that had set busy or refused as busy, or a call that was not found."
}

// callAt returns the id of a call that was in progress at a time in ms since 1970, or "".
func callAt(at int64, records []*apipb.HistoryRecord, ongoing []*apipb.Call, now time.Time) string {
	for _, c := range ongoing {
		if now.UnixMilli()-int64(c.GetTalkMs()) <= at {
			return cmp.Or(c.GetRoster().GetCallId(), c.GetInvitationId())
		}
	}
	for _, record := range records {
		began, ended := int64(record.GetInvitation().GetEndedTimeMs()), int64(record.GetCall().GetEndedTimeMs())
		mayHaveLeft := record.GetCallId() != "" && ended-began-int64(record.GetCall().GetTalkMs()) > maxGap.Milliseconds()
		if began <= at && at <= ended && !mayHaveLeft {
			return cmp.Or(record.GetCallId(), record.GetInvitation().GetId())
		}
	}
	return ""
}
