package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// Stopped explains an attempt that never became an invitation.
func Stopped(a *peerpb.Attempt) *apipb.CallReport {
	i := &apipb.Invitation{
		Id: a.GetInvitationId(), Caller: a.GetCaller(), CallerDevice: a.GetCallerDevice(), Callee: a.GetCallee(),
		Stage: apipb.Stage_STAGE_ENDED, SentTimeMs: a.GetTimeMs(), EndedTimeMs: a.GetTimeMs(),
	}
	text := request(a) + "."
	if invitation.CallError(a.GetError()).Row().Retryable {
		text += " The caller was told to try again later."
	}
	return &apipb.CallReport{
		Invitation: i, Summary: stop(a), Cause: a.GetCause(), Steps: []*apipb.CallStep{{TimeMs: a.GetTimeMs(), Text: text}},
	}
}

// AddAttempt adds a trace to the report of the invitation with the same id. Such an invitation was admitted at another
// try, or was not acknowledged.
func AddAttempt(r *apipb.CallReport, a *peerpb.Attempt) {
	step := &apipb.CallStep{TimeMs: a.GetTimeMs(), Text: "One try was rejected. " + stop(a)}
	if a.GetUnacknowledged() {
		step.Text = "A device was connected, but its app had not acknowledged the call."
		r.Summary = strings.Replace(r.GetSummary(), noRecordOfRing, "It did not ring. "+step.GetText(), 1)
	}
	at := slices.IndexFunc(r.GetSteps(), func(s *apipb.CallStep) bool { return s.GetTimeMs() >= step.GetTimeMs() })
	if at < 0 {
		at = len(r.GetSteps())
	}
	r.Steps = slices.Insert(r.Steps, at, step)
}

// request says who has asked for what.
func request(a *peerpb.Attempt) string {
	format := "%s tried to call %s"
	switch invitation.Purpose(a.GetPurpose()) {
	case invitation.PurposeAdd:
		format = "%s tried to add %s to a call"
	case invitation.PurposeTransfer:
		format = "%s tried to transfer a call to %s"
	case invitation.PurposeReturn:
		return fmt.Sprintf("The nodes tried to return the transferred call of %s to %s", a.GetCaller(), a.GetCallee())
	default:
	}
	text := fmt.Sprintf(format, a.GetCaller(), cmp.Or(a.GetCallee(), "an invalid user id"))
	if invitation.Device(a.GetCallerDevice()) == invitation.Agent {
		return text + " through a back end"
	}
	return text + " from the device " + a.GetCallerDevice()
}

// causes has the texts that differ from invitation.Causes, because that table speaks to the caller.
var causes = map[invitation.Cause]string{
	invitation.FrameRate:     "the caller's connection sent requests too fast",
	invitation.SendRate:      "the caller sent invitations too fast",
	invitation.PairRate:      "the caller had called this callee too often in a minute",
	invitation.OutgoingLimit: "the caller had too many live outgoing invitations",
	invitation.IncomingLimit: "the callee had too many live incoming invitations, from all callers or from this caller",
	invitation.PlacesTaken:   "all places that may-invite allows for such calls were taken",
	invitation.HookUndecided: "may-invite failed or was too late, or its places could not be counted; " +
		"the node's log has the error",
	invitation.NoSuchCall: "the call was not found",
}

// stop says what has stopped an attempt.
func stop(a *peerpb.Attempt) string {
	code, cause := invitation.CallError(a.GetError()), invitation.Cause(a.GetCause())
	known := cmp.Or(causes[cause], cause.Row().When)
	what, why := "A rule", cmp.Or(known, a.GetMessage(), code.Row().When)
	switch {
	case code == invitation.Forbidden && cause.Row().With != code.String(): // the cause is the hook's own
		why = "may-invite refused it"
		if a.GetMessage() != "" {
			why += fmt.Sprintf(" with %q", a.GetMessage())
		}
	case cause == invitation.PlacesTaken:
		what = "Full places"
	case cause == invitation.EndedByBackEnd:
		what = "A request of the API"
	case cause == invitation.HookUndecided:
		what = "A failing back end"
	case code == invitation.LimitExceeded, cause == invitation.AddressRate:
		what = "A limit"
	case code == invitation.Unavailable:
		what = "The node"
	case code != invitation.Forbidden:
		what = "An invalid request"
	}
	return fmt.Sprintf("%s stopped it (%s): %s", what, cmp.Or(string(cause), code.String()), sentence(why))
}

// Incomplete says why a list of attempts, and the pushes of the same period, may lack entries.
func Incomplete(l *peerpb.AttemptList, now time.Time) (found []string) {
	note := func(text string) { found = append(found, "This answer may be incomplete: "+text+".") }
	nodes := func(names []string, text string) {
		if len(names) > 0 {
			note(text + ": " + strings.Join(slices.Sorted(slices.Values(names)), ", "))
		}
	}
	nodes(l.GetUnreachedNodes(), "it lacks the stopped calls in the memory of these nodes, which did not answer")
	nodes(l.GetUnsavedNodes(), "these nodes cannot write their stopped calls and pushes to the store")
	if l.GetStoreDown() {
		note("the store did not answer, so it has only the stopped calls in the nodes' memory")
	}
	lost := "without a history a node loses its stopped calls and pushes when it stops"
	if l.GetHasHistory() {
		lost = "a node that crashes loses the stopped calls and pushes that it has not yet saved"
	}
	nodes(l.GetStartedNodes(), lost+", and these nodes have started in the last hour")
	if l.GetMembersChanged() && len(l.GetStartedNodes()) == 0 {
		note(lost + ", and the nodes have changed in the last hour")
	}
	if ms := l.GetDroppedUntilTimeMs(); ms != 0 {
		when := "in the last minute"
		if age := now.Sub(time.UnixMilli(int64(ms))); age >= time.Minute {
			when = fmt.Sprintf("up to %v ago", age.Round(time.Minute))
		}
		note("the nodes have dropped traces of stopped calls or pushes " + when + ", because there were too many")
	}
	if l.GetExpired() {
		note("the period begins before the oldest traces that the nodes keep")
	}
	return found
}
