package peers

import (
	"strings"
	"testing"
)

// TestTakesOver checks after which changes of owners the node "a" must wait for registrations before it reports a user
// as offline.
func TestTakesOver(t *testing.T) {
	for _, c := range []struct {
		what, before, after string
		want                bool
	}{
		{"it starts a cluster", "", "a", false},
		{"nothing changes", "a b", "a b", false},
		{"another node joins", "a b", "a b c", false},
		{"it joins", "b c", "a b c", true},
		{"another node is drained or lost", "a b c", "a b", true},
		{"one node joins as another one leaves", "a b", "a c", true},
		{"it was drained, and owns shards again as no node serves", "b", "a b", true},
	} {
		if got := takesOver("a", strings.Fields(c.before), strings.Fields(c.after)); got != c.want {
			t.Errorf("%s: got %v, want %v", c.what, got, c.want)
		}
	}
}
