package sqlstore

import (
	"context"
	"slices"
	"strings"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/saved"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/invitation"
)

// The backlog and the drafts both store whole events, as the protobuf message ringfleet.peer.v1.Event. Their column
// "users" has a short hash of each user whom the event names. It has no index, because rows are written far more often
// than users are erased.

// encodeEvent returns an empty value for an event that cannot be encoded, so that the other rows of its batch are
// saved. The row then has the fate of any event that this version cannot read.
func encodeEvent(e *protocol.Event) []byte {
	data, err := peerwire.EncodeEvent(&protocol.Undelivered{Event: *e})
	if err != nil {
		return []byte{}
	}
	return data
}

// decodeEvent returns nil for an event that this version cannot read.
func decodeEvent(data []byte) *protocol.Event {
	e, err := peerwire.DecodeEvent(data)
	if err != nil {
		return nil
	}
	return &e.Event
}

func shortHashOf(user invitation.User) string { return hashOf(user)[:20] }

func usersColumn(e *protocol.Event) string {
	var hashes []string
	for _, user := range saved.UsersOf(e) {
		hashes = append(hashes, shortHashOf(user))
	}
	return strings.Join(hashes, " ")
}

// coversEvent reports whether one of an event's users was erased after the event.
func (e erasures) coversEvent(event *protocol.Event) bool {
	covered := func(user invitation.User) bool { return e.covers(user, millisOf(event)) }
	return slices.ContainsFunc(saved.UsersOf(event), covered)
}

// namedIn reports whether one of an event's users was erased at any time.
func (e erasures) namedIn(event *protocol.Event) bool {
	erased := func(user invitation.User) bool { return e.covers(user, 0) }
	return len(e) > 0 && slices.ContainsFunc(saved.UsersOf(event), erased)
}

// eraseUnsent deletes the drafts and the events in all backlogs that name a user.
func (s *Store) eraseUnsent(ctx context.Context, user invitation.User) error {
	pattern := "%" + shortHashOf(user) + "%"
	if _, err := s.deleteAll(ctx, opErase, "ringfleet_drafts", draftKey, "users LIKE $1", pattern); err != nil {
		return err
	}
	_, err := s.deleteAll(ctx, opErase, "ringfleet_backlog", backlogKey, "users LIKE $1", pattern)
	return err
}
