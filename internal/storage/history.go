package storage

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/replica/outcomes"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/invitation"
)

// historySink is the name of the sink that writes the history.
const historySink = "store"

// sink writes the history. It is a sink of the node's events, so it gets their queue, their retries and their replicas
// on a second node.
type sink struct{ store *sqlstore.Store }

// DeliverEvents is what the stream calls in place of Deliver.
func (s sink) DeliverEvents(ctx context.Context, batch []*protocol.Event) error {
	return s.store.AddEvents(ctx, slices.DeleteFunc(slices.Clone(batch), (*protocol.Event).Unsent))
}

// Deliver implements events.Sink.
func (sink) Deliver(context.Context, []events.Encoded) error {
	return errors.New("storage: the history takes no encoded events")
}

// KeepsHistory reports whether the node has a history.
func (s *Storage) KeepsHistory() bool { return s.config.Retention > 0 }

// WithSink returns config with the sink of the history, if the node keeps one. The retention then bounds config.MaxAge.
func (s *Storage) WithSink(config events.Config) events.Config {
	if s.KeepsHistory() {
		config.MaxAge = min(config.MaxAge, s.config.Retention)
		config.Sinks = append(slices.Clip(config.Sinks), events.SinkConfig{
			Name: historySink, Sink: sink{s.config.Store},
			Kinds: []invitation.EventKind{
				invitation.EventEnded, invitation.EventCallEnded, invitation.EventMemberJoined, invitation.EventMemberLeft,
			},
			Parallel: 2,
			Longest:  5 * time.Second, // bounds the pause after an outage
		})
	}
	return config
}

// admit returns a query without the records that have expired but were not removed yet. During an outage it fails at
// once, because waiting queries would use up the gateway's limit, which all kinds of queries share.
func (s *Storage) admit(q sqlstore.Query) (sqlstore.Query, error) {
	if err := s.failure.Load(); err != nil {
		return q, *err
	}
	if oldest := s.config.WallClock().Add(-time.Duration(s.visible.Load())); q.Since.Before(oldest) {
		q.Since = oldest
	}
	return q, nil
}

// outcomeTimeout is short, because a ring waits for the answer.
const outcomeTimeout = 500 * time.Millisecond

// Outcome returns the caller's final state of an invitation, or LocalIdle if the history does not have it.
func (s *Storage) Outcome(ctx context.Context, id invitation.ID) (invitation.LocalState, invitation.Reason, error) {
	return s.outcomeOf(ctx, sqlstore.Query{ID: id, Limit: 1})
}

// HasCallToAddress reports whether the history has an invitation of a team that has rung for an address.
func (s *Storage) HasCallToAddress(ctx context.Context, address invitation.User, group string) bool {
	state, _, _ := s.outcomeOf(ctx, sqlstore.Query{Address: address, Group: group, Limit: 1})
	return state.Terminal()
}

// OpenRecords returns the accepted invitations of a user whose calls have no end in the history. It selects them by a
// tag, or by an id if the tag is "". Without a history the result is empty.
func (s *Storage) OpenRecords(
	ctx context.Context, user invitation.User, tag string, id invitation.ID,
) (open []outcomes.Outcome, err error) {
	if !s.KeepsHistory() {
		return nil, nil
	}
	if err := s.failure.Load(); err != nil {
		return nil, *err
	}
	ctx, cancel := context.WithTimeout(ctx, outcomeTimeout)
	defer cancel()
	query := sqlstore.Query{User: user, Tag: tag, ID: id, Limit: outcomes.DefaultPerUser}
	records, err := s.config.Store.History(ctx, query)
	for _, r := range records {
		if r.Outcome == invitation.Accepted && r.Call == nil && r.CallID.IsZero() {
			open = append(open, outcomes.Outcome{
				ID: r.ID, Caller: r.Caller, CallerDevice: r.CallerDevice, Callee: r.Callee, CalleeDevice: r.CalleeDevice,
			})
		}
	}
	return open, err
}

