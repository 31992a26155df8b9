// Package record computes the record of a call from what the homes have seen. It is pure: it knows no leg, no present
// time and no earlier event. Design: docs/contributors/adr/0024-record.md.
//
//	observation.go  what one home has seen of its device on one connection
//	log.go          all observations of a call
//	presence.go     how far a device is believed: from its observations to the time in which it was in the call
//	timeline.go     where these times overlap
//	fold.go         the record, and how far it can be trusted
//	company.go      who was in the call with a user
//	media.go        for how long the media of a user was connected
//	sum.go          what stands in for the stays that a log no longer has
//	trim.go         the bounds of a log
//	codec.go        the form of a log in Syncs and tickets, and how two copies merge
//
// Each stay has a clock that starts with its answer, and its observations are on that clock. The call's clock starts
// with the first answer, and [Stay.Start] links the two. So no time changes while it travels or waits in a ticket, and
// the clocks of nodes need not agree.
package record
