package flagset_test

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/command/flagset"
	"github.com/ringfleet/ringfleet/internal/verify/forms"
)

// values are the settings of the tests.
type values struct {
	text, file, word string
	time             time.Duration
	whole            int
	count            uint
	number           float64
	yes              bool
	config           string
}

// defaults are the values without any source.
var defaults = values{text: "t", word: "one", time: time.Second, whole: 1, count: 1, number: 1}

func normalize(args, environ []string) (values, *flagset.Result, error) {
	var v values
	f := flag.NewFlagSet("", flag.ContinueOnError)
	f.SetOutput(io.Discard)
	f.StringVar(&v.text, "a-text", "t", "")
	f.StringVar(&v.file, "a-file", "", "a `file`")
	flagset.Choice(f, &v.word, "word", "one", "", "one", "Two")
	f.DurationVar(&v.time, "time", time.Second, "")
	f.IntVar(&v.whole, "whole", 1, "")
	f.UintVar(&v.count, "count", 1, "")
	f.Float64Var(&v.number, "number", 1, "")
	f.BoolVar(&v.yes, "yes", false, "")
	f.StringVar(&v.config, "config", "", "")
	r, err := flagset.Parse(f, args, flagset.Sources{
		Prefix: "APP", Environ: environ, File: "config",
	})
	if err != nil {
		return v, nil, err
	}
	v.config = ""
	return v, r, r.Err()
}

// conf writes a file of settings, and returns the arguments that name it.
func conf(t *testing.T, text string) []string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "conf")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return []string{"--config", path}
}

// TestValues reads values in the forms that people write, from a file, the environment and the arguments.
func TestValues(t *testing.T) {
	for _, tt := range []struct {
		name, value string
		change      func(*values)
	}{
		{"a-text", `prod`, func(v *values) { v.text = "prod" }},
		{"a-text", `"prod"`, func(v *values) { v.text = "prod" }},
		{"a-text", `“prod”`, func(v *values) { v.text = "prod" }},
		{"a-text", `"'prod'"`, func(v *values) { v.text = "'prod'" }},
		{"a-text", `"a","b"`, func(v *values) { v.text = `"a","b"` }},
		{"a-text", `""`, func(v *values) { v.text = "" }},
		{"a-text", `"a # b"`, func(v *values) { v.text = "a # b" }},
		{"a-text", `#1`, func(v *values) { v.text = "#1" }},
		{"a-text", `a#1`, func(v *values) { v.text = "a#1" }},
		{"a-text", `"=x"`, func(v *values) { v.text = "=x" }},
		{"a-text", `a=b`, func(v *values) { v.text = "a=b" }},
		{"word", `ONE`, func(*values) {}},
		{"word", `two`, func(v *values) { v.word = "Two" }},
		{"time", `1m30s`, func(v *values) { v.time = 90 * time.Second }},
		{"time", `30 s`, func(v *values) { v.time = 30 * time.Second }},
		{"time", `1M30S`, func(v *values) { v.time = 90 * time.Second }},
		{"a-text", `:8080`, func(v *values) { v.text = ":8080" }},
		{"time", `0`, func(v *values) { v.time = 0 }},
		{"whole", `-5_000`, func(v *values) { v.whole = -5000 }},
		{"whole", `0`, func(v *values) { v.whole = 0 }},
		{"whole", `0x10`, func(v *values) { v.whole = 16 }},
		{"number", `0.5`, func(v *values) { v.number = 0.5 }},
		{"yes", `TRUE`, func(v *values) { v.yes = true }},
		{"yes", `yes`, func(v *values) { v.yes = true }},
		{"yes", `Off`, func(*values) {}},
	} {
		want := defaults
		tt.change(&want)
		variable := flagset.Variable("APP", tt.name) + "="
		for from, source := range map[string]struct{ args, environ []string }{
			"an argument":     {[]string{"--" + tt.name + "=" + tt.value}, nil},
			"a variable":      {nil, []string{variable + tt.value}},
			"a line":          {conf(t, tt.name+" "+tt.value+"\n"), nil},
			"a line with =":   {conf(t, tt.name+" = "+tt.value+" # why\n"), nil},
			"a line with = 2": {conf(t, tt.name+"="+tt.value), nil},
			"a variable's":    {conf(t, variable+tt.value), nil},
			"a flag's":        {conf(t, "--"+tt.name+"\t"+tt.value+"\t# why"), nil},
			"a line of YAML":  {conf(t, tt.name+": "+tt.value), nil},
			"a shell's":       {conf(t, "export "+variable+tt.value), nil},
			"capitals":        {conf(t, strings.ToUpper(tt.name)+" : "+tt.value), nil},
			"a line with :=":  {conf(t, "; why\n// why\n"+strings.ReplaceAll(tt.name, "-", "_")+" := "+tt.value), nil},
			"a long dash":     {[]string{"—" + tt.name + "=" + tt.value}, nil},
		} {
			if got, _, err := normalize(source.args, source.environ); err != nil || got != want {
				t.Errorf("%s %s from %s: %+v, %v; want %+v", tt.name, tt.value, from, got, err, want)
			}
		}
	}
}

