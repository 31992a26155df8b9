package host

import "testing"

func TestAFirstLoginWaitsForItsNode(t *testing.T) {
	first, other := &trunk{links: map[uint32]*link{}}, &trunk{links: map[uint32]*link{}}
	other.ready.Store(true)
	b := balancer{trunks: []*trunk{first, other}, first: first}
	if b.pick(false) != nil {
		t.Error("a first login does not wait for its node")
	}
	if b.pick(true) != other {
		t.Error("a phone does not resume on the node that is ready")
	}
	first.links = nil
	if b.pick(false) != other {
		t.Error("a first login waits for a node that is gone")
	}
}
