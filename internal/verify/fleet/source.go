package fleet

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// Promised is the previous release. Its programs, clients and settings work with every later commit, and its nodes form
// one cluster with the nodes of this commit. `make compat` checks both.
const Promised = "d28f956b"

// The programs, clients, settings and stores of these earlier commits work with every later commit, too, which
// `make compat FULL=1` checks. Their nodes cannot share a cluster with the nodes of this commit.
const (
	// BeforeLeases has transfers and saved events, but neither leases nor zones.
	BeforeLeases = "049df3c5"
	// BeforeTransfers has tickets and group calls, but neither transfers nor saved events.
	BeforeTransfers = "e6f81b6a"
	// BeforeGroups has calls of two users and a store, but neither tickets nor group calls.
	BeforeGroups = "5032a43"
	// BeforeCalls has only invitations, and no store.
	BeforeCalls = "8a54bfb"
)

// Source returns a directory with the files of a commit of the repository around the working directory. The caller must
// not change them.
//
// The directory is kept in the user's cache. Go's build cache identifies a package by its directory, so a commit that
// is always at the same place is compiled only once.
func Source(ctx context.Context, commit string) (string, error) {
	top, err := output(ctx, "", "git", "rev-parse", "--show-toplevel")
	if err != nil {
		return "", err
	}
	repository := strings.TrimSpace(string(top))
	hash, err := output(ctx, repository, "git", "rev-parse", "--verify", commit+"^{commit}")
	if err != nil {
		return "", fmt.Errorf("fleet: this clone lacks the commit %s (git fetch --unshallow gets it): %w", commit, err)
	}
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("fleet: %w", err)
	}
	parent := filepath.Join(cache, "ringfleet-tools", "source")
	dir := filepath.Join(parent, strings.TrimSpace(string(hash)))
	if _, err := os.Stat(dir); err == nil {
		return dir, nil
	}
	if err := os.MkdirAll(parent, 0o755); err != nil {
		return "", fmt.Errorf("fleet: %w", err)
	}
	incomplete, err := os.MkdirTemp(parent, "incomplete-")
	if err != nil {
		return "", fmt.Errorf("fleet: %w", err)
	}
	defer func() { _ = os.RemoveAll(incomplete) }() // nothing is left after the rename
	if err := checkOut(ctx, repository, commit, incomplete); err != nil {
		return "", err
	}
	if err := os.Rename(incomplete, dir); err != nil {
		if _, absent := os.Stat(dir); absent != nil { // otherwise another process was faster
			return "", fmt.Errorf("fleet: %w", err)
		}
	}
	return dir, nil
}
