package chaos

import (
	"bytes"
	"strings"
	"testing"
)

// TestLoadtest: --chaos decides which program gets the flags, and the flags for faults are accepted with or without it.
func TestLoadtest(t *testing.T) {
	for _, c := range []struct {
		args   string
		status int
		want   string
	}{
		{"--help", exitOK, "-workers"},
		{"--chaos --help", exitOK, "-chaos-faults"},
		{"--users 4 -chaos=true", exitUsage, "--rate is missing"},
		{"--chaos-nodes 5 --chaos-noise --users 1 --self-host --chaos=false", exitUsage, "--users 1: a call needs 2"},
		{"--self-host --chaos-nodes many", exitUsage, "chaos-nodes"},
		{"--self-host --must-break", exitUsage, "needs --chaos"},
	} {
		var out bytes.Buffer
		status := Loadtest(t.Context(), strings.Fields(c.args), &out, &out)
		if status != c.status || !strings.Contains(out.String(), c.want) {
			t.Errorf("%s: status %d, %s; want %d and %q", c.args, status, &out, c.status, c.want)
		}
	}
}
