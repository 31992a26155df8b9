package e2e

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/internal/gateway"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

var update = flag.Bool("update", false, "write the table of limits in docs/clients/protocol.md")

var protocolPage = filepath.Join("..", "..", "..", "docs", "clients", "protocol.md")

const updateLimits = "go test ./internal/verify/e2e -run DocumentedLimits -update"

// TestDocumentedLimits compares the table of limits in docs/clients/protocol.md with the table that the code generates.
func TestDocumentedLimits(t *testing.T) {
	page, err := os.ReadFile(protocolPage)
	if err != nil {
		t.Fatal(err)
	}
	marker := "<!-- generated: " + updateLimits + " -->\n\n"
	table := regexp.MustCompile(regexp.QuoteMeta(marker) + `(\|.*\n)*`)
	want := []byte(marker + limitsTable())
	switch got := table.Find(page); {
	case got == nil:
		t.Fatalf("docs/clients/protocol.md lacks the line %s", marker)
	case *update:
		if err := os.WriteFile(protocolPage, table.ReplaceAllLiteral(page, want), 0o644); err != nil {
			t.Fatal(err)
		}
	case string(got) != string(want):
		t.Errorf("the limits in docs/clients/protocol.md differ from the code: run %s", updateLimits)
	}
}

// limitsTable returns the default limits as a Markdown table.
func limitsTable() string {
	g, s := gateway.Config{}.WithDefaults(), session.DefaultConfig
	size := func(n int) string { return digits(n) + " bytes" }
	rate := func(perSecond any, burst int) string {
		return fmt.Sprintf("%v per second, %s at once", perSecond, digits(burst))
	}
	minTimer, maxTimer := int(invitation.MinTimer.Milliseconds()), int(invitation.MaxTimer.Milliseconds())
	var table strings.Builder
	table.WriteString("| what | limit | over it |\n|---|---|---|\n")
	row := func(what, limit, over string) { fmt.Fprintf(&table, "| %s | %s | %s |\n", what, limit, over) }

	row("`content`, `response`", size(invitation.MaxContent), "INVALID_ARGUMENT")
	row("`channel_id`", size(invitation.MaxChannel), "INVALID_ARGUMENT")
	row("`callee`", size(invitation.MaxUser), "INVALID_ARGUMENT")
	row("`key`", size(invitation.MaxKey), "INVALID_ARGUMENT")
	row("a timer of an invitation",
		digits(minTimer)+" to "+digits(maxTimer)+" ms, or 0 for the deployment's", "INVALID_ARGUMENT")
	row("`user`, `device`", "as `callee`, `key`", "Ending BAD_LOGIN")
	row("`words` of a Login", digits(invitation.MaxLoginWords), "Ending BAD_FRAME")
	row("a frame", "`max_frame_bytes` of the Welcome ("+digits(g.MaxFrame)+")",
		"a request: INVALID_ARGUMENT; any other, and more than 16 MiB: Ending FRAME_TOO_LARGE")
	row("frames, except one acknowledgement for each ring and text", rate(g.FrameRate, g.FrameBurst),
		"requests other than Accept: LIMIT_EXCEEDED; twice that far over: Ending RATE_EXCEEDED")
	row("live invitations of a user", fmt.Sprintf("%d outgoing, %d incoming", s.MaxOutgoing, s.MaxIncoming),
		"LIMIT_EXCEEDED, also to the caller")
	row("sends of a user", rate(s.SendRate, s.SendBurst), "LIMIT_EXCEEDED")
	row("devices of a user (policy multi)", digits(s.MaxDevices), "Ending TOO_MANY_DEVICES")
	row("what waits to be sent to a device", digits(g.QueueFrames)+" frames, "+size(g.QueueBytes), "Ending SLOW_READER")
	row("time from the upgrade to the Login", fmt.Sprint(g.LoginTimeout.Seconds(), " s"), "Ending LOGIN_TIMEOUT")
	return table.String()
}

// TestDocumentedProtocolNames: docs/clients/protocol.md has each name that the author of a client needs.
func TestDocumentedProtocolNames(t *testing.T) {
	page, err := os.ReadFile(protocolPage)
	if err != nil {
		t.Fatal(err)
	}
	names := []string{gateway.Path, wire.SubprotocolBinary, wire.SubprotocolJSON}
	for _, row := range invitation.Ends {
		if row.End < invitation.EndBadFrame {
			names = append(names, row.Name)
		}
	}
	for _, row := range invitation.Codes {
		names = append(names, row.Name)
	}
	for _, name := range names {
		if !strings.Contains(string(page), name) {
			t.Errorf("docs/clients/protocol.md does not name %s", name)
		}
	}
}

// digits writes a number as the documents do: 8,192.
func digits(n int) string {
	text := strconv.Itoa(n)
	for i := len(text) - 3; i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}
