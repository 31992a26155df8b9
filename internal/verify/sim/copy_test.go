package sim

import (
	"bytes"
	"testing"
	"unsafe"

	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/home"
)

// TestCopied shows that what happens to a copy leaves the original as it was, and that the explorer tells the two
// apart.
func TestCopied(t *testing.T) {
	small := one
	x, first := newExplorer(&small)
	encode := func(n *node) []byte {
		clear(x.encoder.seen)
		return x.encoder.encode(nil, layoutFor[node](), unsafe.Pointer(n))
	}
	original := x.sites.values[first.nodes[1]]
	before := encode(original)
	changed := copied(original)
	if !bytes.Equal(encode(changed), before) {
		t.Fatal("a copy is taken for another state")
	}
	h := changed.Homes[0]
	h.Machine.Disconnect(&home.Step{Now: begin, View: changed.View}, 2)
	if bytes.Equal(encode(changed), before) {
		t.Error("a home whose phone has left is taken for the same state")
	}
	if !bytes.Equal(encode(original), before) {
		t.Error("the original has changed with its copy")
	}
	if h.Key != (facts.Device{User: "bob", Name: "b"}) {
		t.Errorf("the copy is of %v", h.Key)
	}
}
