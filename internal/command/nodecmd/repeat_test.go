package nodecmd

import (
	"flag"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// TestRepeatedSettings: if a setting is given twice, a warning names both places.
func TestRepeatedSettings(t *testing.T) {
	secret := writeFile(t, "secret", firstSecret)
	hook := "\nwebhook-secret-file " + secret + "\nwebhook-url https://a.example"
	for text, want := range map[string]string{
		"origins https://a.example\n\norigins https://b.example":       "origins FIRST,SECOND",
		"join 127.0.0.1:1\n\nRINGFLEET_JOIN=127.0.0.1:2":               "join FIRST,SECOND",
		"trusted-proxies 10.0.0.0/8\n\ntrusted-proxies 192.0.2.1":      "trusted-proxies FIRST,SECOND",
		"webhook-events sent\n\nwebhook-events ended" + hook:           "webhook-events FIRST,SECOND",
		"nats-url nats://u:sesame@127.0.0.1\n\nnats-url nats://[::1]":  "nats-url FIRST,SECOND",
		"max-queue-delay 1s\n\nmax-queue-delay 2s":                     "remove one",
		"expire 20s\n\nexpire 20s":                                     "",
		"origins https://a.example\norigins file://,https://a.example": "",
		"webhook-url https://b.example" + hook:                         "",
	} {
		file := writeFile(t, "node.conf", text)
		code, stdout, stderr := command("config", "check", "--config", file)
		if code != exitOK || stdout != "configuration OK\n" || (stderr == "") != (want == "") ||
			strings.Contains(stderr, "sesame") {
			t.Errorf("%q: status %d, %q, %q", text, code, stdout, stderr)
		}
		for _, part := range []string{"warning", file + ":1", file + ":3", want} {
			if want != "" && !strings.Contains(stderr, part) {
				t.Errorf("%q: %q lacks %q", text, stderr, part)
			}
		}
	}
	if _, _, stderr := command("--check", "--expire", "20s", "--expire", "30s"); stderr != "" {
		t.Errorf("a flag that overrides another: %q", stderr)
	}
	p := start(t, "--origins", "https://a.example", "--origins", "https://b.example")
	awaitOutput(t, &p.stderr, `level=WARN .*--origins FIRST,SECOND`)
	p.stop(syscall.SIGTERM)
}

// TestListSettingsAreComplete: a new setting that takes a list must get the warning for lists.
func TestListSettingsAreComplete(t *testing.T) {
	f := flag.NewFlagSet("node", flag.ContinueOnError)
	new(settings).register(f)
	f.VisitAll(func(fl *flag.Flag) {
		if strings.Contains(fl.Usage, "comma-separated") && !slices.Contains(listSettings, fl.Name) {
			t.Errorf("listSettings lacks %s", fl.Name)
		}
	})
}