// TestMistakes checks that each error shows the right form and the origin of the mistake.
func TestMistakes(t *testing.T) {
	for _, tt := range []struct{ name, value, want string }{
		{"word", "three", "want one or Two"},
		{"time", "30", "as 30s"},
		{"time", "1.5", "as 1.5s"},
		{"time", "1,5s", "as 1.5s"},
		{"time", "1 day", "ms, s, m or h"},
		{"time", "soon", "want a time with its unit"},
		{"whole", "5,000", "as 5000"},
		{"whole", "5.000", "as 5000"},
		{"whole", "010", "as 10"},
		{"whole", "1.5", "want a whole number"},
		{"whole", "99999999999999999999", "too large"},
		{"count", "-1", "0 or more"},
		{"number", "0,5", "as 0.5"},
		{"number", "NaN", "want a number"},
		{"yes", "maybe", "want true or false"},
	} {
		file := conf(t, "# first\n\n"+tt.name+" = "+tt.value+"\n")
		for where, source := range map[string]struct{ args, environ []string }{
			"--" + tt.name:                   {[]string{"--" + tt.name + "=" + tt.value}, nil},
			flagset.Variable("APP", tt.name): {nil, []string{flagset.Variable("APP", tt.name) + "=" + tt.value}},
			file[1] + ":3: " + tt.name:       {file, nil},
		} {
			got, _, err := normalize(source.args, source.environ)
			if err == nil || !strings.HasPrefix(err.Error(), where) || !strings.Contains(err.Error(), tt.want) ||
				got != defaults {
				t.Errorf("%s %s: %v, want it to begin with %s and to have %q", tt.name, tt.value, err, where, tt.want)
			}
		}
	}
}

// TestLines checks that lines are rejected if they have no effect or a misleading one.
func TestLines(t *testing.T) {
	for text, want := range map[string]string{
		"a-text":                 "there is no value",
		"a-text =":               "there is no value",
		"a-text # the default":   "there is no value",
		"a-text K\xf6ln":         "save it as UTF-8",
		"a-file no-such-\xf6":    "save it as UTF-8",
		"a-txt x":                `"a-txt" names no setting; did you mean a-text?`,
		"zzzzzz x":               "(see --help)",
		"a-text:x":               `"a-text:x": want a space or = after a-text`,
		"time,2s":                `"time,2s": want a space or = after time`,
		"[node]":                 `"[node]": the file has no sections`,
		"{\n\"time\": \"2s\"\n}": "is in JSON: want one setting per line",
		"a-text x ; old":         "extra text after the value",
		"a-text x // old":        "extra text after the value",
		"a-text x;":              "extra text after the value",
		`a-text = "x",`:          "extra text after the value",
		`a-text "x; y" # old`:    "",
		"# gr\xf6\xdfer\nyes no": "",
	} {
		if _, _, err := normalize(conf(t, text), nil); want == "" && err != nil ||
			want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
	path := filepath.Join(t.TempDir(), "gr\xf6\xdfer")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Skip("no such name on this system")
	}
	if got, _, err := normalize(conf(t, "a-file "+path), nil); err != nil || got.file != path {
		t.Errorf("%q, %v", got.file, err)
	}
}

// TestQuote checks that a quoted value is read back unchanged.
func TestQuote(t *testing.T) {
	for _, value := range []string{
		"x", "=x", ": x", ":8080", ":=x", "x ; y", "x;", "x // y", "a # b", "#", `"x"`, "'x'", "“x”", "https://a/b",
	} {
		if got, _, err := normalize(conf(t, "a-text "+flagset.Quote(value)), nil); err != nil || got.text != value {
			t.Errorf("%s became %q, %v", value, got.text, err)
		}
	}
}

// TestAllAtOnce checks that the error lists each mistake once, from all sources and from the caller.
func TestAllAtOnce(t *testing.T) {
	args := append(conf(t, "time 5\na-text x\n"), "--whole", "x", "--no-such", "1", "--yes", "--count")
	_, r, err := normalize(args, []string{"APP_NUMBER=x", "APP_TEXT=y", "OTHER=1"})
	if err == nil {
		t.Fatal("all is right")
	}
	err = r.Err(errors.Join(errors.New("a-text is too short"),
		errors.Join(errors.New("whole is 1: want more"), errors.New("word is odd"))), errors.New("word is odd"))
	lines := strings.Split(err.Error(), "\n")
	want := []string{
		"8 mistakes in the settings:", `--whole "x": want a whole number, such as 5000`,
		"there is no setting --no-such (see --help)", "--count needs a value",
		`APP_NUMBER: number "x": want a number, such as 0.5`,
		"environment variable APP_TEXT names no setting; did you mean APP_A_TEXT?",
		args[1] + `:1: time "5": want a time with its unit, such as 5s`, args[1] + ":2: a-text is too short", "word is odd",
	}
	if !slices.Equal(lines, want) {
		t.Errorf("%s\nwant\n%s", err, strings.Join(want, "\n"))
	}
}

