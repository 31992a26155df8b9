package conversation

import (
	"errors"
	"flag"
	"os"
	"path/filepath"
	"testing"

	"github.com/ringfleet/ringfleet/internal/verify/conformance/adapter"
)

var sdk = flag.String(
	"sdk",
	"",
	"play the conversations with this `adapter` of sdk/conformance/adapters, once it is built",
)

var suite = filepath.Join("..", "..", "..", "..", "sdk", "conformance")

func loadAll(t *testing.T) []Conversation {
	t.Helper()
	all, err := Load(os.DirFS(filepath.Join(suite, "conversations")))
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func startAdapter(t *testing.T, name string, args ...string) *adapter.Process {
	t.Helper()
	p, err := adapter.Start(t.Context(), filepath.Join(suite, "adapters", name), append([]string{"run"}, args...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Close)
	return p
}

// TestConversations only loads the conversations unless -sdk is set, because it needs nothing but Go then.
func TestConversations(t *testing.T) {
	all := loadAll(t)
	if *sdk == "" {
		return
	}
	p := startAdapter(t, *sdk)
	for _, c := range all {
		if p.Err() != nil {
			p = startAdapter(t, *sdk) // the previous conversation has crashed it
		}
		t.Run(c.Name, func(t *testing.T) {
			if err := c.Play(t.Context(), p); errors.Is(err, errors.ErrUnsupported) {
				t.Skip(err)
			} else if err != nil {
				t.Error(err)
			}
		})
	}
}
