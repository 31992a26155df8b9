package delivery_test

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/outbound/delivery"
	"github.com/ringfleet/ringfleet/invitation"
)

const updateReference = "go test ./internal/outbound/delivery -run Reference -update"

// referenceText precedes the tables. A tilde stands for a backquote.
const referenceText = `# Reference: event fields

This page lists the fields of the events that nodes send to your back end. The guide [Events](events.md) says
[when each event is sent](events.md#the-events), shows whole events, and explains how to receive them and bill by them.

Empty fields are left out, except for the fields of the envelope and the fields that every event has. A field whose name
ends in ~_ms~ is in milliseconds. Some flags and numbers are strings, because they have the same form and meaning
[in a push](../operators/push.md).
`

// A comment can name these two groups in place of single kinds of event.
const (
	everyEvent       = "every event"
	invitationEvents = "the events of an invitation"
)

var invitationKinds = []string{"sent", "callee_offline", "ringing", "close", "caller_offline", "ended"}

// allKinds returns the names of all kinds of event, in the order of the page.
func allKinds() []string {
	kinds := slices.Clone(invitationKinds)
	for kind := invitation.EventSent; kind < invitation.EventKinds; kind++ {
		if !slices.Contains(kinds, kind.String()) {
			kinds = append(kinds, kind.String())
		}
	}
	return kinds
}

// jsonTypes has the page's name for each Go type.
var jsonTypes = map[string]string{
	"string": "string", "bool": "boolean", "time.Time": "string (RFC 3339)",
	"int64": "integer", "uint64": "integer", "uint32": "integer", "uint8": "integer",
	"bool,string":  "the string `\"true\"`",
	"int,string":   "integer in a string",
	"Data":         "[object](#in-every-event)",
	"QualityData":  "[object](#a-summary-of-quality)",
	"[]Bill":       "[list of objects](#an-entry-of-bills)",
	"[]CalleeData": "[list of objects](#an-entry-of-callees)",
}

// documentedField is the parsed comment of one field of an event. The comment of [events.Data] explains the format.
type documentedField struct {
	name, jsonType, meaning string
	// in has a key for each kind or group of events that can have the field. The value is added to the meaning.
	in map[string]string
}

