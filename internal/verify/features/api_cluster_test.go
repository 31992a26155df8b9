package features_test

import (
	"context"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
)

var clusterNodes = scale{"nodes", 3, 12, true}

// gossip replaces the world's nodes with a number of nodes that find each other by gossip.
func (w *world) gossip(count int) {
	w.cluster.KillAll()
	w.cluster.Members = nil
	for _, name := range w.newNames("node", count) {
		w.cluster.Launch(name)
	}
	w.cluster.WaitReady(w.cluster.Nodes()...)
	w.connectAPIs(w.cluster.Nodes()[0])
	w.until(func() bool {
		return len(w.ask(api.GetCluster, &apipb.GetClusterRequest{}).GetCluster().GetMembers()) >= count
	})
}

var clusterProcedures = []feature{
	{"GetCluster", clusterNodes, func(w *world, size int) func() {
		w.gossip(size)
		return func() {
			w.want("nodes", len(w.timeAsk(api.GetCluster, &apipb.GetClusterRequest{}).GetCluster().GetMembers()), size)
		}
	}},
	{"WatchCluster", clusterNodes, watchCluster},
	{"GetNode", usersOnline, func(w *world, size int) func() {
		w.newPhones(size)
		return func() { w.timeAsk(api.GetNode, &apipb.GetNodeRequest{Node: "b"}) }
	}},
	{"DrainNode", scale{unit: "devices on the node", small: 10, large: 1_000}, drainNode},
}

// drainNode times the request, which returns when the drain has started.
func drainNode(w *world, size int) func() {
	w.gossip(2)
	return func() {
		name := w.name("node")
		node := w.cluster.Start(name)
		w.until(func() bool {
			_, err := w.apis[inProcess].GetNode(w.ctx, connect.NewRequest(&apipb.GetNodeRequest{Node: name}))
			return err == nil
		})
		var devices []*client.Client
		for _, user := range w.newNames("user", size) {
			devices = append(devices, testnode.Dial(w.TB, node, client.Options{User: invitation.User(user)}))
		}
		w.timeAsk(api.DrainNode, &apipb.DrainNodeRequest{Node: name})
		for _, device := range devices {
			_ = device.Close()
		}
		w.cluster.Stop(name)
	}
}

// watchCluster times a stream until its first message.
func watchCluster(w *world, size int) func() {
	w.gossip(size)
	return func() {
		ctx, cancel := context.WithCancel(w.ctx)
		defer cancel()
		w.time(func() {
			stream, err := w.apis[w.via].WatchCluster(ctx, connect.NewRequest(&apipb.WatchClusterRequest{}))
			w.must(err)
			if !stream.Receive() {
				w.Fatal(stream.Err())
			}
			w.want("nodes", len(stream.Msg().GetCluster().GetMembers()), size)
		})
	}
}
