// Package rpc carries requests between the nodes of a cluster. A request names a method and goes to the owner of a
// shard, or to a node by its name. A request to this node is handled without being encoded.
//
// The package that has the data registers the handler, and any package may send a request:
//
//	rpc.Handle(nodes, rpc.LookHome, u.lookHome, rpc.ReadOnly)
//	response, err := nodes.DoAt(ctx, "b", rpc.LookHome, request)
//
// To add a method, give it a name in methods.go and call [Handle] where its package is created. A node of an older
// version answers it with UNIMPLEMENTED.
//
// Package ask matches responses with requests, and bounds how many are in progress. Package apierror has the errors,
// which nodes pass on unchanged. Messages between actors need no response, and do not use this package.
package rpc