// TestPrecedence: an argument overrides a variable, and a variable overrides the file. An overridden line is not even
// parsed.
func TestPrecedence(t *testing.T) {
	args := append(conf(t, "time 2s\nwhole 2\nnumber 2\ncount x\nwhole 3\n"), "--time", "4s", "--count=4")
	got, r, err := normalize(args, []string{"APP_TIME=3s", "APP_WHOLE=", "APP_NUMBER=3", "APP_NUMBER=7"})
	want := defaults
	want.time, want.whole, want.number, want.count = 4*time.Second, 3, 3, 4
	if err != nil || got != want {
		t.Errorf("%+v, %v; want %+v", got, err, want)
	}
	for name, from := range map[string]string{
		"time": "command line", "number": "APP_NUMBER", "whole": args[1] + ":5", "yes": "default",
	} {
		if got := r.Origin(name).String(); got != from {
			t.Errorf("%s is from %s, want %s", name, got, from)
		}
	}
}

// TestArguments checks that arguments are read as package flag reads them.
func TestArguments(t *testing.T) {
	for _, tt := range []struct {
		args []string
		rest []string
		text string
	}{
		{[]string{"-a-text", "x", "more", "--yes"}, []string{"more", "--yes"}, "x"},
		{[]string{"--a-text=", "--", "--yes"}, []string{"--yes"}, ""},
		{[]string{"--a-text", "--yes", "-"}, []string{"-"}, "--yes"},
		{[]string{"--yes", "true"}, []string{"true"}, "t"},
	} {
		var text string
		f := flag.NewFlagSet("", flag.ContinueOnError)
		f.StringVar(&text, "a-text", "t", "")
		f.Bool("yes", false, "")
		r, err := flagset.Parse(f, tt.args, flagset.Sources{})
		if err != nil || r.Err() != nil || !slices.Equal(f.Args(), tt.rest) || text != tt.text {
			t.Errorf("%q: %q, %q, %v, %v", tt.args, text, f.Args(), err, r.Err())
		}
	}
	for _, help := range []string{"-h", "--help"} {
		if _, _, err := normalize([]string{"--time", "x", help}, nil); !errors.Is(err, flag.ErrHelp) {
			t.Errorf("%s: %v", help, err)
		}
	}
	// If arguments are the only source, the quotes that the shell has left belong to the value.
	f := flag.NewFlagSet("", flag.ContinueOnError)
	text := f.String("a-text", "", "")
	if r, err := flagset.Parse(f, []string{"--a-text", `"x"`}, flagset.Sources{}); err != nil || r.Err() != nil ||
		*text != `"x"` {
		t.Errorf("%q, %v", *text, err)
	}
}

// TestKubernetes checks that the variables that Kubernetes sets for Services are ignored, and no others.
func TestKubernetes(t *testing.T) {
	for _, service := range []string{"APP", "APP_PEERS", "APP_API_V2"} {
		var environ []string
		for name, value := range map[string]string{
			"SERVICE_HOST": "10.0.0.1", "SERVICE_PORT": "8080", "SERVICE_PORT_CLIENTS": "8080", "PORT": "tcp://10.0.0.1:8080",
			"PORT_8080_TCP": "tcp://[fd00::1]:8080", "PORT_8080_TCP_PROTO": "tcp", "PORT_8080_TCP_PORT": "8080",
			"PORT_8080_TCP_ADDR": "10.0.0.1",
			"PORT_7946_UDP":      "udp://10.0.0.1:7946", "PORT_7946_UDP_PROTO": "udp",
		} {
			environ = append(environ, fmt.Sprintf("%s_%s=%s", service, name, value))
		}
		if _, _, err := normalize(nil, environ); err != nil {
			t.Errorf("Service %s: %v", service, err)
		}
	}
	for _, variable := range []string{
		"APP_PORT=9000", "APP_SERVICE_HOST=example.com", "APP_SERVICE=x", "APP_PORTS=tcp://10.0.0.1:8080",
	} {
		if _, _, err := normalize(nil, []string{variable}); err == nil || !strings.Contains(err.Error(), "names no setting") {
			t.Errorf("%s: %v", variable, err)
		}
	}
}

func TestSavedFile(t *testing.T) {
	want := defaults
	want.text, want.time, want.yes = "größer", 2*time.Second, true
	for form, as := range forms.Files() {
		if got, _, err := normalize(conf(t, as("# 漢字\na-text größer\ntime = \"2s\"\nyes\n")), nil); err != nil ||
			got != want {
			t.Errorf("%s: %+v, %v", form, got, err)
		}
	}
	if _, _, err := normalize([]string{"--config", "no-such-file"}, nil); err == nil ||
		!strings.HasPrefix(err.Error(), "--config: open no-such-file") {
		t.Errorf("%v", err)
	}
}
