package acme

import (
	"context"
	"log/slog"
	"maps"
	"slices"

	"go.uber.org/zap/zapcore"
)

// logCore is a zapcore.Core that writes certmagic's records to the node's log. Its errors become warnings, because it
// retries. Its other records describe each step, and get the level debug.
type logCore struct{ log *slog.Logger }

func (c logCore) Enabled(level zapcore.Level) bool {
	return level >= zapcore.ErrorLevel ||
		level > zapcore.DebugLevel && c.log.Enabled(context.Background(), slog.LevelDebug)
}

func (c logCore) With(fields []zapcore.Field) zapcore.Core {
	values := zapcore.NewMapObjectEncoder()
	for _, field := range fields {
		field.AddTo(values)
	}
	for _, key := range slices.Sorted(maps.Keys(values.Fields)) {
		c.log = c.log.With(key, values.Fields[key])
	}
	return c
}

func (c logCore) Check(entry zapcore.Entry, checked *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if c.Enabled(entry.Level) {
		return checked.AddCore(entry, c)
	}
	return checked
}

func (c logCore) Write(entry zapcore.Entry, fields []zapcore.Field) error {
	level := slog.LevelDebug
	if entry.Level >= zapcore.ErrorLevel {
		level = slog.LevelWarn
	}
	// The log is sampled by message. With one message for all records, stray challenges would hide a failed renewal.
	c.With(fields).(logCore).log.Log(context.Background(), level, "ACME: "+entry.Message) //nolint:sloglint // see above
	return nil
}

func (logCore) Sync() error { return nil }
