package judge

import (
	"fmt"
	"slices"
	"time"
)

// This file reads events as docs/backends/events.md tells a back end to.

// Kept returns the events of a type about a call. Of the events with one id it returns the highest rank.
func (c *Chronicle) Kept(kind, call string) (kept []Event) {
	for _, e := range c.sent(kind, call) {
		switch i := slices.IndexFunc(kept, func(o Event) bool { return o.ID == e.ID }); {
		case i < 0:
			kept = append(kept, e)
		case e.Rank > kept[i].Rank:
			kept[i] = e
		}
	}
	return kept
}

// sent returns all events of a type about a call. A back end acts on each of them before a higher rank replaces it.
func (c *Chronicle) sent(kind, call string) (sent []Event) {
	for _, e := range c.Events {
		if e.Type == kind && e.Invitation == call {
			sent = append(sent, e)
		}
	}
	return sent
}

// comesOutranked reports whether a back end drops an event, because it already has that id with at least that rank.
// That includes an event that has only overtaken an older one with a higher rank.
func (c *Chronicle) comesOutranked(e Event) bool {
	return slices.ContainsFunc(c.Events, func(o Event) bool {
		cameFirst := o.At < e.At && o.Rank >= e.Rank
		wasOvertaken := o.Made < e.Made && o.Rank > e.Rank
		return o.ID == e.ID && (cameFirst || wasOvertaken)
	})
}

func ms(n int64) time.Duration { return time.Duration(n) * time.Millisecond }

// String returns the event's type, and the fields that are set.
func (e Event) String() string {
	text := fmt.Sprintf("%s %s %s", e.Type, e.Member, e.Reason)
	if e.Type != "member_joined" {
		text += fmt.Sprintf(" by=%s talk=%v together=%v unconfirmed=%v media=%q",
			e.EndedBy, ms(e.TalkMs), ms(e.TogetherMs), ms(e.UnconfirmedMs), e.Media)
	}
	names := []string{"estimated", "together_estimated", "correction", "one_sided", "no_media"}
	for i, set := range []bool{e.Estimated, e.TogetherEstimated, e.Correction, e.OneSided, e.NoMedia} {
		if set {
			text += " " + names[i]
		}
	}
	return text + " id=" + e.ID
}
