// Package ringfleet adds calls to a Go program. It makes phones ring, gives both sides the same outcome, and carries a
// call's signaling until the hang-up. It does not carry the call's media. The command cmd/node starts the same node
// from flags.
//
//	node, err := ringfleet.Start(ringfleet.Config{
//		Authenticator: auth.Development{}, // on loopback; in production auth.NewJWT, auth.HostOnly, or your own
//	})
//	...
//	mux.Handle("/v1/connect", node.Handler()) // apps connect to your server
//	...
//	err = node.Shutdown(ctx)
//
// docs/backends/embedding.md is the guide, and examples/platform is a whole chat server with calls.
//
// # Devices
//
// An app can reach the node in three ways:
//
//   - It opens a WebSocket to [Node.Handler]. Config.Authenticator checks its token, or your middleware passes its
//     user with [auth.WithIdentity].
//   - It uses a socket that it already has to your server. See [Node.NewTunnelServer].
//   - It runs in this process, like a bot or a test, and passes the node to [client.Dial].
//
// Config.Refresh renews an identity without a reconnect, and [Node.EndSession] signs one session out on all nodes.
//
// # Rules
//
// Config.MayInvite says who may ring whom, and who may meet in a group call. With Config.Decide, an
// [invitation.Decision] can also limit the time of a call and the number of calls of a brand. Config.Limits has a
// user's own rates.
//
// # Media and push
//
// Config.TURN names the servers through which media travels if two apps find no direct path. Config.Push wakes an app
// that is closed. It needs Config.Store and Config.Events.Links.
//
// # Your back end
//
// [Node.API] places, lists and ends calls, for the users of the whole cluster. Config.Events sends each step of a call
// to your code. With Config.Store the nodes keep a history, and final events outlast all nodes.
//
// # Clusters
//
// Each node needs its own Name, and addresses that the other nodes reach. See [ClusterConfig]. [Node.Ready] is for the
// readiness probe, and [Node.Shutdown] moves the devices to other nodes without ending their calls.
//
// # Guarantees
//
// docs/spec.md is the contract. In short: if an invitation ends as accepted on one side, it also does on the other. The
// device that sent it, and each device that showed it, get exactly one terminal event. Events arrive in order. No phone
// rings for an invitation that is over.
//
// # Concurrency
//
// All methods of [Node] are safe for concurrent use. Several nodes may live in one process, and they share nothing.
package ringfleet
