package embedded_test

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/gateway/auth"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
)

// TestWarningsNameFields: a program that embeds a node has no flags.
func TestWarningsNameFields(t *testing.T) {
	var log testnode.Log
	node, err := ringfleet.Start(ringfleet.Config{
		Authenticator: auth.Development{}, InsecureAdmin: true, Logger: slog.New(slog.NewTextHandler(&log, nil)),
	})
	must(t, err)
	must(t, node.Shutdown(t.Context()))
	text := log.String()
	if !strings.Contains(text, "set Authenticator") || !strings.Contains(text, "set AdminTokenFile") ||
		strings.Contains(text, " --") {
		t.Errorf("want fields and no flags in\n%s", text)
	}
}
