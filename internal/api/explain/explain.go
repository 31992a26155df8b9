// Package explain turns what the API knows about a user and an invitation into sentences that answer the question "why
// did it not ring?". The texts contain names that users have chosen, so show them as plain text.
package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// Findings says whether a call to a user would ring now.
func Findings(user *apipb.User, registrations []*apipb.Registration, pushOn bool, now time.Time) []string {
	found := busyFindings(user)
	usable := func(r *apipb.Registration) bool {
		return r.GetProvider() != "" && int64(r.GetSkipUntilTimeMs()) <= now.UnixMilli()
	}
	const offline = "No device is connected"
	switch {
	case slices.ContainsFunc(user.GetDevices(), (*apipb.Device).GetConnected):
		return append(found, "A device is connected.")
	case !pushOn:
		return append(found, offline+", and the nodes send no pushes. Only your back end can wake a phone.")
	case len(registrations) == 0:
		return append(found, offline+", and none is registered for pushes, so a call would not ring.")
	case !slices.ContainsFunc(registrations, usable):
		return append(found, offline+". Each registration was rejected by its provider or names an app that the nodes "+
			"do not have, so a call would not ring.")
	}
	return append(found, offline+", so a call would be pushed.")
}

// WrongSettings names each app whose settings the provider has rejected in its latest answer. pushes is ordered from
// oldest to newest.
func WrongSettings(pushes []*apipb.PushRecord) []string {
	var found, seen []string
	for _, p := range slices.Backward(pushes) {
		if p.GetAttempt() == 0 || slices.Contains(seen, p.GetApp()) {
			continue
		}
		seen = append(seen, p.GetApp())
		if p.GetResult() == apipb.PushResult_PUSH_RESULT_MISCONFIGURED {
			found = append(found, "The latest push through "+p.GetApp()+" has failed. "+sentence(p.GetMessage()))
		}
	}
	return found
}

// Report explains an invitation. pushes holds its push records, from oldest to newest.
func Report(i *apipb.Invitation, pushes []*apipb.PushRecord) *apipb.CallReport {
	var between []*apipb.CallStep
	if rang := i.GetRangTimeMs(); rang != 0 {
		between = append(between, &apipb.CallStep{TimeMs: rang, Text: "A device of " + i.GetCallee() + " rang."})
	}
	for _, p := range pushes {
		between = append(between, &apipb.CallStep{TimeMs: p.GetTimeMs(), Text: Push(p)})
	}
	if i.GetStage() == apipb.Stage_STAGE_ENDED {
		between = append(between, &apipb.CallStep{TimeMs: i.GetEndedTimeMs(), Text: ending(i)})
	}
	slices.SortStableFunc(between, func(a, b *apipb.CallStep) int { return cmp.Compare(a.GetTimeMs(), b.GetTimeMs()) })
	sent := &apipb.CallStep{TimeMs: i.GetSentTimeMs(), Text: beginning(i)}
	return &apipb.CallReport{
		Invitation: i,
		Summary:    summary(i, pushes),
		Steps:      append([]*apipb.CallStep{sent}, between...),
	}
}

// beginning says who has sent an invitation.
func beginning(i *apipb.Invitation) string {
	if invitation.Device(i.GetCallerDevice()) == invitation.Agent {
		return fmt.Sprintf("%s called %s through a back end.", i.GetCaller(), i.GetCallee())
	}
	return fmt.Sprintf("%s called %s from the device %s.", i.GetCaller(), i.GetCallee(), i.GetCallerDevice())
}

// Push describes one attempt to send a push, or the reason why there was none.
func Push(p *apipb.PushRecord) string {
	var b strings.Builder
	fmt.Fprintf(&b, "Push %q", p.GetKind())
	if p.GetApp() != "" {
		fmt.Fprintf(&b, " to the device %s through %s", p.GetDevice(), p.GetApp())
	}
	if p.GetAttempt() > 1 {
		fmt.Fprintf(&b, ", attempt %d", p.GetAttempt())
	}
	if p.GetStatus() != 0 {
		fmt.Fprintf(&b, " (%s after %d ms)", strings.TrimSpace(fmt.Sprint(p.GetStatus(), " ", p.GetReason())),
			p.GetDurationMs())
	}
	return b.String() + ": " + sentence(p.GetMessage())
}

