// Package apiserver serves the API for back ends and operators (messages/proto/ringfleet/api/v1/api.proto,
// docs/api.md): as gRPC, as gRPC-Web and as HTTP with JSON, all from one handler.
//
//	server, err := apiserver.New(apiserver.Config{Backend: backend, Tokens: tokens})
//	http.ListenAndServe("127.0.0.1:9091", server.Handler())
//
// It checks the token and its scope, the rate limit, and the request, and routes that to the node that has the user or
// the invitation, or to a node by its name, through the [Backend]. Package rpc carries the request to that node,
// where a package below internal/node handles it, usually apihandlers. Package apierror has the errors. Each
// request is counted, timed and logged with its caller, procedure, subject and result, but without content.
//
// # Guarantees
//
// Every error has a gRPC code and an apipb.ErrorDetail. If a node is lost, the error is UNAVAILABLE, and the client may
// retry; this package does not. The size and the time of a request, and the streams of a token are limited. All methods
// are safe for concurrent use.
package apiserver
