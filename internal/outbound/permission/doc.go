// Package permission asks a back end over HTTP which users may call which. docs/operators/security.md describes the
// request and the response.
//
//	backend, err := permission.New(permission.Config{URL: "https://api.example.com/may-ring", Secrets: secrets})
//	config.Decide = backend.Decide
//	config.MaySee = backend.MaySee // only if the back end answers questions about lists of users
//
// Requests are signed like events (package events). An answer is cached for the max-age of its Cache-Control.
package permission
