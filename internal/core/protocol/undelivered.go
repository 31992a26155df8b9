package protocol

import (
	"time"
)

// Undelivered is an event that was not delivered yet, as one node sends it to another.
type Undelivered struct {
	Event
	Age   time.Duration // since it was first queued
	Sinks []string      // the sinks that have not received it yet; nil: all
}
