package embedded_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/cluster/link"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/verify/testdb"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
)

type willingSink struct{}

func (willingSink) Deliver(context.Context, []events.Encoded) error { return nil }

func TestShutdownAfterOneCallDoesNotWait(t *testing.T) {
	for _, history := range []bool{false, true} {
		for _, names := range [][]string{{"a"}, {"a", "b"}} {
			t.Run(fmt.Sprintf("history %v, nodes %v", history, names), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { shutDownAfterOneCall(t, history, names) })
			})
		}
	}
}

func shutDownAfterOneCall(t *testing.T, history bool, names []string) {
	t.Helper()
	config := ringfleet.Config{
		MayInvite: func(context.Context, invitation.User, invitation.User) (bool, error) { return true, nil },
		Events:    events.Config{Sinks: []events.SinkConfig{{Name: "sink", Sink: willingSink{}}}},
	}
	if history {
		config.Store, config.HistoryRetention = testdb.SQLite(t), time.Hour
	}
	var node *ringfleet.Node
	if len(names) == 1 {
		node = testnode.Start(t, config)
	} else {
		node = testnode.StartCluster(t, link.NetworkOptions{}, config, names...)[0]
	}
	rings := make(chan *client.Call, 1)
	ann := testnode.Dial(t, node, client.Options{User: "ann"})
	testnode.Dial(t, node, client.Options{User: "bob", OnCall: func(c *client.Call) { rings <- c }})
	out, err := ann.Call(t.Context(), "bob", client.CallOptions{})
	must(t, err)
	in := <-rings
	must(t, in.Accept(t.Context(), ""))
	out.HangUp("")
	_, err = in.Ended(t.Context())
	must(t, err)

	began := time.Now()
	testnode.Shutdown(t, node)
	if took := time.Since(began); took > 500*time.Millisecond {
		t.Errorf("the shutdown has taken %v", took)
	}
}
