package compat

import (
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestAPICheckFindsBreaks changes a small module in ways that [TestAPI] must report, and in ways that it must allow.
func TestAPICheckFindsBreaks(t *testing.T) {
	const (
		public = "package p\nimport \"example.com/m/internal/i\"\ntype Config = i.Config\n"
		inner  = "package i\ntype Config struct{ Limits *Limits }\n"
	)
	original := map[string]string{
		"go.mod":          "module example.com/m\ngo 1.26\n",
		"p/p.go":          public + "func Start() {}",
		"q/q.go":          "package q",
		"internal/i/i.go": inner + "type Limits struct{ Rate int }\nfunc Helper() {}",
	}
	write := func(t *testing.T, changed map[string]string) string {
		t.Helper()
		dir, files := t.TempDir(), maps.Clone(original)
		maps.Copy(files, changed)
		for name, text := range files {
			name = filepath.Join(dir, name)
			if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		return dir
	}
	before := load(t, write(t, nil))
	t.Run("further internal type", func(t *testing.T) {
		const limits = inner + "type Burst int\ntype Limits struct{ Rate int; "
		for field, want := range map[string]string{"Burst Burst }": "example.com/m/internal/i.Burst", "burst Burst }": ""} {
			now := load(t, write(t, map[string]string{"internal/i/i.go": limits + field}))
			if got := strings.Join(newlyExposed(before, now), " "); got != want {
				t.Errorf("with the field %s: got %q, want %q", field, got, want)
			}
		}
	})
	for _, c := range []struct{ name, file, text, want string }{
		{"new function", "q/q.go", "package q\nfunc New() {}", ""},
		{"internal function removed", "internal/i/i.go", inner + "type Limits struct{ Rate int }", ""},
		{"function removed", "p/p.go", public, "Start: removed"},
		{"package removed", "q/q.go", "package main", "the package is gone"},
		{"exposed field changed", "internal/i/i.go", inner + "type Limits struct{ Rate uint }", "Limits.Rate: changed"},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := strings.Join(breakingChanges(before, load(t, write(t, map[string]string{c.file: c.text}))), "\n")
			if !strings.Contains(got, c.want) || c.want == "" && got != "" {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
