package sqlstore

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/ringfleet/ringfleet/invitation"
)

// hasStandIn is the expression for [Record.HasStandIn]. One record stands for a call to an address: the accepted one, or
// else the one that has ended last. The accepted invitation ends at most a moment before the others.
var hasStandIn = fmt.Sprintf(`CASE WHEN address <> '' AND outcome <> %[1]d THEN EXISTS (
		SELECT 1 FROM ringfleet_history AS other
		WHERE other.caller = ringfleet_history.caller AND other.group_key = ringfleet_history.group_key
			AND other.ended_at BETWEEN ringfleet_history.ended_at - %[2]d AND ringfleet_history.ended_at + %[3]d
			AND (other.outcome = %[1]d
				OR (other.ended_at, other.invitation) > (ringfleet_history.ended_at, ringfleet_history.invitation)))
	ELSE FALSE END`, invitation.Accepted, crossingTimeMs, (2 * invitation.MaxTimer).Milliseconds())

// eraseAddress removes a user from the records of the calls that were forwarded from that user to others.
func eraseAddress(ctx context.Context, tx *sql.Tx, user invitation.User) error {
	_, err := affected(
		ctx,
		tx,
		`UPDATE ringfleet_history SET address = '' WHERE address <> '' AND address = $1`,
		string(user),
	)
	return err
}
