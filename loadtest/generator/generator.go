// Package generator lets a platform run the load generator through its own login and its own socket.
// docs/operators/loadtest.md describes the flags and the report.
package generator

import (
	"context"
	"io"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/loadtest/internal/generator"
)

// Connection describes a connection that the generator is about to open.
type Connection struct {
	// Target is one of the values of --target. It need not be a URL.
	Target string
	User   invitation.User
	// Token is the user's token from --users-file, --jwt-key-file, --token-file or --token; "" if there is none.
	Token string
	// FreshToken is for the field Token of [client.Tunneled], if the node checks and renews tokens itself.
	// It is nil if the run has no tokens.
	FreshToken func(context.Context) (string, error)
}

// CommandWith is the program loadtest, with connections that the platform makes. args are the command line without the
// program's name, and the result is the exit code. A program must pass its own command line, because --workers starts
// it again.
//
// carrier returns the carrier for one connection, such as a [client.Tunneled]. Many goroutines call it at once, for
// each login and each reconnect. It must not block, so connect when the carrier is used.
func CommandWith(
	ctx context.Context, carrier func(Connection) client.Carrier, args []string, stdout, stderr io.Writer,
) int {
	carrierOf := func(c generator.Connection) client.Carrier { return carrier(Connection(c)) }
	return generator.CommandWith(ctx, carrierOf, args, stdout, stderr)
}