// readFields returns the fields of a struct in a source file.
func readFields(t *testing.T, file, typeName string) (fields []documentedField) {
	t.Helper()
	source, err := parser.ParseFile(token.NewFileSet(), "../../../events/"+file, nil, parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	for node := range ast.Preorder(source) {
		spec, ok := node.(*ast.TypeSpec)
		if !ok || spec.Name.Name != typeName {
			continue
		}
		for child := range ast.Preorder(spec) {
			if field, ok := child.(*ast.Field); ok {
				fields = append(fields, readField(t, field))
			}
		}
	}
	if len(fields) == 0 {
		t.Fatalf("%s has no struct %s", file, typeName)
	}
	return fields
}

func readField(t *testing.T, field *ast.Field) documentedField {
	t.Helper()
	goName := field.Names[0].Name
	comment, described := strings.CutPrefix(strings.TrimSpace(field.Doc.Text()), goName+" ")
	if !described || field.Tag == nil {
		t.Fatalf("the field %s needs a JSON tag, and a comment above it that begins with its name", goName)
	}
	tag := strings.Split(reflect.StructTag(strings.Trim(field.Tag.Value, "`")).Get("json"), ",")
	goType := strings.TrimPrefix(types.ExprString(field.Type), "*")
	if slices.Contains(tag[1:], "string") {
		goType += ",string"
	}
	if jsonTypes[goType] == "" {
		t.Fatalf("jsonTypes lacks %s, the type of %s", goType, goName)
	}

	parts := strings.Split(strings.TrimPrefix(comment, "is "), "\nIn ")
	meaning := strings.ToUpper(parts[0][:1]) + parts[0][1:]
	f := documentedField{name: tag[0], jsonType: jsonTypes[goType], meaning: meaning, in: map[string]string{}}
	known := append(allKinds(), everyEvent, invitationEvents)
	for _, part := range parts[1:] {
		kinds, addition, _ := strings.Cut(strings.ReplaceAll(part, "\n", " "), ":")
		for kind := range strings.SplitSeq(strings.TrimSuffix(kinds, "."), ", ") {
			if !slices.Contains(known, kind) {
				t.Fatalf("the comment of %s names %q, which is no kind of event", goName, kind)
			}
			f.in[kind] = addition
		}
	}
	return f
}

// fieldsIn returns the fields whose comments name a kind or group of events, with their meaning in those events.
func fieldsIn(fields []documentedField, kind string) (found []documentedField) {
	for _, f := range fields {
		if addition, ok := f.in[kind]; ok {
			f.meaning += addition
			found = append(found, f)
		}
	}
	return found
}

var manualPath = regexp.MustCompile(`docs/[\w/-]+\.md(#[\w-]+)?`)

// manualLink turns a path into a link. The link's text is the anchor's words, or else the page's name.
func manualLink(target string) string {
	file, words, hasAnchor := strings.Cut(target, "#")
	if !hasAnchor {
		words = strings.TrimSuffix(path.Base(file), ".md")
	}
	words = strings.NewReplacer("-", " ", "uuid", "UUID").Replace(words)
	relative := strings.NewReplacer("docs/backends/", "", "docs/", "../").Replace(target)
	return fmt.Sprintf("[%s%s](%s)", strings.ToUpper(words[:1]), words[1:], relative)
}

// referencePage returns the text of docs/backends/event-fields.md.
func referencePage(t *testing.T) string {
	t.Helper()
	var page strings.Builder
	fmt.Fprintf(&page, "<!-- Written by `%s`, from the comments of the Go types. -->\n\n", updateReference)
	page.WriteString(strings.ReplaceAll(referenceText, "~", "`"))
	cell := strings.NewReplacer("\n", " ", "|", `\|`)
	section := func(heading, introduction string, fields []documentedField) {
		fmt.Fprintf(&page, "\n## %s\n\n%s\n\n| field | type | meaning |\n|---|---|---|\n", heading, introduction)
		for _, f := range fields {
			meaning := manualPath.ReplaceAllStringFunc(cell.Replace(f.meaning), manualLink)
			fmt.Fprintf(&page, "| `%s` | %s | %s |\n", f.name, f.jsonType, meaning)
		}
	}

	data := readFields(t, "event.go", "Data")
	for _, f := range data {
		if len(f.in) == 0 {
			t.Fatalf(`the comment of %s must list its events, in a line such as "In close, ended."`, f.name)
		}
	}
	section("The envelope", "Each event is a CloudEvent in JSON.", readFields(t, "event.go", "Message"))
	section("In "+everyEvent, "The object `data` always has these fields.", fieldsIn(data, everyEvent))
	section("In "+invitationEvents,
		"These events report the ringing of one callee: `"+strings.Join(invitationKinds, "`, `")+"`.\n"+
			"Their `data` can also have the following fields.",
		fieldsIn(data, invitationEvents))
	for _, kind := range allKinds() {
		shared := "[every event](#in-every-event)"
		if slices.Contains(invitationKinds, kind) {
			shared += " and in [the events of an invitation](#in-the-events-of-an-invitation)"
		}
		section("`"+kind+"`", "Besides the fields in "+shared+",\n`data` can have these fields.", fieldsIn(data, kind))
	}
	section("An entry of `bills`", "[Billing](events.md#billing) says how to store these entries.",
		readFields(t, "event.go", "Bill"))
	section("An entry of `callees`", "A `group_ended` event has one entry for each user who was called.",
		readFields(t, "event.go", "CalleeData"))
	section("A summary of quality", "Each app reports [a summary of its media](../apps/quality.md#the-summary).",
		readFields(t, "quality.go", "QualityData"))
	return page.String()
}

// TestReference compares docs/backends/event-fields.md with the comments of the fields. With -update it writes the
// page.
func TestReference(t *testing.T) {
	const page = "../../../docs/backends/event-fields.md"
	want := referencePage(t)
	if *update {
		if err := os.WriteFile(page, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(page); err != nil || string(got) != want {
		t.Errorf("docs/backends/event-fields.md is outdated (%v): %s", err, updateReference)
	}
}

// TestReferenceHasDeliveredFields checks that the comments list each field of a delivered event for that event's kind.
func TestReferenceHasDeliveredFields(t *testing.T) {
	data := readFields(t, "event.go", "Data")
	got := make(recordingSink, invitation.EventKinds)
	s := streamWith(t, delivery.Settings{LinkSent: true, Config: events.Config{
		Sinks: []events.SinkConfig{{Name: "paper", Sink: got}}, Content: true,
		Links: &events.Links{Base: "https://ring.example", Key: secret},
	}})
	id := invitation.NewID("alice", "phone", "group")
	end := &protocol.CallEnd{Talk: time.Minute, Text: "bye", TimeLimit: true, NoMedia: true}
	left := &protocol.MemberChange{User: "bob", Last: true, Together: &protocol.Together{Estimated: true}}
	left.MediaTime = new(time.Second)
	for _, e := range append(samples(), []*protocol.Event{
		{Kind: invitation.EventCallEnded, ID: id, CallEnd: end, CallerMediaTime: &end.Talk, CalleeMediaTime: &end.Talk},
		{Kind: invitation.EventMemberJoined, ID: id, Member: &protocol.MemberChange{User: "bob", Invitation: id}},
		{Kind: invitation.EventMemberLeft, ID: id, Member: left, CallEnd: end},
		{Kind: invitation.EventCallEnded, ID: id, CallEnd: end, Estimated: true, OneSided: true},
	}...) {
		kind := e.Kind.String()
		listed := append(fieldsIn(data, everyEvent), fieldsIn(data, kind)...)
		if slices.Contains(invitationKinds, kind) {
			listed = append(listed, fieldsIn(data, invitationEvents)...)
		}
		s.Emit(e)
		var delivered struct {
			Data map[string]any `json:"data"`
		}
		if err := json.Unmarshal((<-got).Body, &delivered); err != nil {
			t.Fatal(err)
		}
		for name := range delivered.Data {
			if !slices.ContainsFunc(listed, func(f documentedField) bool { return f.name == name }) {
				t.Errorf("%s has the field %s, whose comment does not list that kind", kind, name)
			}
		}
	}
}
