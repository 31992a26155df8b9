package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/gateway"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/invitation/session"
)

// TestDocumentedLimits looks for the numbers of the code in the text of docs/protocol.md.
func TestDocumentedLimits(t *testing.T) {
	data, err := os.ReadFile(filepath.Join("..", "..", "..", "docs", "protocol.md"))
	if err != nil {
		t.Fatal(err)
	}
	text := strings.ReplaceAll(string(data), "\n", " ")
	g, s := gateway.Config{}.WithDefaults(), session.DefaultConfig
	for _, phrase := range []string{
		fmt.Sprintf("| `content`, `response` | %s bytes |", digits(invitation.MaxContent)),
		fmt.Sprintf("| `channel_id` | %d bytes |", invitation.MaxChannel),
		fmt.Sprintf("| `callee` | %d bytes |", invitation.MaxUser),
		fmt.Sprintf("| `key` | %d bytes |", invitation.MaxKey),
		fmt.Sprintf("%s to %s ms, or 0", digits(int(invitation.MinTimer.Milliseconds())),
			digits(int(invitation.MaxTimer.Milliseconds()))),
		fmt.Sprintf("| `words` of a Login | %s |", digits(invitation.MaxLoginWords)),
		fmt.Sprintf("A Login has at most %s words", digits(invitation.MaxLoginWords)),
		fmt.Sprintf("`max_frame_bytes` of the Welcome (%s)", digits(g.MaxFrame)),
		fmt.Sprintf("for each invitation that rings | %d per second, %d at once |", g.FrameRate, g.FrameBurst),
		fmt.Sprintf("| live invitations of a user | %d outgoing, %d incoming |", s.MaxOutgoing, s.MaxIncoming),
		fmt.Sprintf("| sends of a user | %v per second, %d at once |", s.SendRate, s.SendBurst),
		fmt.Sprintf("| devices of a user (policy multi) | %d |", s.MaxDevices),
		fmt.Sprintf("| %d frames, %s bytes | Ending SLOW_READER |", g.QueueFrames, digits(g.QueueBytes)),
		fmt.Sprintf("| time from the upgrade to the Login | %v s |", g.LoginTimeout.Seconds()),
		fmt.Sprintf("`ping_interval_ms` (%v s)", g.PingInterval.Seconds()),
		fmt.Sprintf("`idle_timeout_ms` (%v s)", g.IdleTimeout.Seconds()),
		fmt.Sprintf("for the grace (%v s)", s.Timers.Grace.Seconds()),
		fmt.Sprintf("for the linger (%v minutes)", s.Timers.Linger.Minutes()),
		fmt.Sprintf("has %v s to confirm by default", s.Timers.AcceptWindow.Seconds()),
		"ws://HOST:8080" + gateway.Path,
		"`" + wire.SubprotocolBinary + "`", "`" + wire.SubprotocolJSON + "`",
		fmt.Sprintf("This page is version %d.", wire.ProtocolVersion),
		fmt.Sprintf("%d characters of 0–9 and a–v", invitation.IDLength),
	} {
		if !strings.Contains(text, phrase) {
			t.Errorf("docs/protocol.md does not say %q, as the code does", phrase)
		}
	}
	for _, row := range invitation.Ends {
		if row.End < invitation.EndBadFrame && !strings.Contains(text, fmt.Sprintf("%d %s", row.End, row.Name)) {
			t.Errorf("docs/protocol.md does not say what to do about %d %s", row.End, row.Name)
		}
	}
	for _, row := range invitation.Codes {
		if !strings.Contains(text, row.Name) {
			t.Errorf("docs/protocol.md does not say what to do about %s", row.Name)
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