func sentence(text string) string { return strings.TrimSuffix(text, ".") + "." }

// endings describe the reasons for which an invitation ends.
var endings = map[clientpb.Reason]string{
	clientpb.Reason_REASON_CALLER_CANCELED:      "The caller or the back end canceled.",
	clientpb.Reason_REASON_CALLER_LOGGED_OUT:    "The caller's device logged out.",
	clientpb.Reason_REASON_CALLER_GONE:          "The caller's device lost its connection and did not come back.",
	clientpb.Reason_REASON_CALLEE_OFFLINE:       "The user was offline: no device connected in time.",
	clientpb.Reason_REASON_NO_RESPONSE:          "A device was connected, but its app did not acknowledge the call.",
	clientpb.Reason_REASON_EXPIRED:              "Nobody answered in time.",
	clientpb.Reason_REASON_CALLER_OFFLINE:       "It was accepted, but the caller's device was away.",
	clientpb.Reason_REASON_ACCEPT_NOT_CONFIRMED: "It was accepted, but the caller's device did not confirm that.",
	clientpb.Reason_REASON_CALLEE_LOST:          "The callee's device was lost right after it had accepted.",
	clientpb.Reason_REASON_ANSWERED_ELSEWHERE:   "Somebody else took the call.",
	clientpb.Reason_REASON_REJECTED_ELSEWHERE:   "Another device refused it.",
	clientpb.Reason_REASON_OUTCOME_FORGOTTEN:    "The nodes that knew the outcome were lost.",
	clientpb.Reason_REASON_CALLEE_BUSY:          busyEnding,
}

func ending(i *apipb.Invitation) string {
	if text, ok := endings[i.GetReason()]; ok {
		return text
	}
	outcome := strings.ToLower(strings.TrimPrefix(i.GetOutcome().String(), "OUTCOME_"))
	switch invitation.Device(i.GetCalleeDevice()) {
	case "":
		return "It was " + outcome + "."
	case invitation.Agent:
		return "It was " + outcome + " by a back end, or through the link in a notification."
	}
	return "It was " + outcome + " on the device " + i.GetCalleeDevice() + "."
}

const noRecordOfRing = "There is no record that it rang."

// summary says whether an invitation rang and, if it did not, why.
func summary(i *apipb.Invitation, pushes []*apipb.PushRecord) string {
	rang := i.GetRangTimeMs() != 0 || i.GetOutcome() == apipb.Outcome_OUTCOME_EXPIRED
	switch stage := i.GetStage(); {
	case stage == apipb.Stage_STAGE_OFFERING && i.GetCalleeOffline():
		return "It does not ring yet. The user is offline." + pushed(pushes)
	case stage == apipb.Stage_STAGE_OFFERING:
		return "It does not ring yet. No app has acknowledged it." + pushed(pushes)
	case stage == apipb.Stage_STAGE_RINGING:
		return "It is ringing."
	case stage != apipb.Stage_STAGE_ENDED:
		return "It is being accepted."
	case i.GetReason() == clientpb.Reason_REASON_CALLEE_BUSY:
		return "It did not ring. " + ending(i)
	case rang:
		return "It rang. " + ending(i)
	case i.GetOutcome() == apipb.Outcome_OUTCOME_UNDELIVERED:
		return "It did not ring. " + ending(i) + pushed(pushes)
	case i.GetOutcome() == apipb.Outcome_OUTCOME_CANCELED: // a lost or older node does not record when it rang
		return noRecordOfRing + " " + ending(i) + pushed(pushes)
	}
	return ending(i)
}

// pushed describes what happened to the pushes that should have rung the callee. The text begins with a space. It is ""
// if there were no such pushes.
func pushed(pushes []*apipb.PushRecord) string {
	var last *apipb.PushRecord
	for _, p := range pushes {
		switch {
		case p.GetKind() != "ring":
		case p.GetResult() == apipb.PushResult_PUSH_RESULT_ACCEPTED:
			return " A provider accepted the push, but the app has not reported the call."
		case last == nil || p.GetStatus() != 0 || last.GetStatus() == 0: // prefer a provider's answer
			last = p
		}
	}
	if last == nil {
		return ""
	}
	return " " + Push(last)
}
