package wire

import (
	"strconv"

	"github.com/ringfleet/ringfleet/invitation"
)

// TeamKey returns the send key of one callee's invitation in a call to several users. round is the number of earlier
// invitations of that callee in the call.
func TeamKey(group string, callee invitation.User, round int) string {
	return invitation.NewID(callee, invitation.Device(strconv.Itoa(round)), group).String()
}
