// Package pseudonym names an erased user in the orders that must outlast the erasure. A node can compute the pseudonym
// when the user's phone returns, but cannot read the user id from it.
//
// Pseudonyms are stored, so their format never changes.
package pseudonym

import (
	"crypto/sha256"
	"fmt"
	"strconv"
	"strings"

	"github.com/ringfleet/ringfleet/invitation"
)

// mark starts each pseudonym. No valid id has a tab, so nobody can log in under a pseudonym.
const mark = "\t"

// Is reports whether an id is a pseudonym.
func Is[ID invitation.User | invitation.Device](id ID) bool {
	return strings.HasPrefix(string(id), mark)
}

// User returns the pseudonym of a user. It includes the shard, because the owner of that shard needs the orders.
func User(user invitation.User) invitation.User {
	return invitation.User(fmt.Sprintf("%s%d:%x", mark, invitation.ShardOf(user), sha256.Sum256([]byte(user))))
}

// ShardOf is [invitation.ShardOf] for a user id or its pseudonym.
func ShardOf(user invitation.User) invitation.Shard {
	if rest, ok := strings.CutPrefix(string(user), mark); ok {
		digits, _, _ := strings.Cut(rest, ":")
		if shard, err := strconv.ParseUint(digits, 10, 16); err == nil && shard < invitation.Shards {
			return invitation.Shard(shard)
		}
	}
	return invitation.ShardOf(user)
}

// Device returns the pseudonym of a user's device, because a device id may contain the user id. It keeps "", which
// stands for all devices.
func Device(user invitation.User, device invitation.Device) invitation.Device {
	if device == "" {
		return ""
	}
	return invitation.Device(fmt.Sprintf("%s%x", mark, sha256.Sum256([]byte(string(user)+"\n"+string(device)))))
}

// Session returns the name under which a user's session is stored, also if the user is not erased. It keeps "".
func Session(user invitation.User, session string) string {
	if session == "" {
		return ""
	}
	return fmt.Sprintf("%x", sha256.Sum256([]byte("session\n"+string(user)+"\n"+session)))
}

// Ending returns the name that an order of the API's EndCalls has in place of a device. The tag is "" if the order
// names an id. No device can have that name, because it has a slash.
func Ending(user invitation.User, tag string) invitation.Device {
	return invitation.Device(fmt.Sprintf("end/%x", sha256.Sum256([]byte("end\n"+string(user)+"\n"+tag))))
}

// Covers reports whether the device in an order, which may be "" or a pseudonym, includes a device of the user.
func Covers(ordered invitation.Device, user invitation.User, device invitation.Device) bool {
	if ordered == "" || ordered == device {
		return true
	}
	return Is(ordered) && ordered == Device(user, device)
}