func (s *Storage) outcomeOf(ctx context.Context, q sqlstore.Query) (invitation.LocalState, invitation.Reason, error) {
	if !s.KeepsHistory() {
		return invitation.LocalIdle, invitation.NoReason, nil
	}
	if err := s.failure.Load(); err != nil {
		return invitation.LocalIdle, invitation.NoReason, *err
	}
	ctx, cancel := context.WithTimeout(ctx, outcomeTimeout)
	defer cancel()
	records, err := s.config.Store.History(ctx, q)
	if err != nil || len(records) == 0 {
		return invitation.LocalIdle, invitation.NoReason, err
	}
	return records[0].Local, records[0].Reason, nil
}

// missedTimeout is how long a query for missed calls waits for the database. The gateway allows a second in total.
const missedTimeout = 900 * time.Millisecond

// MissedFunc is the type of gateway.Config.Missed and Unanswered.
type MissedFunc = func(context.Context, invitation.User, invitation.Device) ([]invitation.MissedCall, error)

// WithMissed adds the history's missed calls to the calls that the function `recent` finds in the nodes' memory. The
// memory has calls that are not in the database yet, and it is the only source while the database is down. If the
// memory has no calls then, the result is an error, because an empty list would say that the user has missed none.
// recent may be nil.
func (s *Storage) WithMissed(recent MissedFunc, unanswered bool) MissedFunc {
	if !s.KeepsHistory() {
		return recent
	}
	return func(ctx context.Context, user invitation.User, device invitation.Device) ([]invitation.MissedCall, error) {
		if recent == nil {
			stored, err := s.missed(ctx, user, device, unanswered)
			return merged(nil, stored), err
		}
		var older []invitation.MissedCall
		read := make(chan error, 1)
		go func() {
			var err error
			older, err = s.missed(ctx, user, device, unanswered)
			read <- err
		}()
		calls, err := recent(ctx, user, device)
		if err != nil {
			return nil, err
		}
		select {
		case err = <-read:
		case <-ctx.Done():
			err = context.Cause(ctx)
		}
		switch {
		case err == nil:
			return merged(calls, older), nil
		case len(calls) == 0:
			return nil, err
		}
		return calls, nil
	}
}

func (s *Storage) missed(
	ctx context.Context, user invitation.User, device invitation.Device, unanswered bool,
) ([]invitation.MissedCall, error) {
	ctx, cancel := context.WithTimeout(ctx, missedTimeout)
	defer cancel()
	q, err := s.admit(sqlstore.Query{
		User: user, MissedBy: device, Unanswered: unanswered, Limit: invitation.MaxMissedCalls, WithoutDeleted: true,
	})
	if err != nil {
		return nil, err
	}
	records, err := s.config.Store.MissedCandidates(ctx, q)
	calls := make([]invitation.MissedCall, 0, len(records))
	for i := range records {
		if r := &records[i]; ensurePeer(r) {
			calls = append(calls, missedCall(r, device))
		}
	}
	return calls, err
}

func missedCall(r *sqlstore.Record, device invitation.Device) invitation.MissedCall {
	o := outcomes.Outcome{
		ID: r.ID, Caller: r.Caller, CalleeDevice: r.CalleeDevice, ChannelID: r.ChannelID, Outcome: r.Outcome,
		Reason: r.Reason, Ended: r.Ended.UnixMicro(), CallerProfile: r.CallerProfile, Video: r.Video,
	}
	o.SetMissed(r.Unanswered)
	c := o.MissedCall(device)
	c.Members = r.Members
	return c
}

// merged joins two lists, and caps the result. If a call is in both, the entry in recent wins.
func merged(recent, stored []invitation.MissedCall) []invitation.MissedCall {
	all := slices.Clone(recent)
	for _, c := range stored {
		if !slices.ContainsFunc(recent, func(r invitation.MissedCall) bool { return r.ID == c.ID }) {
			all = append(all, c)
		}
	}
	slices.SortFunc(all, func(a, b invitation.MissedCall) int {
		return cmp.Or(b.Ended.Compare(a.Ended), b.ID.Compare(a.ID))
	})
	return outcomes.TrimMissed(all, func(c *invitation.MissedCall) invitation.User { return c.Caller })
}
