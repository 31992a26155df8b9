package membership_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// TestConnections: a node knows how many connections the others have, or knows that its numbers are outdated.
func TestConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		all := w.startAll(3)
		time.Sleep(5 * time.Second)
		want := func(counts ...int) {
			t.Helper()
			time.Sleep(time.Second)
			got, ok := all[0].Connections()
			slices.Sort(got)
			if ok != (counts != nil) || !slices.Equal(got, counts) {
				t.Errorf("got %v, %v, want %v", got, ok, counts)
			}
		}
		want()
		all[1].SendConnections(5)
		want()
		all[2].SendConnections(0)
		want(0, 5)
		time.Sleep(30 * time.Second)
		all[1].SendConnections(7)
		want(0, 7)
		time.Sleep(10 * time.Second)
		want() // one node's number is too old
	})
}
