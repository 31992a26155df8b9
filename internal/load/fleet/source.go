package fleet

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// Promised is the previous release. Its SDKs, tickets and stores work with this commit, its programs work after the
// upgrade steps of the changelog, and its nodes form one cluster with the nodes of this commit. `make compat`
// checks that.
const Promised = "6d1b74f0"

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
