package filereload_test

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/files/filereload"
)

var errWrong = errors.New("wrong")

// source reads a file that must not have the text "wrong".
func source(t *testing.T, text string, log *strings.Builder) (*filereload.Source[string], func(text string)) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	stamp := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	write := func(text string) {
		t.Helper()
		stamp = stamp.Add(time.Millisecond) // the clock of the file system may be too coarse
		if err := errors.Join(os.WriteFile(path, []byte(text), 0o600), os.Chtimes(path, stamp, stamp)); err != nil {
			t.Fatal(err)
		}
	}
	write(text)
	s, err := filereload.New("words", slog.New(slog.NewTextHandler(log, nil)), func() (string, error) {
		data, err := os.ReadFile(path)
		if string(data) == "wrong" {
			err = errWrong
		}
		return string(data), err
	}, path)
	if err != nil {
		t.Fatal(err)
	}
	return s, write
}

// TestChange: a change is noticed after CheckInterval, not before.
func TestChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		s, write := source(t, "old", &log)
		write("new")
		if got := s.Get(); got != "old" {
			t.Errorf("%q, want what was read just now", got)
		}
		time.Sleep(filereload.CheckInterval)
		if got := s.Get(); got != "new" {
			t.Errorf("%q, want new", got)
		}
		if !strings.Contains(log.String(), "read again") {
			t.Errorf("the log says %q", log.String())
		}
	})
}

// TestWrongChange: the earlier value stays, the error is logged once, and a valid file is read again.
func TestWrongChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		s, write := source(t, "old", &log)
		write("wrong")
		for range 3 {
			time.Sleep(filereload.CheckInterval)
			if got := s.Get(); got != "old" {
				t.Errorf("%q, want old", got)
			}
		}
		if n := strings.Count(log.String(), "reload failed"); n != 1 {
			t.Errorf("%d complaints, want 1: %s", n, log.String())
		}
		if err := s.Reload(); !errors.Is(err, errWrong) {
			t.Errorf("asked for, it says %v", err)
		}
		write("good") // has another size than "wrong"
		if err := s.Reload(); err != nil || s.Get() != "good" {
			t.Errorf("%v, %q", err, s.Get())
		}
	})
}

func TestNothingToRead(t *testing.T) {
	load := func() (string, error) { return "", errWrong }
	if _, err := filereload.New("words", nil, load); err == nil {
		t.Error("New accepts no files")
	}
	if _, err := filereload.New("words", nil, load, "no-such-file"); !errors.Is(err, errWrong) {
		t.Errorf("%v, want what is wrong", err)
	}
}
