// Package filereload caches a value that was read from files, and reloads it when the files change: keys, tokens and
// certificates are rotated by writing the files, without a restart or a signal.
//
// A change is detected by the modification time and size of a file. [Source.Get] checks them at most once per
// [CheckInterval], so there is no goroutine to stop. [Source.Reload] reads immediately. After an error, which is
// logged, the previous value is kept, so a mistake in a file locks nobody out.
package filereload

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// CheckInterval is the minimum time between two checks of the files.
const CheckInterval = time.Second

// Source is a value read from files. Create it with [New]. It is safe for concurrent use.
type Source[T any] struct {
	kind   string
	logger *slog.Logger
	load   func() (T, error)
	files  []string

	value     atomic.Pointer[T]
	checkedAt atomic.Int64 // Unix nanoseconds

	mu       sync.Mutex // held while checking and reading
	versions []fileVersion
}

// fileVersion identifies a version of a file; zero for a missing file.
type fileVersion struct {
	modified time.Time
	size     int64
}

// New reads the files with load, and returns the source or load's error. kind names the value in the log; a nil logger
// discards.
func New[T any](kind string, logger *slog.Logger, load func() (T, error), files ...string) (*Source[T], error) {
	if len(files) == 0 {
		return nil, errors.New("filereload: no files")
	}
	if logger == nil {
		logger = slog.New(slog.DiscardHandler)
	}
	s := &Source[T]{kind: kind, logger: logger, load: load, files: files}
	if err := s.Reload(); err != nil {
		return nil, err
	}
	return s, nil
}

// Get returns the value, and reloads it first if the files have changed. If another caller is reloading, Get returns
// the earlier value without waiting.
func (s *Source[T]) Get() T {
	if now := time.Now().UnixNano(); now-s.checkedAt.Load() >= int64(CheckInterval) && s.mu.TryLock() {
		s.checkedAt.Store(now)
		s.reloadIfChangedLocked()
		s.mu.Unlock()
	}
	return *s.value.Load()
}

// Reload reads the files at once, changed or not. On an error the earlier value stays.
func (s *Source[T]) Reload() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.checkedAt.Store(time.Now().UnixNano())
	return s.readLocked(s.stat())
}

// reloadIfChangedLocked reads the files if they have changed. It tries each version once.
func (s *Source[T]) reloadIfChangedLocked() {
	stamps := s.stat()
	same := true
	for i := range stamps {
		same = same && stamps[i].size == s.versions[i].size && stamps[i].modified.Equal(s.versions[i].modified)
	}
	if same {
		return
	}
	if err := s.readLocked(stamps); err != nil {
		s.logger.LogAttrs(context.Background(), slog.LevelError, "reload failed: keeping the previous version",
			slog.String("kind", s.kind), slog.Any("error", err))
		return
	}
	s.logger.LogAttrs(context.Background(), slog.LevelInfo, "read again",
		slog.String("kind", s.kind), slog.Any("files", s.files))
}

func (s *Source[T]) readLocked(stamps []fileVersion) error {
	s.versions = stamps // taken before reading, so that a change meanwhile is noticed
	value, err := s.load()
	if err != nil {
		return err
	}
	s.value.Store(&value)
	return nil
}

func (s *Source[T]) stat() []fileVersion {
	stamps := make([]fileVersion, len(s.files))
	for i, name := range s.files {
		if info, err := os.Stat(name); err == nil {
			stamps[i] = fileVersion{info.ModTime(), info.Size()}
		}
	}
	return stamps
}
