// Package logsample samples frequent log lines: an error that a misconfigured or hostile peer causes a thousand times a
// second must neither fill the disk nor hide other lines.
package logsample

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

// The limits.
const (
	// Period is how long lines are counted. A [Logger] logs each key once in this time, with the number of lines
	// suppressed since.
	Period = 10 * time.Minute
	// MaxCauses is how many keys are counted separately. Further keys are counted as one, until others have expired.
	MaxCauses = 256
)

// Logger logs each key once in [Period]. Make one with [New]; safe for concurrent use.
type Logger struct {
	logger *slog.Logger
	causes counters
}

// New returns a Logger that writes to logger, without the sampling of [Sampled]; nil discards.
func New(logger *slog.Logger) *Logger {
	if logger == nil {
		logger = slog.New(slog.DiscardHandler)
	}
	return &Logger{logger: Unsampled(logger), causes: counters{burst: 1}}
}

// Log logs the message, unless the key was logged in this Period.
func (l *Logger) Log(level slog.Level, key, message string, attrs ...slog.Attr) {
	suppressed, log := l.causes.shouldLog(key, time.Now())
	if !log {
		return
	}
	if suppressed > 0 {
		attrs = append(attrs, repeated(suppressed))
	}
	l.logger.LogAttrs(context.Background(), level, message, attrs...) //nolint:sloglint // callers pass constants
}

// repeated is the attribute with the number of suppressed lines.
func repeated(n int) slog.Attr { return slog.Int("repeated", n) }

// counters counts lines by key.
type counters struct {
	burst       int  // lines of a key that are logged before any is suppressed
	powersOfTen bool // after the burst, log the lines whose count is a power of ten

	mu        sync.Mutex
	byKey     map[string]*counter
	overflow  counter   // for the keys above MaxCauses
	cleanedAt time.Time // when expired keys were last removed
}

type counter struct {
	since      time.Time
	count      int // lines in the current period
	suppressed int // since the last line that was logged
}

// shouldLog counts a line, and reports whether to log it and how many were suppressed before it.
func (s *counters) shouldLog(key string, now time.Time) (suppressed int, log bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.counter(key, now)
	if now.Sub(c.since) >= Period {
		c.since, c.count = now, 0
	}
	c.count++
	if c.count > s.burst && !(s.powersOfTen && powerOfTen(c.count)) {
		c.suppressed++
		return 0, false
	}
	suppressed, c.suppressed = c.suppressed, 0
	return suppressed, true
}

// counter returns the counter of a key, or overflow. The caller holds the mutex.
func (s *counters) counter(key string, now time.Time) *counter {
	if c := s.byKey[key]; c != nil {
		return c
	}
	if len(s.byKey) >= MaxCauses && now.Sub(s.cleanedAt) >= Period/10 {
		s.cleanedAt = now
		for key, c := range s.byKey {
			if now.Sub(c.since) >= Period {
				delete(s.byKey, key)
			}
		}
	}
	if len(s.byKey) >= MaxCauses {
		return &s.overflow
	}
	if s.byKey == nil {
		s.byKey = map[string]*counter{}
	}
	c := &counter{since: now}
	s.byKey[key] = c
	return c
}

func powerOfTen(n int) bool {
	for n > 1 && n%10 == 0 {
		n /= 10
	}
	return n == 1
}
