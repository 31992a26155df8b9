package invitation_test

import (
	"bytes"
	"fmt"
	"os"
	"regexp"
	"testing"

	"github.com/ringfleet/ringfleet/invitation"
)

// reasonMeanings has the meaning of each reason for the application.
var reasonMeanings = [invitation.Reasons]string{
	invitation.NoReason:           "accepted, or refused by the callee",
	invitation.CallerCanceled:     "the caller withdrew",
	invitation.CallerLoggedOut:    "the caller's sending device logged out, or logged in anew",
	invitation.CallerGone:         "the caller's sending device was lost and not back inside the grace, or gave up",
	invitation.CalleeOffline:      "no device of the callee was connected when the no-response time was over",
	invitation.NoResponse:         "the callee was online but no device acknowledged inside the no-response time",
	invitation.Expired:            "nobody canceled, accepted or refused inside the expire time",
	invitation.CallerOffline:      "accepted while the caller was away, and it was not back inside the accept window",
	invitation.AcceptNotConfirmed: "accepted, but the caller's device did not confirm inside the accept window",
	invitation.CalleeLost:         "confirmed, but the callee's device stayed away longer than the grace",
	invitation.AnsweredElsewhere:  "another device of the callee accepted, or another callee of the team",
	invitation.RejectedElsewhere:  "another device of the callee refused",
	invitation.OutcomeForgotten:   "the server no longer knows how it ended",
	invitation.CalleeBusy:         "the callee wants no calls at the moment: refused without ringing",
}

var (
	localErrorMeanings = [invitation.LocalErrors]string{
		"no failure", "the callee was offline at the end of the no-response time",
		"the callee was online, but no device acknowledged",
		"ended without an answer; the reason says how", "send without a session",
	}
	remoteErrorMeanings = [invitation.RemoteErrors]string{
		"no failure", "the caller was away when the accept was recorded, and stayed away",
		"the caller was online but did not confirm",
		"ended without an answer; the reason says how",
	}
)

const codesIntro = `<!-- Written by "go test ./invitation -run CodesPage -rewrite". -->

# Codes

This page lists all numbers of the protocol. They never change, but later versions may add numbers.
[The contract](spec.md) has the rules behind them.
`

