package node_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

func TestTheTracesOfStoppedCalls(t *testing.T) {
	t.Parallel()
	runDirected(t, "are erased although their node was cut off", nil, func(d *directed) {
		_, _ = d.bob.Call(d.t.Context(), "zoe", client.CallOptions{})
		d.wait(3 * time.Minute)
		d.same("before the erasure", strings.Contains(d.why("bob"), "zoe"), true)
		d.Cut("b")
		d.wait(30 * time.Second)
		erase := &apipb.EraseUserRequest{User: "zoe"}
		must(d.t, d.Nodes()[0], "HistoryService/EraseUser", erase, new(apipb.EraseUserResponse))
		d.Mend("b")
		d.wait(2 * time.Minute)
		d.same("after the erasure", strings.Contains(d.why("bob"), "zoe"), false)
	})
	runDirected(t, "of one caller mark the answers about other users only for an hour", nil, func(d *directed) {
		for i := range 60 {
			_, _ = d.alice.Call(d.t.Context(), invitation.User(fmt.Sprint("u", i)), client.CallOptions{})
			d.wait(300 * time.Millisecond)
		}
		d.same("at once", strings.Contains(d.why("zoe"), "dropped"), true)
		d.wait(70 * time.Minute)
		d.same("later", strings.Contains(d.why("zoe"), "dropped"), false)
	})
}
