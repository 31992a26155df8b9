package sdks

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf16"
)

var dart = sdk{name: "dart", folder: "sdk/dart", list: listDart, edits: []edit{
	{"lib/src/call.dart", "hangUp([String text = ''])", "hangUp(String text)", "hangUp"},
	{"lib/src/call.dart", "response = '']);", "response = '', int? more]);\nvoid extra();", ""},
	{"lib/src/call.dart", "outgoing, incoming", "outgoing, incoming, sideways", "sideways"},
	{"lib/src/call.dart", "String text, String from}", "String text, String from, int at}", "TextMessage"},
	{"lib/src/outcome.dart", "sealed class Outcome", "class Odd extends Outcome {}\nsealed class Outcome", "Odd"},
	{"lib/src/platform/clock.dart", "DateTime get now;", "DateTime get now;\nvoid must();", "must"},
	{"lib/ringfleet.dart", "PushKind, ", "", "PushKind"},
	{"agora_rtm/lib/src/unsupported.dart", "mixin UnsupportedMethods {", "mixin UnsupportedMethods {\nint _x = 0;", ""},
}}

// madeByTheSDK are interfaces that may gain members, because only the SDK implements them.
var madeByTheSDK = []string{"Call", "OutgoingInvitation", "IncomingInvitation", "GroupInvitation"}

// An outline is a declaration with its members, as Dart's analysis server describes it.
type outline struct {
	Element struct {
		Kind, Name, TypeParameters, Parameters, ReturnType string
		Flags                                              int
	}
	CodeOffset, CodeLength int // in UTF-16 code units
	Children               []*outline

	code string // only for the top level of a file
}

// The flags of an element.
const (
	dartConst  = 0x02
	dartFinal  = 0x04
	dartStatic = 0x08
)

var (
	dartExport    = regexp.MustCompile(`(?m)^export '([^']+)'\s*(show|hide)?([^;]*);`)
	dartName      = regexp.MustCompile(`\w+`)
	dartSupertype = regexp.MustCompile(`\b(extends|implements|with)\b`)
)

// listDart returns the declarations that the public libraries export.
func listDart(t *testing.T, dir string) (api []declaration) {
	t.Helper()
	for _, lib := range []string{filepath.Join(dir, "lib"), filepath.Join(dir, "agora_rtm", "lib")} {
		files, byName := outlinesIn(t, lib), map[string]*outline{}
		names := filesIn(t, lib, ".dart")
		for _, file := range names {
			for _, o := range files[file] {
				byName[o.Element.Name] = o
			}
		}
		for _, file := range names {
			if filepath.Dir(file) == lib {
				for _, o := range exportsOf(t, file, files) {
					api = append(api, o.declarations(filepath.Base(file)+": ", byName)...)
				}
			}
		}
	}
	return api
}

// outlinesIn returns the top-level declarations of each file in a folder.
func outlinesIn(t *testing.T, dir string) map[string][]*outline {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	server := exec.CommandContext(ctx, repository+"/scripts/with-dart", "dart", "language-server", "--protocol=analyzer")
	server.Stderr = os.Stderr
	in, err := server.StdinPipe()
	check(t, err)
	out, err := server.StdoutPipe()
	check(t, err)
	check(t, server.Start())
	defer func() {
		cancel() // kills the server
		_ = server.Wait()
	}()

	type object = map[string]any
	request := func(method string, params object) {
		check(t, json.NewEncoder(in).Encode(object{"id": method, "method": method, "params": params}))
	}
	names := filesIn(t, dir, ".dart")
	request("analysis.setAnalysisRoots", object{"included": []string{dir}, "excluded": []string{}})
	request("analysis.setSubscriptions", object{"subscriptions": object{"OUTLINE": names}})
	files := map[string][]*outline{}
	for messages := json.NewDecoder(out); len(files) < len(names); {
		var m struct {
			Event  string
			Params struct {
				File    string
				Outline outline
			}
		}
		if check(t, messages.Decode(&m)); m.Event != "analysis.outline" {
			continue
		}
		files[m.Params.File] = m.Params.Outline.Children
		source := utf16.Encode([]rune(read(t, m.Params.File)))
		for _, o := range m.Params.Outline.Children {
			o.code = strings.Join(strings.Fields(string(utf16.Decode(source[o.CodeOffset:][:o.CodeLength]))), " ")
		}
	}
	return files
}

