package storage

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/saved"
	"github.com/ringfleet/ringfleet/internal/outbound/delivery"
	"github.com/ringfleet/ringfleet/internal/storage/sqlstore"
	"github.com/ringfleet/ringfleet/internal/sys/days"
	"github.com/ringfleet/ringfleet/internal/sys/setting"
)

// This file compares the node's settings with the values that the store remembers, and warns if they differ.

func (c *Config) owner() saved.Owner { return saved.Owner{ID: c.Deployment, Cluster: c.Cluster} }

func (s *Storage) warnWithoutOwner() {
	c := &s.config
	if c.Store.HasOwner() {
		return
	}
	c.Logger.Warn("store has no owner: another deployment could use it by mistake", "store", c.Store.Name(),
		"hint", "a confirmation locks out all nodes without this node's deployment id, even if they are production; "+
			"if the database is this deployment's own, start once with "+
			confirming(c.owner().TakeoverFrom(saved.Owner{})))
}

// confirmsDuration reports whether a confirmation consists of a prefix and a duration, in any unit.
func (c *Config) confirmsDuration(prefix string, want time.Duration) bool {
	return slices.ContainsFunc(c.Confirm.After(prefix), func(text string) bool {
		d, err := days.Parse(text)
		return err == nil && d == want
	})
}

// settleBounds sets the bounds that apply to the backlogs, and reports whether a lower bound is pending.
func (s *Storage) settleBounds(ctx context.Context, now time.Time) (pending bool, err error) {
	c := &s.config
	want := delivery.BacklogBounds(c.Events)
	stored, err := c.Store.RequestBounds(ctx, now, saved.BoundsRequest{
		Bounds: want, Cluster: c.Cluster,
		AgeConfirmed:    c.confirmsDuration(c.Cluster+":events-age=", want.Age),
		EventsConfirmed: c.Confirm.Has(c.Cluster + ":events-backlog=" + strconv.Itoa(want.Events)),
	})
	if err != nil {
		return false, err
	}
	s.bounds.Store(&saved.Bounds{Events: stored.Events.Keep, Age: stored.Age.Keep})
	warnIfLowered(c, "events-age", "Events.MaxAge", stored.Age, days.Format)
	warnIfLowered(c, "events-backlog", "Events.Backlog", stored.Events, strconv.Itoa)
	return stored.Age.Lower != 0 || stored.Events.Lower != 0, nil
}

// warnIfLowered warns of a lowered limit. name is its name in a confirmation, and field is its field of Config.
func warnIfLowered[T int | time.Duration](c *Config, name, field string, limit saved.Limit[T], format func(T) string) {
	if limit.Lower == 0 {
		return
	}
	from, to := format(limit.Keep), format(limit.Lower)
	c.Logger.Warn("limit of waiting events was lowered: events beyond it will be deleted",
		"setting", name, "from", from, "to", to, "deletion", limit.LowerAt.UTC().Format(time.RFC3339),
		"hint", fmt.Sprintf("to keep them, set %s %s; to delete them now, add %s",
			setting.Name(field), from, confirming(c.Cluster+":"+name+"="+to)))
}

// warnOfStrandedEvents names the backlogs that this node does not deliver.
func (s *Storage) warnOfStrandedEvents(ctx context.Context) error {
	c := &s.config
	delivered := map[saved.Line]bool{}
	for _, sink := range s.WithSink(c.Events).Sinks {
		delivered[saved.Line{Cluster: c.Cluster, Sink: sink.Name}] = s.KeepsHistory()
	}
	lines, err := c.Store.Backlogs(ctx)
	for _, line := range lines {
		if !delivered[line] {
			c.Logger.Warn("saved events have no receiver, and will expire", "cluster", line.Cluster, "sink", line.Sink,
				"hint", "run a node with these names and with a history")
		}
	}
	return err
}

// settleRetention compares this node's retention with the retention that the store remembers, and warns if they differ.
// It returns the arguments for Store.Expire.
func (s *Storage) settleRetention(ctx context.Context) (now time.Time, keep time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, retentionTimeout)
	defer cancel()
	c := &s.config
	if now, err = c.Store.CapTime(ctx, c.WallClock()); err != nil || !s.KeepsHistory() {
		return now, 0, err
	}
	s.noteNewHistory(ctx)
	confirmation := c.Cluster + ":" + days.Format(c.Retention)
	stored, err := c.Store.RequestRetention(ctx, now, sqlstore.RetentionRequest{
		Cluster: c.Cluster, Retention: c.Retention, Confirmed: c.confirmsDuration(c.Cluster+":", c.Retention),
		Default: c.DefaultRetention,
	})
	if err != nil {
		return now, 0, err
	}
	keep = max(stored.Keep, c.Retention)
	s.keep.Store(int64(keep))
	lowered, err := s.settleBounds(ctx, now)
	if err != nil {
		return now, 0, err
	}
	untouched := sqlstore.Retention{Cluster: c.Cluster, Keep: c.Retention, BeganByDefault: true}
	keepsAll := c.DefaultRetention && stored != untouched
	s.keepsAll.Store(keepsAll)
	if keepsAll {
		s.unconfirmed.Store(lowered)
		s.keepAll(stored)
		return now, 0, nil
	}
	foreign, shortened := stored.Cluster != c.Cluster, stored.Shorter != 0
	s.unconfirmed.Store(foreign || shortened || lowered)
	if foreign {
		s.visible.Store(int64(keep))
		c.Logger.Warn("store belongs to another cluster: its history retention stays as it is",
			"store", c.Store.Name(), "owner", stored.Cluster, "retention", days.Words(stored.Keep),
			"hint", setting.Text("correct {Store}, or take the database over with ")+confirming(confirmation))
		return now, keep, nil
	}
	s.visible.Store(int64(c.Retention))
	if shortened {
		c.Logger.Warn("history retention was shortened: older calls are hidden, and will be deleted",
			"from", days.Words(stored.Keep), "to", days.Words(c.Retention),
			"deletion", stored.ShorterAt.UTC().Format(time.RFC3339),
			"hint", setting.Text("to keep them, set {HistoryRetention} %s; to delete them now, add %s",
				days.Format(stored.Keep), confirming(confirmation)))
	}
	return now, keep, nil
}

// keepAll is for a node with the default retention whose store remembers a chosen retention, or has records and no
// retention. A default must delete no record that an operator has chosen to keep.
func (s *Storage) keepAll(stored sqlstore.Retention) {
	const forever = 100 * 365 * 24 * time.Hour
	s.visible.Store(int64(cmp.Or(stored.Keep, forever)))
	hint := setting.Text("set {HistoryRetention}")
	if stored.Keep != 0 {
		hint += "; the store was last used with " + days.Format(stored.Keep)
	}
	s.config.Logger.Warn("history retention is not set: no record is deleted",
		"store", s.config.Store.Name(), "hint", hint)
}
