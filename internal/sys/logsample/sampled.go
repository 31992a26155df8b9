package logsample

import (
	"context"
	"log/slog"
)

// Burst is how many lines with one message a sampled logger writes in [Period] before it suppresses any.
const Burst = 100

// Sampled returns a logger that samples warnings and errors. Among lines with the same level and message, it writes the
// first [Burst] in a [Period], then the thousandth, the ten thousandth and so on, each with the number of suppressed
// lines (`repeated`). Messages should be constants.
func Sampled(logger *slog.Logger) *slog.Logger {
	if _, is := logger.Handler().(*sampler); is {
		return logger
	}
	return slog.New(&sampler{logger.Handler(), &counters{burst: Burst, powersOfTen: true}})
}

// Unsampled returns the logger that was passed to Sampled, for lines that must not be suppressed, such as an audit log.
// It keeps attributes and groups that were added since.
func Unsampled(logger *slog.Logger) *slog.Logger {
	if s, is := logger.Handler().(*sampler); is {
		return slog.New(s.Handler)
	}
	return logger
}

// sampler is the handler of a sampled logger.
type sampler struct {
	slog.Handler
	causes *counters // shared by all loggers derived from this one
}

// Handle implements slog.Handler.
func (s *sampler) Handle(ctx context.Context, r slog.Record) error { //nolint:gocritic // the interface requires it
	if r.Level < slog.LevelWarn {
		return s.Handler.Handle(ctx, r)
	}
	suppressed, log := s.causes.shouldLog(r.Level.String()+" "+r.Message, r.Time)
	if !log {
		return nil
	}
	if suppressed > 0 {
		r = r.Clone()
		r.AddAttrs(repeated(suppressed))
	}
	return s.Handler.Handle(ctx, r)
}

// WithAttrs implements slog.Handler.
func (s *sampler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return &sampler{s.Handler.WithAttrs(attrs), s.causes}
}

// WithGroup implements slog.Handler.
func (s *sampler) WithGroup(name string) slog.Handler {
	return &sampler{s.Handler.WithGroup(name), s.causes}
}
