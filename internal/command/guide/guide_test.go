package guide_test

import (
	"os"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/internal/command/guide"
)

func TestInCheckout(t *testing.T) {
	t.Chdir("../../..")
	for _, name := range []string{"ringfleet", "node", "ringctl", "loadtest"} {
		source, ok := strings.CutPrefix(guide.Command(name), "go run ")
		if _, err := os.Stat(source); !ok || err != nil {
			t.Errorf("%s is %q, %v", name, guide.Command(name), err)
		}
	}
	if _, err := os.Stat(guide.Page("operators/cluster.md")); err != nil {
		t.Error(err)
	}
}

func TestElsewhere(t *testing.T) {
	t.Chdir(t.TempDir())
	if got := guide.Command("ringctl"); got != "ringctl" {
		t.Errorf("%q", got)
	}
	if got := guide.Page("operators/cluster.md"); !strings.HasPrefix(got, "https://") ||
		!strings.HasSuffix(got, "/docs/operators/cluster.md") {
		t.Errorf("%q", got)
	}
}
