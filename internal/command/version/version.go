// Package version returns the version of the program, for people and for other nodes.
package version

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"
)

const (
	revisionLength = 12 // digits of a commit's hash
	maxBuild       = 40 // the most bytes that Build returns, because gossip limits the size
)

// Build returns the commit that the program was built from, with "+modified" if files had changed. If the commit is
// unknown, as after go install, it returns the version of the module. If that is unknown too, as with go run, it
// returns "".
func Build() string {
	commit, module := read(debug.ReadBuildInfo())
	if commit != "" {
		return commit
	}
	return module[:min(len(module), maxBuild)]
}

// Line returns what --version prints for a program: its name, version, commit, Go version and platform.
func Line(program string) string {
	commit, module := read(debug.ReadBuildInfo())
	return line(program, commit, module)
}

func line(program, commit, module string) string {
	what := module
	switch {
	case module == "" && commit == "":
		what = "development build"
	case module == "":
		what = "commit " + commit
	case commit != "":
		what += " (commit " + commit + ")"
	}
	return fmt.Sprintf("%s %s, %s %s/%s", program, what, runtime.Version(), runtime.GOOS, runtime.GOARCH)
}

// read returns the commit and the module's version, "" for an unknown one.
func read(info *debug.BuildInfo, ok bool) (commit, module string) {
	if !ok {
		return "", ""
	}
	settings := map[string]string{}
	for _, s := range info.Settings {
		settings[s.Key] = s.Value
	}
	commit = settings["vcs.revision"]
	commit = commit[:min(len(commit), revisionLength)]
	if commit != "" && settings["vcs.modified"] == "true" {
		commit += "+modified"
	}
	if strings.HasPrefix(info.Main.Version, "v") { // otherwise it is empty or (devel)
		module = info.Main.Version
	}
	return commit, module
}
