package nodecmd

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// schemaSettings matches the chart's schema in three parts. The second part has one line for each setting.
var schemaSettings = regexp.MustCompile(`(?s)^(.*?"settings": \{.*?"properties": \{\n)(.*?)(\n {6}\}.*)$`)

// TestReferenceInChart compares the settings that the Helm chart accepts with the settings in the code. With -update it
// writes them into the chart's schema.
func TestReferenceInChart(t *testing.T) {
	const file = "../../../deploy/helm/ringfleet/values.schema.json"
	schema, err := os.ReadFile(file)
	parts := schemaSettings.FindStringSubmatch(string(schema))
	if parts == nil {
		t.Fatalf("%s has no settings (%v)", file, err)
	}
	f := flag.NewFlagSet("node", flag.ContinueOnError)
	new(settings).register(f)
	var lines []string
	f.VisitAll(func(fl *flag.Flag) {
		lines = append(lines, fmt.Sprintf(`        %q: {"$ref": "#/definitions/%s"}`, fl.Name, schemaType(fl)))
	})
	want := strings.Join(lines, ",\n")
	if *update {
		if err := os.WriteFile(file, []byte(parts[1]+want+parts[3]), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if parts[2] != want {
		t.Errorf("%s is outdated: go test ./internal/command/nodecmd -run Reference -update", file)
	}
}

// schemaType returns the definition in the chart's schema that describes a setting's values.
func schemaType(fl *flag.Flag) string {
	if slices.Contains(listSettings, fl.Name) {
		return "list"
	}
	if getter, ok := fl.Value.(flag.Getter); ok {
		switch getter.Get().(type) {
		case bool:
			return "boolean"
		case int, int64, uint, uint64:
			return "integer"
		case float64:
			return "number"
		case time.Duration:
			return "duration"
		}
	}
	return "text"
}