func exportsOf(t *testing.T, file string, files map[string][]*outline) []*outline {
	t.Helper()
	exported := slices.DeleteFunc(slices.Clone(files[file]), (*outline).isPrivate)
	for _, match := range dartExport.FindAllStringSubmatch(read(t, file), -1) {
		for _, o := range exportsOf(t, filepath.Join(filepath.Dir(file), match[1]), files) {
			if listed := slices.Contains(dartName.FindAllString(match[3], -1), o.Element.Name); listed == (match[2] == "show") {
				exported = append(exported, o)
			}
		}
	}
	return exported
}

func (o *outline) isPrivate() bool { return strings.Contains("."+o.Element.Name, "._") }

// header returns a type's declaration up to its supertypes, and the names of the supertypes.
func (o *outline) header() (text string, supertypes []string) {
	text, _, _ = strings.Cut(o.code, "{")
	parts := dartSupertype.Split(text, -1)
	return strings.TrimSpace(parts[0]), dartName.FindAllString(strings.Join(parts[1:], " "), -1)
}

// declarations returns the API of a top-level declaration. byName has all top-level declarations of the package.
func (o *outline) declarations(library string, byName map[string]*outline) []declaration {
	owner := library + o.Element.Name
	switch o.Element.Kind {
	case "TYPE_ALIAS", "FUNCTION_TYPE_ALIAS":
		return []declaration{{owner: owner, text: o.code}}
	case "FUNCTION", "GETTER", "SETTER", "TOP_LEVEL_VARIABLE":
		return o.signature(owner, false)
	}
	header, supertypes := o.header()
	api := []declaration{{owner: owner, text: header}}
	for _, name := range supertypes {
		isSealed := byName[name] != nil && strings.HasPrefix(byName[name].code, "sealed ")
		api = append(api, declaration{library + name, "the subtype " + o.Element.Name, isSealed})
	}
	implemented := strings.Contains(header, "interface ") && !slices.Contains(madeByTheSDK, o.Element.Name)
	for _, m := range o.members(byName) {
		ofInstances := m.Element.Kind != "CONSTRUCTOR" && m.Element.Flags&dartStatic == 0
		api = append(api, m.signature(owner, m.Element.Kind == "ENUM_CONSTANT" || implemented && ofInstances)...)
	}
	return api
}

// members returns the public members of a type, with the members that it inherits within the package.
func (o *outline) members(byName map[string]*outline) []*outline {
	members := slices.DeleteFunc(slices.Clone(o.Children), (*outline).isPrivate)
	_, supertypes := o.header()
	for _, name := range supertypes {
		if parent := byName[name]; parent != nil && name != o.Element.Name {
			isConstructor := func(m *outline) bool { return m.Element.Kind == "CONSTRUCTOR" }
			members = append(members, slices.DeleteFunc(parent.members(byName), isConstructor)...)
		}
	}
	return members
}

// signature returns the API of a member or function. Each parameter is a declaration of its own, because Dart has no
// overloads, so an API grows by optional parameters.
func (o *outline) signature(owner string, binding bool) []declaration {
	e := o.Element
	text := fmt.Sprintf("%s %s %s%s, flags %d", strings.ToLower(e.Kind), e.ReturnType, e.Name, e.TypeParameters,
		e.Flags&(dartConst|dartFinal|dartStatic))
	function := owner + "." + e.Name
	api := []declaration{{owner, text, binding}, {owner: function, text: "its name"}}
	named, optional := false, false
	for i, p := range splitParameters(e.Parameters) {
		named, optional = named || p[0] == '{', optional || p[0] == '{' || p[0] == '['
		p, required := strings.CutPrefix(strings.Trim(p, "{}[]"), "required ")
		if !named {
			p = fmt.Sprintf("%d, %s", i+1, p)
		}
		api = append(api, declaration{function, "parameter " + p, binding || required || !optional})
	}
	return api
}

// splitParameters splits a list in parentheses at the commas that are not part of a type.
func splitParameters(list string) (parameters []string) {
	depth, start := 0, 1
	for i, c := range list {
		switch c {
		case '(', '<':
			depth++
		case ')', '>':
			depth--
		}
		if c == ',' && depth == 1 || i == len(list)-1 {
			if p := strings.TrimSpace(list[start:i]); p != "" {
				parameters = append(parameters, p)
			}
			start = i + 1
		}
	}
	return parameters
}
