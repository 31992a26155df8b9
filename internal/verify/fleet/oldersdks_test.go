package fleet_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestOlderSDKs runs the conformance suite of the previous release, with that release's SDKs, against nodes of this
// commit. The upgrade steps change only the nodes' settings, the tokens, and what a scenario expects of a node.
func TestOlderSDKs(t *testing.T) {
	sdks := pick(requireSize(t), "go,typescript,swift,kotlin,dart", "go,typescript")
	source := upgradedSource(t)
	makeScriptsExecutable(t, source)
	// The adapter for TypeScript takes this checkout's tools. With a newer lock file it would install its own.
	check(t,
		os.Symlink(filepath.Join(checkout(t), "sdk/js/node_modules"), filepath.Join(source, "sdk/js/node_modules")),
		os.Chtimes(filepath.Join(source, "sdk/js/package-lock.json"), time.Time{}, time.Unix(1, 0)),
	)
	const scenarios = "^([^c]|c[^o])" // everything but "conversation/", which uses no node
	node := built(t).Path("node")
	runsIn(t, source, "go", "run", "./sdk/conformance", "--sdk", sdks, "--only", scenarios, "--node", node)
}

// makeScriptsExecutable restores the mode that [fleet.Source] does not keep.
func makeScriptsExecutable(t *testing.T, dir string) {
	t.Helper()
	check(t, filepath.WalkDir(dir, func(file string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || filepath.Ext(file) != "" || !strings.HasPrefix(read(t, file), "#!") {
			return err
		}
		return os.Chmod(file, 0o700) //nolint:gosec // it is a program
	}))
}
