package chaos

import (
	"github.com/ringfleet/ringfleet/cluster/placement"
	"github.com/ringfleet/ringfleet/invitation"
)

// ownerAmong returns the function that names a user's owner while all the given nodes serve.
func ownerAmong(nodes []string) (func(invitation.User) string, error) {
	table, err := placement.New(nodes)
	return func(u invitation.User) string {
		owner, _ := table.Owner(invitation.ShardOf(u))
		return owner
	}, err
}
