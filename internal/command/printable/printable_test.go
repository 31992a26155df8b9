package printable_test

import (
	"bytes"
	"encoding/json"
	"testing"

	"github.com/ringfleet/ringfleet/internal/command/printable"
)

func TestText(t *testing.T) {
	const ordinary = "Zoë שלום می\u200cخواهم 👩\u200d💻 ❤\ufe0f a\u00a0b \\ \""
	for text, want := range map[string]string{
		ordinary:                   ordinary,
		"a\x1b[2Jb\r\x7f\u009b":    `a\u001b[2Jb\u000d\u007f\u009b`,
		"\u202e\u2066\u200b\u2028": `\u202e\u2066\u200b\u2028`,
		"\U000e0041":               `\udb40\udc41`,
		"a\nb\tc":                  `a\nb\tc`,
		"\x9b":                     "\ufffd",
	} {
		if got := printable.Text(text); got != want {
			t.Errorf("Text(%+q) = %+q, want %+q", text, got, want)
		}
	}
}

// TestWriterKeepsJSON: the escaped JSON has the same value.
func TestWriterKeepsJSON(t *testing.T) {
	const text = "a\\\u202e\u009b\U000e0041\n"
	var out bytes.Buffer
	if err := json.NewEncoder(printable.Writer(&out)).Encode(text); err != nil {
		t.Fatal(err)
	}
	var back string
	if err := json.Unmarshal(out.Bytes(), &back); err != nil || back != text {
		t.Errorf("read %+q, %v", back, err)
	}
	if want := `"a\\\u202e\u009b\udb40\udc41\n"` + "\n"; out.String() != want {
		t.Errorf("wrote %+q, want %+q", out.String(), want)
	}
}
