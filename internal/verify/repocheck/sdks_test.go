package repocheck

import (
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestSDKMethodsAreInTheManual checks that the pages of each SDK name all its public methods and functions. It compares
// only names, and relies on the layout that each SDK's formatter enforces. The layers for Agora are left out, because
// their interface is Agora's.
func TestSDKMethodsAreInTheManual(t *testing.T) {
	atRoot(t)
	for _, sdk := range []struct {
		pages   []string
		methods methodSet
	}{
		{[]string{"javascript", "web-element", "react", "testing", "react-native"}, javaScriptMethods(t)},
		{[]string{"swift"}, swiftMethods(t)},
		{[]string{"kotlin"}, kotlinMethods(t)},
		{[]string{"dart"}, dartMethods(t)},
	} {
		page := "docs/apps/" + sdk.pages[0] + ".md"
		if sdk.methods["login"] == "" || sdk.methods["hangUp"] == "" {
			t.Errorf("the test has not found the methods of the SDK of %s", page)
		}
		shown := namesInCode(t, sdk.pages)
		for _, name := range slices.Sorted(maps.Keys(sdk.methods)) {
			if !shown[name] {
				t.Errorf("%s has the public method %s: name it in %s, or hide it", sdk.methods[name], name, page)
			}
		}
	}
}

var (
	markdownCode = regexp.MustCompile("(?s)```.*?```|`[^`]+`")
	identifier   = regexp.MustCompile(`\w+`)
)

// namesInCode returns the identifiers in the code blocks and code spans of some pages of docs/apps.
func namesInCode(t *testing.T, pages []string) map[string]bool {
	t.Helper()
	names := map[string]bool{}
	for _, page := range pages {
		for _, code := range markdownCode.FindAllString(read(t, "docs/apps/"+page+".md"), -1) {
			for _, name := range identifier.FindAllString(code, -1) {
				names[name] = true
			}
		}
	}
	return names
}

// methodSet maps the name of a method to a file that declares it.
type methodSet map[string]string

// add adds the first group of each match of pattern in text.
func (s methodSet) add(file, text string, pattern *regexp.Regexp) {
	for _, match := range pattern.FindAllStringSubmatch(text, -1) {
		s[match[1]] = file
	}
}

func (s methodSet) remove(names ...string) {
	for _, name := range names {
		delete(s, name)
	}
}

// filesIn returns the files with an extension in some folders and below them.
func filesIn(t *testing.T, extension string, folders ...string) []string {
	t.Helper()
	var files []string
	for _, folder := range folders {
		err := filepath.WalkDir(folder, func(name string, _ fs.DirEntry, err error) error {
			if filepath.Ext(name) == extension {
				files = append(files, filepath.ToSlash(name))
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return files
}

var (
	swiftFunction    = regexp.MustCompile(`(?m)^[ \w@]*\bpublic (?:\w+ )*func (\w+)`)
	swiftProtocol    = regexp.MustCompile(`(?ms)^public protocol [^\n]*\{$.*?^\}`)
	swiftRequirement = regexp.MustCompile(`(?m)^ +(?:@\w+ )*func (\w+)`)
)

func swiftMethods(t *testing.T) methodSet {
	t.Helper()
	methods := methodSet{}
	for _, file := range filesIn(t, ".swift",
		"sdk/swift/Sources/Ringfleet", "sdk/swift/Sources/RingfleetCallKit", "sdk/swift/RingfleetWebRTC/Sources") {
		text := read(t, file)
		methods.add(file, text, swiftFunction)
		for _, protocol := range swiftProtocol.FindAllString(text, -1) {
			methods.add(file, protocol, swiftRequirement)
		}
	}
	// Only Swift and SwiftUI call these methods.
	methods.remove("hash", "makeCoordinator", "makeUIView", "updateUIView", "dismantleUIView")
	return methods
}

var (
	// kotlinInternal matches a class or the beginning of a function that only the SDK's own modules may use.
	kotlinInternal = regexp.MustCompile(`(?ms)@InternalRingfleetApi\s+(?:@\w+\s+)*public (?:fun |[\w ]*class .*?^\})`)
	// kotlinFunction leaves out the suffix of the twins for Java, which the manual explains once.
	kotlinFunction = regexp.MustCompile(`\bpublic (?:\w+ )*fun (?:<[^(]*?> )?(?:\S+\.)?(\w+?)(?:Async)?\(`)
)

func kotlinMethods(t *testing.T) methodSet {
	t.Helper()
	methods := methodSet{}
	for _, file := range filesIn(t, ".kt",
		"sdk/kotlin/core/src/main", "sdk/kotlin/telecom/src/main", "sdk/kotlin/webrtc/src/main") {
		methods.add(file, kotlinInternal.ReplaceAllString(read(t, file), ""), kotlinFunction)
	}
	return methods
}

var (
	dartExport = regexp.MustCompile(`(?m)^export '(src/[^']+)'(?: show ([^;]+))?;`)
	// The groups are the name and the body.
	dartType = regexp.MustCompile(
		`(?ms)^(?:[a-z]+ )*(?:class|enum|extension|mixin) (?:type )?(?:const )?([A-Z]\w*)[^\n]*\{$(.*?)^\}`)
	dartFunction = regexp.MustCompile(`(?m)^[\w(][^=\n]*[\w>?)] ([a-z]\w*)(?:<\w+>)?\(`)
	dartMethod   = regexp.MustCompile(`(?m)^  [\w(][^=\n]*[\w>?)] ([a-z]\w*)(?:<\w+>)?\(`)
)

func dartMethods(t *testing.T) methodSet {
	t.Helper()
	methods := methodSet{}
	for _, library := range filesIn(t, ".dart", "sdk/dart/lib", "sdk/dart/webrtc/lib", "sdk/dart/call_screen/lib") {
		for _, export := range dartExport.FindAllStringSubmatch(read(t, library), -1) {
			file := path.Join(path.Dir(library), export[1])
			shown := identifier.FindAllString(export[2], -1)
			isExported := func(name string) bool { return len(shown) == 0 || slices.Contains(shown, name) }
			text := read(t, file)
			for _, function := range dartFunction.FindAllStringSubmatch(text, -1) {
				if isExported(function[1]) {
					methods[function[1]] = file
				}
			}
			for _, class := range dartType.FindAllStringSubmatch(text, -1) {
				if isExported(class[1]) {
					methods.add(file, class[2], dartMethod)
				}
			}
		}
	}
	methods.remove("toString")
	return methods
}

var (
	// The groups are the exported names, which are empty for a star, and the module.
	jsExportFrom = regexp.MustCompile(`(?m)^export (?:type )?(?:\*|\{([^}]+)\}) from "([^"]+)\.js";`)
	jsImport     = regexp.MustCompile(`(?m)^import (?:type )?\{([^}]+)\} from "([^"]+)\.js";`)
	jsExportList = regexp.MustCompile(`(?m)^export (?:type )?\{([^}]+)\};`)
	jsFunction   = regexp.MustCompile(`(?m)^export (?:(?:async )?function|const) (\w+)(?:[(<]| = (?:async )?[(<])`)
	// The groups are the name and the body.
	jsType   = regexp.MustCompile(`(?ms)^export (?:interface|class) (\w+)[^{]*\{$(.*?)^\}`)
	jsMethod = regexp.MustCompile(`(?m)^  (?:async |static )*(\w+)\??[(<]`)
)

// jsForeignTypes describe the objects of other libraries.
var jsForeignTypes = []string{"LiveKitRoom", "PeerConnection"}

func javaScriptMethods(t *testing.T) methodSet {
	t.Helper()
	methods := methodSet{}
	for _, entry := range filesIn(t, ".ts", "sdk/js/src") {
		if path.Dir(entry) != "sdk/js/src" || strings.HasPrefix(path.Base(entry), "rtm.") {
			continue
		}
		text := read(t, entry)
		addJavaScript(t, methods, entry, nil)
		for _, export := range jsExportFrom.FindAllStringSubmatch(text, -1) {
			addJavaScript(t, methods, path.Join("sdk/js/src", export[2]+".ts"), identifier.FindAllString(export[1], -1))
		}
		// An entry may also import a name, and export it in a separate statement.
		for _, export := range jsExportList.FindAllStringSubmatch(text, -1) {
			for _, imported := range jsImport.FindAllStringSubmatch(text, -1) {
				if strings.HasPrefix(imported[2], ".") {
					file := path.Join("sdk/js/src", imported[2]+".ts")
					addJavaScript(t, methods, file, identifier.FindAllString(export[1], -1))
				}
			}
		}
	}
	// Only the runtime calls these methods.
	methods.remove("constructor", "connectedCallback", "disconnectedCallback", "attributeChangedCallback")
	return methods
}

// addJavaScript adds the named functions of a module, and the methods of its named types. Without names it adds all
// that the module exports.
func addJavaScript(t *testing.T, methods methodSet, file string, names []string) {
	t.Helper()
	if file == "sdk/js/src/server/schema.ts" {
		return // it is generated from api.proto, and the API has its own page
	}
	isExported := func(name string) bool { return len(names) == 0 || slices.Contains(names, name) }
	text := read(t, file)
	for _, function := range jsFunction.FindAllStringSubmatch(text, -1) {
		if isExported(function[1]) {
			methods[function[1]] = file
		}
	}
	for _, class := range jsType.FindAllStringSubmatch(text, -1) {
		if isExported(class[1]) && !slices.Contains(jsForeignTypes, class[1]) {
			methods.add(file, class[2], jsMethod)
		}
	}
}
