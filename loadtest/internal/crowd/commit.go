package crowd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/ringfleet/ringfleet/internal/load/fleet"
)

// crowdDir is the directory of this package, from the root of the repository.
const crowdDir = "loadtest/internal/crowd"

// nodePackages are the packages below crowdDir that a node's program consists of.
var nodePackages = []string{"child", "mux", "nodehost", "crowdnode"}

// buildPrograms builds the programs of --commit and --first-commit. The function `remove` is valid after an error too.
func (r *run) buildPrograms(ctx context.Context) (remove func(), _ error) {
	var built []*fleet.Binaries
	remove = func() {
		for _, b := range built {
			b.Remove()
		}
	}
	r.programs = map[string]string{"": ""}
	for _, commit := range []string{r.firstCommit, r.commit} {
		if _, known := r.programs[commit]; known {
			continue
		}
		r.say("building the node of %s", commit)
		b, err := buildNode(ctx, commit)
		if err != nil {
			return remove, fmt.Errorf("build the node of %s: %w", commit, err)
		}
		built = append(built, b)
		r.programs[commit] = b.Path("crowdnode")
	}
	return remove, nil
}

// buildNode builds the command crowdnode of the working tree with the product of a commit. It uses an overlay, because
// the commit's source is shared and must not change.
func buildNode(ctx context.Context, commit string) (*fleet.Binaries, error) {
	source, err := fleet.Source(ctx, commit)
	if err != nil {
		return nil, err
	}
	top, err := exec.CommandContext(ctx, "git", "rev-parse", "--show-toplevel").Output()
	if err != nil {
		return nil, fmt.Errorf("find the working tree: %w", err)
	}
	overlay := struct{ Replace map[string]string }{map[string]string{}}
	for _, name := range nodePackages {
		from, to := filepath.Join(strings.TrimSpace(string(top)), crowdDir, name), filepath.Join(source, crowdDir, name)
		old, _ := os.ReadDir(to) // the commit may lack the package
		for _, file := range old {
			overlay.Replace[filepath.Join(to, file.Name())] = "" // hides the file
		}
		files, err := os.ReadDir(from)
		if err != nil {
			return nil, err
		}
		for _, file := range files {
			overlay.Replace[filepath.Join(to, file.Name())] = filepath.Join(from, file.Name())
		}
	}
	file, err := os.CreateTemp("", "ringfleet-overlay-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.Remove(file.Name()) }() // a leftover in the directory for temporary files does no harm
	if err := errors.Join(json.NewEncoder(file).Encode(overlay), file.Close()); err != nil {
		return nil, err
	}
	flags := []string{"-overlay", file.Name()}
	if _, err := os.Stat(filepath.Join(source, crowdDir)); err != nil { // only the previous release lacks the folder
		flags = append(flags, "-tags", "previousrelease")
	}
	return fleet.Build(ctx, fleet.BuildOptions{
		Module: source, Packages: []string{"./" + crowdDir + "/crowdnode"}, Flags: flags,
	})
}
