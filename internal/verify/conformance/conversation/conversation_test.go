package conversation

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/ringfleet/ringfleet/internal/verify/conformance/adapter"
)

// startParrot returns an adapter whose client connects on the command login. On the command send, the client sends the
// command's text as a frame, after the delay in the field ms. On the command accept, the adapter writes the text as an
// event.
func startParrot(t *testing.T) *adapter.Process {
	t.Helper()
	commands, stdin := io.Pipe()
	stdout, events := io.Pipe()
	go func() {
		defer events.Close()
		say := func(line any) { _, _ = fmt.Fprintln(events, line) }
		say(adapter.Event{Event: "ready", Lacks: []string{"suspend"}})
		var frame string
		var wait int64
		for lines := bufio.NewScanner(commands); lines.Scan(); {
			var c adapter.Command
			if err := json.Unmarshal(lines.Bytes(), &c); err != nil {
				return
			}
			switch c.Do {
			case "login":
				say(adapter.Event{Event: "connect", Socket: 1})
			case "opened":
				frame = `{"login":{}}`
			case "send":
				frame, wait = strings.ReplaceAll(c.Text, "'", `"`), c.Ms
			case "accept":
				say(strings.ReplaceAll(c.Text, "'", `"`))
			case "advance":
				wait -= c.Ms
			}
			if frame != "" && wait <= 0 {
				say(adapter.Event{Event: "sent", Socket: 1, Text: frame})
				frame = ""
			}
			say(adapter.Event{Event: "idle", N: c.N})
		}
	}()
	p, err := adapter.Attach(t.Context(), stdout, stdin)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Close)
	return p
}

// play loads and plays one conversation, whose first line is the fifth of its file.
func play(t *testing.T, text string) error {
	t.Helper()
	all, err := Load(fstest.MapFS{"a.txt": {Data: []byte("=== test\napp login\nconnects\nopen\n" + text)}})
	if err != nil {
		return err
	}
	return all[0].Play(t.Context(), startParrot(t))
}

func TestVerdicts(t *testing.T) {
	const (
		cancel    = `app send text="{'cancel':{'requestId':7,'invitationId':'#1'}}"`
		ping      = `app send text="{'ping':{'number':1}}"`
		confirmed = `app send text="{'word':{'invitationId':'#1','confirmed':{'calleeDevice':'d'}}}"`
		done      = `app send text="{'word':{'invitationId':'#1','localDone':{'state':%d}}}"`
	)
	for _, c := range []struct{ name, text, failure string }{
		{"expected", cancel + "\n> cancel requestId=?r\n" + cancel + "\n> cancel requestId=$r", ""},
		{"a repetition is tolerated", cancel + "\n> cancel\n" + cancel, ""},
		{"allowed", "allow > cancel\n" + cancel, ""},
		{"in time", cancel + " ms=2000\nafter 2s > cancel", ""},
		{"unexpected", cancel, "no line up to here expects this, which came at 0s: > cancel invitationId=#1"},
		{"unexpected in a wait", cancel + " ms=500\nwait 1s\n> cancel", "a.txt:6: wait 1s\nno line"},
		{"unexpected event", `app accept text="{'event':'outcome'}"`, "no line up to here expects this"},
		{"different", cancel + "\n> cancel invitationId=#2", "a.txt:6: > cancel invitationId=#2\nit did not come; the"},
		{"early", cancel + " ms=1500\nafter 2s > cancel", "too early"},
		{"late", cancel + " ms=2500\nafter 2s > cancel", "it did not come"},
		{"from before the wait", ping + "\nwait 1s\n> ping", "it did not come"},
		{"forbidden", ping + " ms=500\nwait 1s\nno > ping", "one too many"},
		{"variable not set", "no > ping number=$n", "$n is not set"},
		{"malformed frame", `app send text="{'ping':{'color':1}}"`, "malformed frame"},
		{"second login", `app send text="{'login':{}}"`, "must be a Login"},
		{"confirm after cancel", cancel + "\n> cancel\n" + confirmed, "the decision about #1 has changed"},
		{"changed report", fmt.Sprintf(done+"\n"+done, 5, 6), "the final report about #1 has changed"},
		{"unknown line", "dance", "a.txt:5: "},
		{"unknown field", "no > send resumed.color=1", "Resumed has no field color"},
		{"open bracket", "> send timers={expireMs=1", "is missing"},
		{"recursion", "define a\ndo a\nend\ndo a", "nested too deeply"},
		{"loop", "define a @x\n> ping @x\nend\nfor @i in 3..4\ndo a number=@i\nend", "6, from a.txt:9: > ping number=3"},
	} {
		t.Run(c.name, func(t *testing.T) {
			err := play(t, c.text)
			if (err == nil) != (c.failure == "") || err != nil && !strings.Contains(err.Error(), c.failure) {
				t.Errorf("got %v, want %q", err, c.failure)
			}
		})
	}
}

func TestSkipsWhatTheSDKLacks(t *testing.T) {
	if err := play(t, "needs suspend"); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("got %v, want ErrUnsupported", err)
	}
}

func TestPatterns(t *testing.T) {
	data, err := decode(`{"n":5,"s":"a b","empty":{},"list":[{"x":1},{"x":2}]}`)
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]bool{
		`n=5 s="a b" absent=0 absent=false absent="" absent=[]`: true,
		`n=4..5 n=4|5 n=!4 n=any absent=none n=?v n=$v`:         true,
		`empty={} empty=any list=[{x=2} {x=1}]`:                 true,
		`list=[{x=2} ...]`:                                      true,

		`n=6..9`: false, `n=!5`: false, `n=none`: false, `s="a"*2`: false, `absent={}`: false, `absent=?v`: false,
		`absent=1..2`: false, `empty=none`: false, `list=[{x=1}]`: false, `list=[{x=1} {x=1}]`: false,
	} {
		pattern, err := parseObject(text)
		if got := pattern.match(data, variables{}); err != nil || got != want {
			t.Errorf("%s: got %v, %v; want %v", text, got, err, want)
		}
	}
}
