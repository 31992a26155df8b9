// Package membership keeps the list of members by gossip (hashicorp/memberlist), and publishes it as cluster.View for
// the router. No other package depends on memberlist.
//
//	m, err := membership.Start(membership.Config{
//		Cluster: "calls", Name: "node-0", Bind: "10.0.0.7:7946", Peer: "10.0.0.7:7947",
//		Seeds: []string{"peers.calls.svc:7946"}, OnView: setView,
//	})
//	err = m.SetLifecycle(cluster.Serving)
//	…
//	err = m.Leave(ctx)
//
// This package is no API: it is a part of the node, and may change in any release.
//
// # Names, boots and conflicts
//
// A member's name is the same after a restart; its boot number is higher. In the gossip each start is a node of its
// own, name@boot, so others notice a restart within a round of gossip, at the same address or another one. If two live
// nodes have one name, the one that started first is the member. The second node is in no view, and its
// [Config].OnConflict is called if the first node is still alive after [Config].NameTimeout. The first node is probed
// until it is known whether it is alive.
//
// A draining node never causes a conflict. It loses its name to a node that serves, and a node that is still joining
// waits until the draining node has stopped. A draining node does not join its seeds either.
//
// # Guarantees
//
// A view has each name once. It includes this node, unless its name is contested. Nodes that can reach each other get
// the same members and lifecycles; their epochs are unrelated. A node that has missed the gossip about a change finds
// that out with its next probe. A node of another cluster, with another number of shards, or without a common protocol
// version is in no view; both sides log the cause once. A node that [Config].TooOld rejects is in no view either, and
// [Membership.Older] reports whether such nodes still serve.
//
// # Failure detection
//
// memberlist probes members: with the default timing a lost node is removed within some seconds. Other sources can be
// faster, like a link whose connection was refused or broke. They call [Membership.Evidence]. The member is then probed
// at once, directly and through three others, and removed from the view if none reaches it, after about 600 ms. This
// result applies to this node only, until memberlist agrees. The member is probed again every second, and returns to
// the view when it answers.
//
// [Config].Spare can overrule both kinds of detection, for a member that shows other signs of life. Such a member
// may miss changes of the members. It is then removed, unless [Config].Late says that it only needs more time.
//
// The timeouts of these probes adapt to the round trip. Each second a node pings one member to measure it, and waits
// that much longer for the member's answers. This needs cluster.FeaturePing in the member's [Config].Features.
//
// A node keeps trying to join its seeds and, for a day, the last addresses of lost members, so that a cluster heals
// after a partition. It tries most often right after the loss; see [Timing].Rejoin.
//
// # Concurrency
//
// All methods are safe for concurrent use; their comments say which of them wait. OnView and OnConflict are called from
// one goroutine, one call at a time.
//
// # Testing
//
// [Network] is a gossip network in memory with cuts and loss, for testing/synctest bubbles and for several nodes in one
// process.
package membership
