package cluster_test

import (
	"errors"
	"testing"

	"github.com/ringfleet/ringfleet/cluster"
)

// batchingLink counts the batched messages.
type batchingLink struct {
	nowhere
	batched int
}

func (p *batchingLink) SendBatched(cluster.Member, []byte) error {
	p.batched++
	return nil
}

// TestSendNodeBatched: the message is batched if the link supports that, and delivered at once on this node.
func TestSendNodeBatched(t *testing.T) {
	for _, c := range []struct {
		link cluster.Link
		want int
	}{{new(batchingLink), 1}, {nowhere{}, 0}} {
		delivered := 0
		r, err := cluster.NewRouter(cluster.Config{
			Self: "a", Codec: texts{}, Link: c.link, Deliver: func(cluster.Envelope) error { delivered++; return nil },
		})
		if err != nil {
			t.Fatal(err)
		}
		if err := r.SetView(cluster.View{Epoch: 1, Members: serving("a", "b")}); err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(r.SendNodeBatched("a", kind, "text"), r.SendNodeBatched("b", kind, "text"),
			r.SendNode("b", kind, "text")); err != nil {
			t.Error(err)
		}
		waited := 0
		if p, ok := c.link.(*batchingLink); ok {
			waited = p.batched
		}
		if s := r.Stats(); waited != c.want || delivered != 1 || s.Local != 1 || s.Remote != 2 {
			t.Errorf("%d waited, want %d; %d delivered; %+v", waited, c.want, delivered, s)
		}
	}
}
