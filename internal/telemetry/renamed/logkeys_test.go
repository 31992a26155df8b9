package renamed

import (
	"fmt"
	"log/slog"
	"testing"
)

func TestWithOldKeys(t *testing.T) {
	got := fmt.Sprint(WithOldKeys(slog.Int("visible_members", 1), slog.Int("expected_members", 3),
		slog.String("node", "a")))
	if want := "[visible_members=1 expected_members=3 node=a sees=1 of=3]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
