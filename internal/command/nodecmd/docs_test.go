package nodecmd

import (
	"flag"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet"
)

func page(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile("../../../docs/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// foreign has the flags of other programs in the pages.
const foreign = " --api --content --data-urlencode --defaults --domain --from --host --insecure --key --listen " +
	"--allow-git --now --output --output-json --response --secret-file --storage --subjects --target --to --token --user " +
	"--calls --self-host --tag --users "

// TestDocumentedNames: each setting and metric in a page is in docs/operators/reference.md, which is generated.
func TestDocumentedNames(t *testing.T) {
	reference := page(t, "operators/reference.md")
	settingsOf := flag.NewFlagSet("node", flag.ContinueOnError)
	new(settings).register(settingsOf)
	for _, name := range []string{
		"../README.md", "apps/agora.md", "apps/go.md", "apps/javascript.md", "apps/phones.md", "apps/recipes.md",
		"backends/api.md", "backends/events.md", "clients/protocol.md", "codes.md", "guarantees.md", "races.md",
		"operators/cluster.md", "operators/relay.md", "operators/start.md", "spec.md",
	} {
		text := page(t, name)
		for _, m := range regexp.MustCompile("[ `(](--[a-z][a-z-]+)").FindAllStringSubmatch(text, -1) {
			if settingsOf.Lookup(m[1][2:]) == nil && !strings.Contains(foreign, " "+m[1]+" ") {
				t.Errorf("docs/%s names %s, which is no setting", name, m[1])
			}
		}
		for _, metric := range regexp.MustCompile(`\bringfleet_\w+`).FindAllString(text, -1) {
			if !strings.Contains(reference, "| `"+metric+"` |") && !strings.HasPrefix(metric, "ringfleet_api_") {
				t.Errorf("docs/%s names %s, which is no metric", name, metric)
			}
		}
	}
}

// TestDocumentedStatus compares docs/operators/cluster.md with the fields of the status.
func TestDocumentedStatus(t *testing.T) {
	text := page(t, "operators/cluster.md")
	for _, name := range fields(reflect.TypeFor[ringfleet.Status]()) {
		if !regexp.MustCompile("[`.]" + name + "[`.]").MatchString(text) {
			t.Errorf("docs/operators/cluster.md has no field %s of the status", name)
		}
	}
}

// fields returns the names in JSON of all fields of a type.
func fields(t reflect.Type) (names []string) {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct {
		return nil
	}
	for i := range t.NumField() {
		name, _, _ := strings.Cut(t.Field(i).Tag.Get("json"), ",")
		names = append(append(names, name), fields(t.Field(i).Type)...)
	}
	return names
}
