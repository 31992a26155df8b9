package chaos

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/faults"
	"github.com/ringfleet/ringfleet/loadtest/internal/generator"
)

var epoch = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// TestRecoveryTime checks how the return to normal set-up times is detected.
func TestRecoveryTime(t *testing.T) {
	var s setups
	for i := range 400 { // ten each second
		took := 10 * time.Millisecond
		if i >= 200 && i < 235 || i == 251 {
			took = 2 * time.Second
		}
		s.add(epoch.Add(time.Duration(i)*100*time.Millisecond), took)
	}
	s.add(epoch.Add(24*time.Second), generator.NeverRang)
	at := epoch.Add(20 * time.Second)
	normal := s.normal(epoch, []faults.Record{{Began: at}})
	if got, ok := s.recovery(at, epoch.Add(40*time.Second), normal); normal != 10*time.Millisecond || !ok ||
		got != 6*time.Second {
		t.Errorf("recovered after %v, %v; normal is %v", got, ok, normal)
	}
	if got, ok := s.recovery(at, epoch.Add(23*time.Second), normal); ok {
		t.Errorf("recovered after %v, before it was", got)
	}
}

// TestLeft shows what counts as left on a node.
func TestLeft(t *testing.T) {
	before := resources{Goroutines: 40, Heap: 5 << 20}
	for _, test := range []struct {
		after resources
		heap  bool
		want  string
	}{
		{resources{Goroutines: 45, Heap: 9 << 20}, true, ""},
		{resources{Goroutines: 40, Heap: 90 << 20}, false, ""},
		{resources{Goroutines: 40, Heap: 90 << 20}, true, "heap"},
		{resources{Goroutines: 400}, true, "goroutines"},
		{resources{Connections: 1}, true, "connections"},
		{resources{Sessions: 1}, true, "sessions"},
		{resources{Invitations: 1}, true, "invitations"},
		{resources{Actors: 1}, true, "actors"},
		{resources{Timers: 1}, true, "timers"},
	} {
		if left := test.after.left(before, test.heap); test.want == "" && left != "" || !strings.Contains(left, test.want) {
			t.Errorf("%+v: left is %q, want %q", test.after, left, test.want)
		}
	}
}

// TestRepeat checks that the command for repeating a run has the seeds, whether they were given or drawn.
func TestRepeat(t *testing.T) {
	for _, test := range []struct {
		args []string
		want string
	}{
		{[]string{"--rate", "9"}, "loadtest --rate 9 --chaos-seed 5 --seed 6"},
		{[]string{"-seed=6", "--rate", "9"}, "loadtest -seed=6 --rate 9 --chaos-seed 5"},
		{[]string{"--chaos-seed", "5"}, "loadtest --chaos-seed 5 --seed 6"},
	} {
		c := chaosRun{options: &options{seed: 5, args: test.args}, load: &generator.Options{Seed: 6}}
		if got := c.repeatCommand(); !strings.HasSuffix(got, test.want) {
			t.Errorf("%v: %s, want %s", test.args, got, test.want)
		}
	}
}

func TestHoldReportsItsAim(t *testing.T) {
	answeredAfter := []time.Duration{time.Second, 7 * time.Second, 5 * time.Second}
	for aim, want := range map[time.Duration]string{
		5 * time.Second: "the aim of 5 s was missed by 1 of 3 answers",
		7 * time.Second: "the aim of 7 s was met",
	} {
		var out strings.Builder
		res := holdResult{Told: len(answeredAfter), Aim: compareWithAim(answeredAfter, aim)}
		if res.print(&out); !strings.Contains(out.String(), want) {
			t.Errorf("the report lacks %q:%s", want, &out)
		}
	}
}

func TestWrongFlags(t *testing.T) {
	for _, test := range []struct{ args, want string }{
		{"--rate 1 --token x", "no tokens"},
		{"--self-host --rate 1", "starts the nodes"},
		{"--target ws://x --rate 1", "starts the nodes"},
		{"", "--rate"},
		{"--rate 1 --calls 5", "--calls"},
		{"--rate 1 --chaos-nodes 0", "--chaos-nodes"},
		{"--rate 1 --chaos-faults fire", "fire"},
		{"--rate 1 --chaos-every -1s", "negative"},
		{"--rate 1 --chaos-ping 10ms", "--chaos-ping"},
		{"--rate 1 --node-binary x --node-tags y", "either"},
		{"--rate 1 --storm", "--storm"},
		{"--rate 1 --part 1/2", "--part"},
		{"--hold -1", "--hold"},
		{"--hold 1 --hold-aim -1s", "--hold-aim"},
	} {
		var out, errs bytes.Buffer
		if status := Command(t.Context(), strings.Fields(test.args), &out, &errs); status != exitUsage ||
			!strings.Contains(errs.String(), test.want) {
			t.Errorf("%q: status %d, %q; want 2 and %q in it", test.args, status, &errs, test.want)
		}
	}
}

func TestHelp(t *testing.T) {
	var out bytes.Buffer
	if status := Command(t.Context(), []string{"--help"}, &out, &out); status != exitOK ||
		!strings.Contains(out.String(), "-chaos-every") || !strings.Contains(out.String(), "partition") {
		t.Errorf("status %d, %s", status, &out)
	}
}
