package events_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/verify/forms"
)

func TestReadSecrets(t *testing.T) {
	const newer, older = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw", "whsec_C2FVsBQIhrscChlQIMV+b5sSYspob7oD"
	file := filepath.Join(t.TempDir(), "secrets")
	read := func(text string) ([]events.Secret, error) {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return events.ReadSecrets(file)
	}
	want, err := events.ParseSecret(newer)
	if err != nil {
		t.Fatal(err)
	}
	for form, as := range forms.Files() {
		for _, text := range []string{
			newer + "\n" + older + "\n", "# new\n\"" + newer + "\" # May\n" + older + "\n", newer + " " + older,
		} {
			if got, err := read(as(text)); err != nil || len(got) != 2 || string(got[0]) != string(want) {
				t.Errorf("%s of %q: %d secrets, %v", form, text, len(got), err)
			}
		}
	}
	for text, want := range map[string]string{newer + "\nsesame": "line 2", "": "is empty"} {
		if _, err := read(text); err == nil || !strings.Contains(err.Error(), file) || !strings.Contains(err.Error(), want) ||
			strings.Contains(err.Error(), "sesame") {
			t.Errorf("%q: %v, want an error with the file and %q", text, err, want)
		}
	}
}
