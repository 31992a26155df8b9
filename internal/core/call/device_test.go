package call_test

import (
	"testing"
	"time"
)

func TestHangUpIsNotEarlierThanTheLastReport(t *testing.T) {
	c := newCluster(t)
	alice, bob := c.talking()
	c.wait(40 * time.Second)
	alice.leg.Talk = 40 * time.Second
	alice.report()
	c.wait(5 * time.Second)
	alice.leg.Talk = time.Millisecond
	alice.report() // a further report does not take the time back either
	alice.hangUp()
	bob.acknowledge()
	c.wait(10 * time.Second)
	if len(c.events) != 1 {
		t.Fatalf("the back end got %+v", c.events)
	}
	if e := c.events[0]; e.End.Talk != 40*time.Second || !e.Estimated || e.Unconfirmed < 5*time.Second {
		t.Errorf("the back end got %+v, want an estimate of 40 s with the rest unconfirmed", e)
	}
}
