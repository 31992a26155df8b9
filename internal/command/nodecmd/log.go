package nodecmd

import (
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/ringfleet/ringfleet/internal/command/printable"
)

// logsJSON reports whether every line that a running node writes must be a JSON record.
func (s *settings) logsJSON() bool { return s.logFormat == "json" }

// logger makes the node's logger.
func (s *settings) logger() {
	var level slog.Level
	_ = level.UnmarshalText([]byte(s.logLevel)) // flagset.Choice has checked it
	if s.logsJSON() {
		s.node.Logger = jsonLogger(os.Stderr, level)
	} else {
		s.node.Logger = slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: level}))
	}
}

// jsonLogger returns a logger for JSON. Unlike the text handler, slog's JSON handler does not escape all characters
// that a terminal obeys.
func jsonLogger(w io.Writer, level slog.Level) *slog.Logger {
	return slog.New(slog.NewJSONHandler(printable.Writer(w), &slog.HandlerOptions{Level: level, ReplaceAttr: withUnit}))
}

// withUnit writes a duration in milliseconds, under a key that ends in _ms.
func withUnit(_ []string, a slog.Attr) slog.Attr {
	if a.Value.Kind() != slog.KindDuration {
		return a
	}
	return slog.Float64(a.Key+"_ms", float64(a.Value.Duration())/float64(time.Millisecond))
}

// captureStandardLog turns the lines that libraries write with package log into JSON warnings, for example the TLS
// errors of net/http. It changes the whole process.
func (s *settings) captureStandardLog() {
	if s.logsJSON() {
		slog.SetLogLoggerLevel(slog.LevelWarn)
		slog.SetDefault(s.node.Logger)
	}
}

// announce prints the lines with a node's addresses. Scripts wait for them, so the log level does not apply.
func (s *settings) announce(stdout io.Writer, lines string) {
	if !s.logsJSON() {
		fmt.Fprint(stdout, lines)
		return
	}
	for line := range strings.Lines(lines) {
		//nolint:sloglint // scripts search for the same text as in the plain output
		jsonLogger(stdout, slog.LevelInfo).Info(strings.TrimSuffix(line, "\n"))
	}
}

// printFailure prints why a node exits.
func (s *settings) printFailure(stderr io.Writer, program string, err error) {
	if s.logsJSON() {
		jsonLogger(stderr, slog.LevelError).Error("exiting after an error", "error", err)
	} else {
		fmt.Fprintf(stderr, "%s: %v\n", program, err)
	}
}

// labeled adds the name of a child process of --nodes to one of its lines, and appends a line end.
func (s *settings) labeled(process, line string) string {
	if !s.logsJSON() {
		return process + " | " + line + "\n"
	}
	if strings.HasPrefix(line, `{"`) && json.Valid([]byte(line)) {
		name, _ := json.Marshal(process) // never fails for a string
		return `{"process":` + string(name) + "," + line[1:] + "\n"
	}
	var record strings.Builder // the line may be part of a panic
	jsonLogger(&record, slog.LevelError).Error("plain output of a node", "process", process, "line", line)
	return record.String()
}

// messageOf returns the message of a JSON record, and any other line unchanged.
func messageOf(line string) string {
	var record struct {
		Msg string `json:"msg"`
	}
	if json.Unmarshal([]byte(line), &record) != nil {
		return line
	}
	return record.Msg
}