// TestCodesPage compares docs/codes.md with the tables of this package. With -rewrite it writes the page.
func TestCodesPage(t *testing.T) {
	const page = "../docs/codes.md"
	want := codesPage()
	if *rewrite {
		if err := os.WriteFile(page, want, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(page); err != nil || !bytes.Equal(got, want) {
		t.Errorf("docs/codes.md is not what the code says (%v): go test ./invitation -run CodesPage -rewrite", err)
	}
	for n, meaning := range reasonMeanings {
		if meaning == "" {
			t.Errorf("reason %d (%s) has no meaning in reasonMeanings", n, invitation.Reason(n))
		}
	}
}

// TestEveryConstantHasARow compares the constants of this package with the rows of its public tables.
func TestEveryConstantHasARow(t *testing.T) {
	found := map[string]int{}
	for _, name := range []string{"code.go", "end.go", "refusal.go"} {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range constant.FindAllStringSubmatch(string(text), -1) {
			found[m[1]]++
		}
	}
	for kind, rows := range map[string]int{
		"CallError": len(invitation.Codes), "End": len(invitation.Ends), "Cause": len(invitation.Causes),
		"Reason": invitation.Reasons, "LocalError": invitation.LocalErrors, "RemoteError": invitation.RemoteErrors,
	} {
		if found[kind] != rows {
			t.Errorf("%d constants of type %s, but %d rows in its table, or counted in the constant after them", found[kind],
				kind, rows)
		}
	}
}

// TestEveryReasonIsToldToClients looks for each reason where the authors of clients find them.
func TestEveryReasonIsToldToClients(t *testing.T) {
	for file, place := range map[string]string{
		"../docs/spec.md": "the outcomes of §5", "../sdk/js/src/wire/outcome.ts": "the type Reason",
	} {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for r := invitation.NoReason + 1; r < invitation.Reasons; r++ {
			if !regexp.MustCompile(`\b` + r.String() + `\b`).Match(text) {
				t.Errorf("%s does not name %s: add it to %s", file[3:], r, place)
			}
		}
	}
}

// constant matches the declaration of a constant, and has its type.
var constant = regexp.MustCompile(`(?m)^\t\w+ +(\w+) += [\d"]`)

func codesPage() []byte {
	var page bytes.Buffer
	write := func(format string, values ...any) { fmt.Fprintf(&page, format, values...) }
	write("%s", codesIntro)

	write("\n## Answers to requests\n\nThese codes are in `Answer.error`. A request that gets an error has " +
		"changed nothing.\nThe column \"again\" says whether a retry with the same request id may succeed.\n" +
		"In Go, use `errors.Is`, for example with `invitation.AlreadyEnd`.\n\n" +
		"| n | name | when | what the client does | again | HTTP | gRPC |\n|---|---|---|---|---|---|---|\n")
	for _, c := range invitation.Codes {
		write("| %d | %s | %s | %s | %s | %d | %s |\n", c.Error, c.Name, c.When, c.Do, yesNo(c.Retryable), c.HTTP, c.GRPC)
	}

	write("\n## Ends of a connection\n\nThese close codes are in `Ending.code` and in the WebSocket close " +
		"frame.\nAfter 4000 to 4499, except for REPLACED, the client reconnects and resumes. " +
		"After 4500 to 4999 it does not resume\nunless the table says so.\n\n" +
		"| n | name | when | what the client does |\n|---|---|---|---|\n")
	for _, c := range invitation.Ends {
		write("| %d | %s | %s | %s |\n", c.End, c.Name, c.When, c.Do)
	}

	write("\n## Causes of a refusal\n\nThe field `cause` of Ending, Answer and TokenState names the rule that " +
		"was applied, if the code is not specific enough.\nLater versions and a deployment's hooks may add causes. " +
		"In Go, use `errors.As` with an `*invitation.Refusal`.\n\n" +
		"| cause | comes with | when | what to do |\n|---|---|---|---|\n")
	for _, c := range invitation.Causes {
		write("| %s | %s | %s | %s |\n", c.Cause, c.With, c.When, c.Do)
	}

	write("\n## States\n\n∎ ends the lifecycle. 3 and 4 are swapped between the sides.\n\n| n | " +
		"LocalInvitationState | RemoteInvitationState |\n|---|---|---|\n")
	for n := range invitation.LocalStates {
		local, remote := invitation.LocalState(n), invitation.RemoteState(n)
		write("| %d | %s%s | %s%s |\n", n, local, endMark(local.Terminal()), remote, endMark(remote.Terminal()))
	}

	write("\n## Codes of a failure\n\nThese are the values of `code` in a view whose state is FAILURE.\n\n" +
		"| n | LocalInvitationError | when |\n|---|---|---|\n")
	for n, when := range localErrorMeanings {
		write("| %d | %s | %s |\n", n, invitation.LocalError(n), when)
	}
	write("\n| n | RemoteInvitationError | when |\n|---|---|---|\n")
	for n, when := range remoteErrorMeanings {
		write("| %d | %s | %s |\n", n, invitation.RemoteError(n), when)
	}

	write("\n## Reasons\n\nThe `reason` of a view explains an outcome in more detail than its state and code.\n\n" +
		"| n | name | what happened |\n|---|---|---|\n")
	for n, meaning := range reasonMeanings {
		name := invitation.Reason(n).String()
		if name == "" {
			name = "–"
		}
		write("| %d | %s | %s |\n", n, name, meaning)
	}
	return page.Bytes()
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

func endMark(terminal bool) string {
	if terminal {
		return " ∎"
	}
	return ""
}
