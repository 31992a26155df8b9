package conversation

import (
	"encoding/json"
	"errors"
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/internal/verify/conformance/adapter"
)

var (
	sdk    = flag.String("sdk", "", "play the conversations with this `adapter`, which must be built")
	broken = flag.Bool("broken", false, "play conversations with the broken clients, which must be built")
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

// TestConversations plays the conversations if -sdk is set. Otherwise it only loads them, so that the test needs
// nothing but Go.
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

// TestBrokenClients shows that the conversations can fail. Without -broken it only checks the list of these clients.
func TestBrokenClients(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(suite, "broken.json"))
	if err != nil {
		t.Fatal(err)
	}
	var clients []struct{ Name, Fails string }
	if err := json.Unmarshal(text, &clients); err != nil {
		t.Fatal(err)
	}
	all := loadAll(t)
	var intact *adapter.Process
	if *broken {
		intact = startAdapter(t, "typescript")
	}
	for _, client := range clients {
		t.Run(client.Name, func(t *testing.T) {
			i := slices.IndexFunc(all, func(c Conversation) bool { return c.Name == client.Fails })
			if i < 0 {
				t.Fatalf("there is no conversation %s", client.Fails)
			}
			if !*broken {
				return
			}
			if err := all[i].Play(t.Context(), intact); err != nil {
				t.Fatalf("the client fails without the patch, too: %v", err)
			}
			p := startAdapter(t, "typescript", client.Name)
			switch err := all[i].Play(t.Context(), p); {
			case err == nil:
				t.Errorf("the broken client passes %s", client.Fails)
			case p.Err() != nil:
				t.Errorf("the patch must break a rule, but it crashes the client: %v", err)
			default:
				verdict, _, _ := strings.Cut(err.Error(), "\nthe last inputs")
				t.Log(verdict)
			}
		})
	}
}
