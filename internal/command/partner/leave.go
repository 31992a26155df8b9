package partner

import (
	"context"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/invitation"
)

// leaveTimeout is how long [Leave] waits for the node.
const leaveTimeout = 3 * time.Second

// Leave hangs up the calls that the user is in or has dialed, and logs out. It does so even if ctx is done, because the
// other sides would otherwise wait for this device. A call that rings here keeps ringing on the user's other devices.
func Leave(ctx context.Context, c *client.Client) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveTimeout)
	defer cancel()
	for _, call := range c.Calls() {
		if !Rings(call) {
			call.HangUp("")
			_, _ = call.Ended(ctx) // after a timeout the logout ends the call
		}
	}
	return c.Logout(ctx)
}

// Rings reports whether a call rings on this device.
func Rings(call *client.Call) bool {
	return call.Side() == invitation.Callee && call.State() == client.CallRinging
}
