package sdks

import (
	"encoding/json"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

const (
	swiftCall   = "Sources/Ringfleet/API/Call.swift"
	swiftScreen = "Sources/Ringfleet/CallScreen/SystemCalls.swift"
)

var swift = sdk{name: "swift", folder: "sdk/swift", list: listSwift, edits: []edit{
	{swiftCall, `hangUp(text: String = "")`, "hangUp(text: String)", "hangUp"},
	{swiftCall, "public func accept() {", "public func extra() {}\npublic func accept() {", ""},
	{swiftCall, "case connected, reconnecting", "case connected, reconnecting, asleep", "asleep"},
	{swiftScreen, "AnyObject, Sendable {", "AnyObject, Sendable {\nfunc must()\nfunc may()", "must"},
	{swiftScreen, "public enum System", "extension SystemCalls { public func may() {} }\npublic enum System", ""},
}}

// A symbolGraph is the compiler's description of a module's public API.
type symbolGraph struct {
	Symbols []struct {
		Identifier           struct{ Precise string }
		Kind                 struct{ Identifier string }
		PathComponents       []string
		DeclarationFragments []struct{ Spelling string }
	}
	Relationships []struct{ Kind, Source, Target, TargetFallback string }
}

func listSwift(t *testing.T, dir string) (api []declaration) {
	t.Helper()
	modules := t.TempDir()
	compile := func(module string, args ...string) {
		run(t, repository, "scripts/with-swift", append([]string{
			"swiftc", "-swift-version", "6", "-package-name", "ringfleet", "-module-name", module, "-I", modules, "-wmo",
			"-emit-module", "-emit-module-path", filepath.Join(modules, module+".swiftmodule"),
			"-Xfrontend", "-experimental-skip-all-function-bodies",
		}, args...)...)
	}
	if runtime.GOOS != "darwin" {
		compile("Combine", filepath.Join(dir, "Stubs", "Combine.swift"))
	}
	for _, module := range []string{"Ringfleet", "AgoraRtmKit"} {
		graphs, sources := t.TempDir(), filesIn(t, filepath.Join(dir, "Sources", module), ".swift")
		compile(module, append(sources, "-emit-symbol-graph", "-emit-symbol-graph-dir", graphs)...)
		for _, file := range filesIn(t, graphs, ".json") {
			var graph symbolGraph
			check(t, json.Unmarshal([]byte(read(t, file)), &graph))
			api = append(api, graph.declarations(module)...)
		}
	}
	return api
}

func (g *symbolGraph) declarations(module string) (api []declaration) {
	required, hasDefault, parents := map[string]bool{}, map[string]bool{}, map[string][]string{}
	for _, r := range g.Relationships {
		switch r.Kind {
		case "requirementOf":
			required[r.Source] = true
		case "defaultImplementationOf":
			hasDefault[r.Target] = true
		case "conformsTo", "inheritsFrom":
			parents[r.Source] = append(parents[r.Source], r.TargetFallback+" ("+r.Target+")")
		}
	}
	for _, s := range g.Symbols {
		id, path := s.Identifier.Precise, append([]string{module}, s.PathComponents...)
		var text strings.Builder
		for _, fragment := range s.DeclarationFragments {
			text.WriteString(fragment.Spelling)
		}
		binding := s.Kind.Identifier == "swift.enum.case" || required[id] && !hasDefault[id]
		api = append(api, declaration{strings.Join(path[:len(path)-1], "."), text.String(), binding})
		for _, parent := range parents[id] {
			api = append(api, declaration{owner: strings.Join(path, "."), text: "the supertype " + parent})
		}
	}
	return api
}
