package check

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/ringfleet/ringfleet/internal/load/pushmock"
	"github.com/ringfleet/ringfleet/push"
)

// Google publishes the schema in the module of its Go clients. The test downloads that module but does not import it,
// because building it takes minutes.
const (
	googleModule = "google.golang.org/api@v0.319.0"
	googleSum    = "h1:eLbEH1rQBK0YHdeZqv8WQee/zZ1o5bou5LvSCHYs+ks="
)

// A schema describes one JSON value in a discovery document.
type schema struct {
	Ref                  string `json:"$ref"`
	Type, Format         string
	Enum                 []string
	Properties           map[string]*schema
	AdditionalProperties *schema
}

type discovery struct{ Schemas map[string]*schema }

func googleSchema(t *testing.T) discovery {
	download := exec.Command("go", "mod", "download", "-json", googleModule)
	download.Dir = t.TempDir() // outside this module, so that go.sum stays as it is
	var module struct{ Dir, Sum string }
	if err := json.Unmarshal(output(t, download), &module); err != nil || module.Sum != googleSum {
		t.Fatalf("%s has the sum %s: %v", googleModule, module.Sum, err)
	}
	var d discovery
	if err := json.Unmarshal(must(os.ReadFile(filepath.Join(module.Dir, "fcm", "v1", "fcm-api.json"))), &d); err != nil {
		t.Fatal(err)
	}
	return d
}

var duration = regexp.MustCompile(`^\d+(\.\d{1,9})?s$`)

// validate checks objects and strings, which are all that our messages have.
func (d discovery) validate(path string, s *schema, value any) error {
	if s == nil {
		return fmt.Errorf("%s is not in the schema", path)
	}
	if s.Ref != "" {
		s = d.Schemas[s.Ref]
	}
	if object, ok := value.(map[string]any); ok && s.Type == "object" {
		var errs []error
		for name, field := range object {
			property := s.Properties[name]
			if property == nil {
				property = s.AdditionalProperties
			}
			errs = append(errs, d.validate(path+"."+name, property, field))
		}
		return errors.Join(errs...)
	}
	text, ok := value.(string)
	if !ok || s.Type != "string" || s.Enum != nil && !slices.Contains(s.Enum, text) ||
		s.Format == "google-duration" && !duration.MatchString(text) {
		return fmt.Errorf("%s is %v, want %s %s %v", path, value, s.Type, s.Format, s.Enum)
	}
	return nil
}

func TestFCMBodiesMatchGooglesSchema(t *testing.T) {
	d, mock := googleSchema(t), pushmock.Start(t)
	validate := func(body []byte) error {
		var value any
		return errors.Join(json.Unmarshal(body, &value), d.validate("body", &schema{Ref: "SendMessageRequest"}, value))
	}
	for _, payload := range []push.Payload{
		ring(), {Kind: push.Close, Missed: true, ContentOmitted: true}, {Kind: push.Close}, {Kind: push.Test},
	} {
		for _, target := range []string{"token", "fid"} {
			r := mock.NewRegistration(pushmock.FCM)
			r.FID = target == "fid"
			deliver(t, mock.App(pushmock.FCM), r, payload)
			body := mock.Requests(r.Token)[0].Body
			var sent struct{ Message map[string]any }
			if err := errors.Join(validate(body), json.Unmarshal(body, &sent)); err != nil || sent.Message[target] != r.Token {
				t.Errorf("the message for a %s is %s: %v", target, body, err)
			}
		}
	}
	for _, wrong := range []string{
		`{"to": "a"}`, `{"data": {"missed": true}}`, `{"android": {"ttl": "28"}}`, `{"android": {"priority": "URGENT"}}`,
	} {
		if validate([]byte(`{"message": `+wrong+`}`)) == nil {
			t.Errorf("the validation accepts %s", wrong)
		}
	}
}
