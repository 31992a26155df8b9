package peers

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/cluster"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/internal/core/facts"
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

func TestChangesDuringARebalanceShareTheNextRebalance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls [][]string
		p := &Peers{config: Config{Lost: func(string) {}, Changed: func(lost []string) {
			time.Sleep(time.Second)
			calls = append(calls, lost)
		}}}
		for _, name := range []string{"a", "b", "c", "b"} {
			p.membersChanged(cluster.NewView(1, cluster.Member{Name: name}), cluster.NewView(2))
			synctest.Wait()
		}
		if err := p.moves.wait(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got, want := fmt.Sprint(calls), "[[a] [b c]]"; got != want {
			t.Errorf("got the calls %s, want %s", got, want)
		}
	})
}

// reconnected is a link to which each member has reconnected that many times.
type reconnected uint32

func (reconnected) Connected(string) bool { return true }

func (r reconnected) Contact(cluster.Member) (link.Contact, bool) {
	return link.Contact{Reconnects: uint32(r)}, true
}

// The link's count of reconnects starts at 0 again when a member returns to the view.
func TestAHomeThatMissesViewsStillSeesEachReunion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r reunions
		var seen []uint32
		expect := func(after string, wantNew bool) {
			number := r.numbers[facts.NewMember("b", 1)]
			if isNew := !slices.Contains(seen, number); isNew != wantNew {
				t.Errorf("after %s the number is %d, and the earlier numbers are %v", after, number, seen)
			}
			seen = append(seen, number)
			time.Sleep(reunionInterval)
		}
		view := cluster.NewView(1, cluster.Member{Name: "b", Boot: 1})
		for range 2 {
			r.setMembers(view)
			expect("entering the view", true)
			r.check(view, reconnected(1))
			expect("a reconnect", true)
			r.setMembers(view)
			r.check(view, reconnected(1))
			expect("no change", false)
			r.setMembers(cluster.NewView(2))
		}
	})
}
