package apiserver

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestRequestIsAllowedAfterTheWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLimits(0.5) // the burst is one request
		if first, second := l.reserve("a"), l.reserve("a"); first != 0 || second != 2*time.Second {
			t.Fatalf("the waits are %v and %v", first, second)
		}
		time.Sleep(2 * time.Second)
		if wait := l.reserve("a"); wait != 0 {
			t.Errorf("after the wait the token must wait another %v", wait)
		}
	})
}
