package events

import "time"

// Config configures the events of a node.
type Config struct {
	// Sinks receive the events.
	Sinks []SinkConfig
	// Source is the source of all events, the same for all nodes of a deployment. The default is "/ringfleet".
	Source string
	// Content adds the invitation's content and response to the events. Both are texts that users have written.
	Content bool
	// Queue is the greatest number of undelivered events for a sink. The default is 100,000.
	Queue int
	// MaxAge is the age at which an undelivered event is dropped. The default is 15 min, and three days for the final
	// events of a node with a history. If the store remembers a higher MaxAge or Backlog, the lower value applies to
	// final events only after a day.
	MaxAge time.Duration
	// Links makes the links in callee_offline events. The default is no links.
	Links *Links
	// Backlog is the greatest number of final events that wait for a sink in the store, for all nodes together. Only
	// nodes with a history have a backlog. The default is 1,000,000.
	Backlog int
	// SaveContent lets the backlog keep the texts that Content adds. By default they are never stored.
	SaveContent bool
}
