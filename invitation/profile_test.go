package invitation_test

import (
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/invitation"
)

func TestCleanName(t *testing.T) {
	for given, want := range map[string]string{
		"Dr. Zoë Müller":           "Dr. Zoë Müller",
		`<b>O'Neil</b> & "Co"`:     `<b>O'Neil</b> & "Co"`,
		"👩\u200d⚕️ می\u200cخواهم":  "👩\u200d⚕️ می\u200cخواهم", // joiners are part of the spelling
		" two\r\nlines\u2028\x00 ": "two lines",
		"\u202eknaB\u2066":         "knaB",
		"\u200b \u3164\ufe0f":      "", // the screen must show the user id instead
		"a\xffb":                   "a\ufffdb",
		strings.Repeat("你", 1000):  strings.Repeat("你", invitation.MaxName/3),
	} {
		if got := (invitation.Profile{Name: given}).Clean().Name; got != want {
			t.Errorf("%.40q became %q, want %q", given, got, want)
		}
	}
}

func TestCleanPicture(t *testing.T) {
	const site = "https://example.com/"
	longest := site + strings.Repeat("a", invitation.MaxPicture-len(site))
	for url, kept := range map[string]bool{
		site + "zoë.png?s=96&v=2": true, "HTTP://localhost:3000/a.png": true, longest: true,
		longest + "a": false, "javascript://%0aalert(1)": false, "data:image/png;base64,AA": false, "/a.png": false,
		"https://": false, site + `"onerror=x`: false, site + "a\nb": false, site + "\xff": false,
	} {
		if got := (invitation.Profile{Picture: url}).Clean().Picture; kept && got != url || !kept && got != "" {
			t.Errorf("%.60q became %.60q", url, got)
		}
	}
}
