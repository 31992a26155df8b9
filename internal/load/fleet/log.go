package fleet

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
)

// A Log is a file with the standard output and error of a program, over all its starts.
type Log struct{ path string }

// NewLog returns the log in a file, which need not exist yet.
func NewLog(path string) *Log { return &Log{path} }

// Path returns the path of the file.
func (l *Log) Path() string { return l.path }

func (l *Log) open() (*os.File, error) {
	return os.OpenFile(l.path, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
}

// Write implements io.Writer.
func (l *Log) Write(b []byte) (int, error) {
	file, err := l.open()
	if err != nil {
		return 0, err
	}
	n, err := file.Write(b)
	return n, errors.Join(err, file.Close())
}

// String returns the whole log, or the reason why it cannot be read.
func (l *Log) String() string {
	text, err := os.ReadFile(l.path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err.Error()
	}
	return string(text)
}

// Tail returns up to n of the last lines.
func (l *Log) Tail(n int) string {
	lines := strings.Split(strings.TrimSuffix(l.String(), "\n"), "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "\n")
}

// Lines returns the lines that contain all the given parts.
func (l *Log) Lines(parts ...string) ([]string, error) {
	text, err := os.ReadFile(l.path)
	if err != nil {
		return nil, fmt.Errorf("fleet: log: %w", err)
	}
	var found []string
	for line := range strings.Lines(string(text)) {
		if !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(line, part) }) {
			found = append(found, strings.TrimSuffix(line, "\n"))
		}
	}
	return found, nil
}
