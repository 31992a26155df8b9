package fleet_test

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// An upgradeStep is a line of the changelog, with what it means for the programs of the previous release.
type upgradeStep struct {
	// Changelog has the words by which the line is found.
	Changelog []string
	Edits     []struct{ File, Old, New string }
	// Files has new texts for whole files, by their paths.
	Files map[string]string
	// Lost has parts of the names that a node's answers no longer have.
	Lost []string
}

// announcesLoss reports whether a step says that a node's answers no longer have a name.
func announcesLoss(steps []upgradeStep, name string) bool {
	return slices.ContainsFunc(steps, func(step upgradeStep) bool {
		return slices.ContainsFunc(step.Lost, func(part string) bool { return strings.Contains(name, part) })
	})
}

func upgradeSteps(t *testing.T) (steps []upgradeStep) {
	t.Helper()
	decoder := yaml.NewDecoder(strings.NewReader(read(t, "testdata/upgrade-steps.yaml")))
	decoder.KnownFields(true)
	if err := decoder.Decode(&steps); err != nil {
		t.Fatal(err)
	}
	return steps
}

// TestOlderProgramsNeedOnlyListedSteps: an edit that users are not told about does not count as an upgrade step.
func TestOlderProgramsNeedOnlyListedSteps(t *testing.T) {
	requireSize(t)
	changelog := read(t, filepath.Join(checkout(t), "CHANGELOG.md"))
	known := read(t, filepath.Join(olderSource(t), "CHANGELOG.md"))
	var lines []string
	for _, item := range regexp.MustCompile(`\n(- |\d+\. |\||#|\n)`).Split(changelog, -1) {
		if !strings.Contains(known, item) {
			lines = append(lines, strings.Join(strings.Fields(item), " "))
		}
	}
	for _, step := range upgradeSteps(t) {
		describesStep := func(line string) bool {
			return !slices.ContainsFunc(step.Changelog, func(word string) bool { return !strings.Contains(line, word) })
		}
		if len(step.Changelog) == 0 || !slices.ContainsFunc(lines, describesStep) {
			t.Errorf("no new line of CHANGELOG.md has the words %q", step.Changelog)
		}
	}
}

// upgradedSource returns a copy of the previous release, to which the upgrade steps have been applied.
func upgradedSource(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(olderSource(t))); err != nil {
		t.Fatal(err)
	}
	for _, step := range upgradeSteps(t) {
		for file, text := range step.Files {
			write(t, filepath.Join(dir, file), text)
		}
		for _, edit := range step.Edits {
			file := filepath.Join(dir, edit.File)
			text := read(t, file)
			if !strings.Contains(text, edit.Old) {
				t.Fatalf("%s of the previous release lacks %q", edit.File, edit.Old)
			}
			write(t, file, strings.ReplaceAll(text, edit.Old, edit.New))
		}
	}
	return dir
}

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func check(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}
