// Package apiserver serves the API for back ends and operators (messages/proto/ringfleet/api/v1/api.proto,
// docs/backends/api.md): as gRPC, as gRPC-Web and as HTTP with JSON, all from one handler.
//
//	server, err := apiserver.New(apiserver.Config{Backend: backend, Tokens: tokens})
//	http.ListenAndServe("127.0.0.1:9091", server.Handler())
//
// It checks the token, its scope, the rate limit and the request. Then it routes the request through the [Backend],
// either to the node that has the user or the invitation, or to a node that the request names. Package rpc carries the
// request to that node, where a package below internal/node handles it, usually agent. Package apierror has the
// errors. Each request is counted, timed and logged with its caller, procedure, subject and result, but without
// content.
//
// # Guarantees
//
// Every error has a gRPC code and an apipb.ErrorDetail. If a node is lost, the error is UNAVAILABLE, and the client may
// retry. This package does not retry. The size and duration of a request are limited, and so is the number of streams
// per token. All methods are safe for concurrent use.
package apiserver
