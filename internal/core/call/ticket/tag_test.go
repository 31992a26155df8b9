package ticket

import (
	"bytes"
	"reflect"
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

func ticketsWithTag(tag string) map[string]*Ticket {
	group := func(detailed bool, observations string) *Group {
		return &Group{
			Charter: Charter{Caller: "ann", Tag: tag}, Members: []Member{{User: "ann"}},
			Detailed: detailed, Observations: observations,
		}
	}
	return map[string]*Ticket{
		"pair":         {Others: []Seat{{User: "bo"}}, Identity: Identity{Tag: tag}},
		"unpaired":     {Unpaired: "bo", Identity: Identity{Tag: tag}},
		"plain group":  {Group: group(false, "")},
		"group":        {Group: group(true, "")},
		"observations": {Group: group(true, "log")},
		"rings":        {Group: group(true, ""), Rings: []Ring{{Guest: "cy", Record: "record"}}},
	}
}

func TestOnlyANodeReadsTheTagOfATicket(t *testing.T) {
	keys, holder := Keys{[]byte("key")}, Holder{User: "ann"}
	for _, tag := range []string{"trip-1234", strings.Repeat("x", invitation.MaxTag)} {
		for name, want := range ticketsWithTag(tag) {
			text := keys.Seal(holder, want)
			if got := (Keys{[]byte("newer key"), keys[0]}).Open(holder, text); !reflect.DeepEqual(got, want) {
				t.Errorf("%s: got %+v, want %+v", name, got, want)
			}
			if content, _ := split(text); bytes.Contains(content, []byte(tag)) {
				t.Errorf("%s: the ticket shows the tag", name)
			}
			untagged := ticketsWithTag("")[name]
			untagged.Rings = nil
			if got := Unverified(text); !reflect.DeepEqual(got, untagged) {
				t.Errorf("%s: without the key got %+v, want %+v", name, got, untagged)
			}
		}
	}
}

func TestTicketsDoNotShowThatTwoTagsAreEqual(t *testing.T) {
	sealed := func(content, tag string) []byte { return appendTag([]byte(content), []byte("key"), tag)[len(content):] }
	if bytes.Equal(sealed("one call", "trip"), sealed("another call", "trip")) {
		t.Error("one tag has the same bytes in two tickets")
	}
	if len(sealed("", "trip-1")) != len(sealed("", "trip-1234567")) {
		t.Error("the ticket shows the length of the tag")
	}
}

func TestTheFirstTagWins(t *testing.T) {
	for _, c := range []struct{ ofCall, ofSend, later, want string }{
		{"call", "send", "later", "call"}, {"", "send", "later", "send"}, {"", "", "later", "later"}, {"", "", "", ""},
	} {
		for name, ticket := range ticketsWithTag(c.ofCall) {
			if ticket.Group == nil {
				continue
			}
			send := &protocol.Call{Tag: c.ofSend, Adds: ticket.Group.Addition("cy")}
			got := Tagged(send, c.later)
			if inSeats := ParseGroup(got.Adds.Seats).Tag; got.Tag != c.want || inSeats != c.want {
				t.Errorf("%s, %+v: got %q, and %q in the seats", name, c, got.Tag, inSeats)
			}
			if send.Tag != c.ofSend || ParseGroup(send.Adds.Seats).Tag != c.ofCall {
				t.Errorf("%s, %+v: the original has changed", name, c)
			}
		}
	}
}
