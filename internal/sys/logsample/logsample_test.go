package logsample_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/logsample"
)

// lines returns the lines since the last call, without the time.
func lines(out *bytes.Buffer) []string {
	defer out.Reset()
	var list []string
	for line := range strings.Lines(out.String()) {
		_, rest, _ := strings.Cut(line, "level=")
		list = append(list, strings.TrimSpace(rest))
	}
	return list
}

func want(t *testing.T, out *bytes.Buffer, wanted ...string) {
	t.Helper()
	if got := lines(out); fmt.Sprintf("%q", got) != fmt.Sprintf("%q", wanted) {
		t.Errorf("logged\n%q, want\n%q", got, wanted)
	}
}

func TestOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		l := logsample.New(slog.New(slog.NewTextHandler(&out, nil)))
		say := func(key string) { l.Log(slog.LevelWarn, key, "said "+key) }
		for range 99 {
			say("a")
		}
		say("b")
		want(t, &out, `WARN msg="said a"`, `WARN msg="said b"`)
		say("a")
		time.Sleep(logsample.Period - 1)
		say("a")
		want(t, &out)
		time.Sleep(time.Nanosecond)
		say("a")
		say("b")
		want(t, &out, `WARN msg="said a" repeated=100`, `WARN msg="said b"`)
	})
}

// TestCausesAreBounded: keys above the limit are counted as one, so that invented keys cannot fill the disk; expired
// keys make room.
func TestCausesAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		l := logsample.New(slog.New(slog.NewTextHandler(&out, nil)))
		made := 0
		flood := func(n int) int {
			for range n {
				made++
				l.Log(slog.LevelInfo, fmt.Sprint(made), "said")
			}
			return len(lines(&out))
		}
		if n := flood(logsample.MaxCauses); n != logsample.MaxCauses {
			t.Errorf("of %d causes %d were logged", logsample.MaxCauses, n)
		}
		if n := flood(10_000); n != 1 {
			t.Errorf("of 10,000 further ones %d were logged, want one", n)
		}
		time.Sleep(logsample.Period)
		if n := flood(logsample.MaxCauses); n != logsample.MaxCauses {
			t.Errorf("later %d were logged, want %d", n, logsample.MaxCauses)
		}
	})
	logsample.New(nil).Log(slog.LevelError, "k", "to nowhere")
}

// TestSampled: the first hundred lines of a warning are logged, and after that only the 1,000th, the 10,000th and so
// on. Info lines and lines of Unsampled are always logged.
func TestSampled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		logger := logsample.Sampled(slog.New(slog.NewTextHandler(&out, nil)))
		if logsample.Sampled(logger) != logger {
			t.Error("sampled twice")
		}
		part := logger.With("part", 1).WithGroup("g")
		for i := range 1000 {
			part.Warn("hot", "i", i)
		}
		if got := lines(&out); len(got) != logsample.Burst+1 ||
			got[logsample.Burst] != `WARN msg=hot part=1 g.i=999 g.repeated=899` {
			t.Errorf("%d lines: %q", len(got), got[max(0, len(got)-2):])
		}
		logger.Warn("hot") // counted together, whichever logger it is from
		want(t, &out)
		logger.Warn("another")
		logger.Error("hot")
		want(t, &out, "WARN msg=another", "ERROR msg=hot")
		time.Sleep(logsample.Period)
		logger.Warn("hot")
		want(t, &out, "WARN msg=hot repeated=1")
		for range 1000 {
			logger.Info("call")
			logsample.Unsampled(logger).Error("who did what")
		}
		if got := lines(&out); len(got) != 2000 {
			t.Errorf("%d lines", len(got))
		}
		once := logsample.New(logger) // samples by key, not by message
		for i := range 2 * logsample.Burst {
			once.Log(slog.LevelWarn, fmt.Sprint(i), "gossip")
		}
		if got := lines(&out); len(got) != 2*logsample.Burst {
			t.Errorf("%d lines", len(got))
		}
	})
}
