package compat

import (
	"os/exec"
	"path/filepath"
	"testing"
)

// TestSchemas compares the .proto files of clients, peers and the API with the files of the promised commits. Buf's
// rules of the category PACKAGE protect the binary encoding, the JSON encoding, the procedures, and code that was
// generated in any language.
func TestSchemas(t *testing.T) { forPromised(t, testSchemas) }

func testSchemas(t *testing.T, source string) {
	before, now := filepath.Join(t.TempDir(), "before.binpb"), filepath.Join(t.TempDir(), "now.binpb")
	buf := func(args ...string) ([]byte, error) {
		return exec.CommandContext(t.Context(), "../scripts/tool", append([]string{"buf"}, args...)...).CombinedOutput()
	}
	for image, folder := range map[string]string{before: filepath.Join(source, "messages"), now: "messages"} {
		if out, err := buf("build", folder, "-o", image); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	out, err := buf("breaking", now, "--against", before,
		"--config", `{"version": "v2", "breaking": {"use": ["PACKAGE"]}}`)
	if err != nil {
		t.Errorf("programs break: %v\n%s", err, out)
	}
}
