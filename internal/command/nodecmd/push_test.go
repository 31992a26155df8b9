package nodecmd

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/internal/load/pushmock"
)

// TestPushNeedsOneFlagOnALaptop: with development authentication the links and the store have defaults.
func TestPushNeedsOneFlagOnALaptop(t *testing.T) {
	apps := pushmock.Start(t).AppsFile()
	t.Chdir(t.TempDir())
	s, err := parse([]string{"--push-apps-file", apps}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer s.node.Store.Close()
	if links := s.node.Events.Links; len(s.node.Push.Apps) != 4 || links.Base != "http://"+s.node.ClientAddress {
		t.Errorf("the node has %d apps, and links to %s", len(s.node.Push.Apps), links.Base)
	}
}

func TestMistakesInPushSettingsAreNamed(t *testing.T) {
	apps := []string{"--push-apps-file", pushmock.Start(t).AppsFile()}
	jwt := []string{"--auth", "jwt", "--token-secret-file", writeFile(t, "secret", strings.Repeat("s", 32))}
	t.Chdir(t.TempDir())
	for _, tt := range []struct {
		args []string
		want string
	}{
		{append(jwt, apps...), "needs --links-url and --links-key-file"},
		{append(apps, "--client-address", "127.0.0.1:0"), "needs --links-url and --links-key-file"},
		{append(apps, "--links-url", "https://ring.example"), "want both"},
		{append(apps, "--store", "off"), "registrations need a database"},
		{[]string{"--push-content"}, "which is missing"},
		{[]string{"--push-apps-file", filepath.Join(t.TempDir(), "none.yaml")}, "none.yaml"},
	} {
		_, _, stderr := command(append(tt.args, "--check")...)
		if !strings.Contains(stderr, tt.want) || strings.Contains(stderr, "Events.Links") {
			t.Errorf("%q: %s, want %q", tt.args, stderr, tt.want)
		}
	}
}
