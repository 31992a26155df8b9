// Command node is the same program as [ringfleet], under a name for use in a checkout: go run ./cmd/node. Its flags,
// environment variables and exit statuses are the same.
//
// [ringfleet]: https://pkg.go.dev/github.com/ringfleet/ringfleet/cmd/ringfleet
package main

import "github.com/ringfleet/ringfleet/internal/command/nodecmd"

func main() { nodecmd.Main("node") }
