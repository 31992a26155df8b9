package invitation_test

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/invitation"
)

// goldenUUIDs are part of the contract with apps, which make the same conversion. Add lines, never edit one.
var goldenUUIDs = map[string]string{
	"13qbliacib1dfh7kl2vt8av5p0": "08f4bac9-4c92-c2d7-c4f4-a8bfd42be5c8",
	"0aorn1euhpvi3cmonhida1661g": "02b1bb85-de8e-7f21-b2d8-bc64d504c60c",
	"00000000000000000000000000": "00000000-0000-0000-0000-000000000000",
	"1vvvvvvvvvvvvvvvvvvvvvvvvs": "0fffffff-ffff-ffff-ffff-ffffffffffff",
}

// TestUUID: an id converts to a UUID and back, also from the upper case that Apple's systems use.
func TestUUID(t *testing.T) {
	for text, want := range goldenUUIDs {
		id, err := invitation.ParseID(text)
		if err != nil || id.UUID() != want || strings.ReplaceAll(want, "-", "") != id.TraceID() {
			t.Errorf("%s is %s, want %s; %v", text, id.UUID(), want, err)
		}
		for _, form := range []string{want, strings.ToUpper(want)} {
			if back, err := invitation.ParseUUID(form); err != nil || back != id {
				t.Errorf("ParseUUID(%s) = %s, %v, want %s", form, back, err, text)
			}
		}
	}
}

// TestCallUUID: the values are part of the contract with apps, and each is a UUID of version 4.
func TestCallUUID(t *testing.T) {
	for text, want := range map[string]string{
		"13qbliacib1dfh7kl2vt8av5p0": "08f4bac9-4c92-42d7-84f4-a8bfd42be5c8",
		"0aorn1euhpvi3cmonhida1661g": "02b1bb85-de8e-4f21-b2d8-bc64d504c60c",
		"00000000000000000000000000": "00000000-0000-4000-8000-000000000000",
		"1vvvvvvvvvvvvvvvvvvvvvvvvs": "0fffffff-ffff-4fff-bfff-ffffffffffff",
	} {
		if id, err := invitation.ParseID(text); err != nil || id.CallUUID() != want || id.String() != text {
			t.Errorf("%s is %s, want %s; %v", text, id.CallUUID(), want, err)
		}
	}
}

func TestParseUUIDRefuses(t *testing.T) {
	const good = "08f4bac9-4c92-c2d7-c4f4-a8bfd42be5c8"
	for name, text := range map[string]string{
		"empty": "", "an id": "13qbliacib1dfh7kl2vt8av5p0", "no hyphens": strings.ReplaceAll(good, "-", ""),
		"short": good[:35], "long": good + "0", "in braces": "{" + good + "}",
		"a hyphen elsewhere": "08f4bac94-c92-c2d7-c4f4-a8bfd42be5c8", "not hexadecimal": good[:35] + "g",
		"a hyphen for a digit": good[:35] + "-", "of no shard": "1" + good[1:], "not ASCII": good[:34] + "é",
	} {
		if id, err := invitation.ParseUUID(text); !errors.Is(err, invitation.ErrBadUUID) || !id.IsZero() {
			t.Errorf("%s: ParseUUID(%q) = %v, %v", name, text, id, err)
		}
	}
}

// TestDocumentedUUIDs: the example of the protocol's page is right.
func TestDocumentedUUIDs(t *testing.T) {
	page, err := os.ReadFile("../docs/clients/protocol.md")
	if err != nil {
		t.Fatal(err)
	}
	const id = "13qbliacib1dfh7kl2vt8av5p0"
	parsed, err := invitation.ParseID(id)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{id, parsed.CallUUID(), parsed.UUID()} {
		if !strings.Contains(string(page), want) {
			t.Errorf("docs/clients/protocol.md lacks %s", want)
		}
	}
}

func FuzzParseUUID(f *testing.F) {
	for _, uuid := range goldenUUIDs {
		f.Add(uuid)
	}
	f.Fuzz(func(t *testing.T, text string) {
		id, err := invitation.ParseUUID(text)
		switch {
		case err != nil && !id.IsZero():
			t.Errorf("ParseUUID(%q) = %v and an error", text, id)
		case err == nil && !strings.EqualFold(id.UUID(), text):
			t.Errorf("ParseUUID(%q) prints as %s", text, id.UUID())
		}
	})
}
