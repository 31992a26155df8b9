package sqlstore

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strconv"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// A device that uses a key again makes a second call with the id of its first one, and with another serial. The row of
// that id belongs to the first serial that the history has seen. Each further call gets a row under its record id, as
// if an invitation with that id had begun it. An event without a serial belongs to the first call.

// clockSkewMs is how much the wall clocks of two nodes may differ.
const clockSkewMs = 180_000

// rowOwner is the call that has the row of an invitation.
type rowOwner struct {
	serial  int64
	endedAt int64 // of the call; 0: it has not ended, or is a group
}

type rowOwners map[protocol.GroupCall]rowOwner

// separates reports whether the row of an event's invitation belongs to another call.
func (owners rowOwners) separates(e *protocol.Event) bool {
	serial, o := serialOf(e), owners[e.Call()]
	switch {
	case serial == 0:
		return false
	case o.serial != 0:
		return o.serial != serial
	}
	return o.endedAt != 0 && o.endedAt < serial-clockSkewMs // that call had ended before this one rang
}

// serialOf returns the serial by which an event chooses its row, or 0. A call that may be made up gets no further row.
// Neither does an open call, because no row has its id.
func serialOf(e *protocol.Event) int64 {
	if e.MayBeMadeUp() || e.Call().Callee == "" {
		return 0
	}
	return int64(e.Serial)
}

// storedStay returns the column "stay" for an event. The host of an open call has the stay 0 in each call with that id,
// so the serial stands for it, and the times of these calls add up.
func storedStay(e *protocol.Event) int64 {
	switch {
	case e.Member == nil:
		return 0
	case e.Member.Stay == 0 && e.Call().Callee == "":
		return int64(e.Serial)
	}
	return int64(e.Member.Stay)
}

// lockRows returns the owners of the rows that the events with a serial name.
func (s *Store) lockRows(ctx context.Context, tx *sql.Tx, events []*protocol.Event) (rowOwners, error) {
	var ids []string
	for _, e := range events {
		if serialOf(e) != 0 {
			ids = append(ids, e.Call().ID.String())
		}
	}
	owners := rowOwners{}
	scan := func(rows *sql.Rows) (call protocol.GroupCall, err error) {
		var id string
		var owner rowOwner
		if err = rows.Scan(&id, &call.Caller, &call.Callee, &owner.serial, &owner.endedAt); err == nil {
			call.ID, err = invitation.ParseID(id)
		}
		owners[call] = owner
		return call, err
	}
	for chunk := range slices.Chunk(ids, maxBatchRows) {
		var args arguments
		query := fmt.Sprintf(`SELECT invitation, caller, callee, call_serial, call_ended_at FROM ringfleet_history
			WHERE invitation IN (%s) ORDER BY invitation`, args.addTexts(chunk))
		if s.config.Dialect == PostgreSQL {
			query += " FOR UPDATE"
		}
		if _, err := collect(ctx, tx, scan, query, args...); err != nil {
			return nil, err
		}
	}
	return owners, nil
}

// takeRow gives the row of a first invitation to a group call. upsertCall does that for a call of two.
const takeRow = `UPDATE ringfleet_history AS h SET call_serial = CAST(v.column4 AS BIGINT) FROM (VALUES {rows}) AS v
	WHERE h.invitation = v.column1 AND h.caller = v.column2 AND h.callee = v.column3`

// separateCalls returns the events with the ids of their rows, and with an ended event for each further call. taken
// has the rows for takeRow.
func (owners rowOwners) separateCalls(
	events []*protocol.Event,
) (separated []*protocol.Event, taken batch[invitation.ID]) {
	for _, e := range events {
		call, serial := e.Call(), serialOf(e)
		switch {
		case owners.separates(e):
			separated = append(separated, firstInvitationOf(e))
			e = underRecordID(e)
		case serial != 0 && owners[call].serial == 0:
			owners[call] = rowOwner{serial: serial}
			if e.GroupCall != nil {
				taken.add(call.ID, call.ID.String(), string(call.Caller), string(call.Callee), strconv.FormatInt(serial, 10))
			}
		}
		separated = append(separated, e)
	}
	return separated, taken
}

// underRecordID returns a copy of an event, in which the record id has replaced the id of the call.
func underRecordID(e *protocol.Event) *protocol.Event {
	moved, call := *e, e.Call()
	record := protocol.RecordID(call.ID, e.Serial)
	moved.Serial = 0
	if e.ID == call.ID {
		moved.ID = record
	}
	if e.GroupCall != nil {
		moved.GroupCall = &protocol.GroupCall{ID: record, Caller: call.Caller, Callee: call.Callee}
	}
	return &moved
}

// firstInvitationOf returns the ended event that shows the row of a further call. Its time is the start of the ring.
func firstInvitationOf(e *protocol.Event) *protocol.Event {
	call := e.Call()
	first := &protocol.Event{
		Kind: invitation.EventEnded, ID: protocol.RecordID(call.ID, e.Serial), At: int64(e.Serial) * 1_000,
		Caller: call.Caller, Callee: call.Callee, ChannelID: e.ChannelID, Tag: e.Tag,
		Outcome: invitation.Accepted, Local: invitation.LocalAcceptedByRemote, Replied: true, Recovered: true,
	}
	if e.GroupCall == nil {
		first.CallerDevice, first.CalleeDevice = e.CallerDevice, e.CalleeDevice
	}
	return first
}
