// Package ticket signs and checks the copy of a call that a device carries from one node to the next. A ticket is not
// encrypted, except for its rings and its tag. The rest has nothing that its device may not know.
//
// A ticket is the base64 of its content and of 16 bytes of HMAC-SHA256. Nodes of different releases read each other's
// tickets, so a later release may only append to the content.
package ticket

import (
	"crypto/hmac"
	"encoding/base64"
	"encoding/binary"
	"math"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

const macSize = 16

// Holder is the only leg for which a ticket is valid. It is signed, but is not part of the ticket.
type Holder struct {
	ID     invitation.ID
	User   invitation.User
	Device invitation.Device
	Side   invitation.Side
	LegID  uint32
}

// Ticket is the state of a call at one moment. Its durations are rounded down to milliseconds.
type Ticket struct {
	IssuedAt     uint64 // the wall clock, in ms since 1970
	Rank         uint64
	Talk         time.Duration
	MaxTalk      time.Duration
	LimitVersion uint64
	Others       []Seat   // the other seat of a call of two
	OtherAway    bool     // with Others: the device of the other seat is missing
	Marks        string   // with Others: when the media of the two seats has connected and stopped; "": it never has
	Identity     Identity // of a call of two
	// Unpaired is the other user of an accepted call, if that user's app keeps no leg. It replaces Others.
	Unpaired invitation.User
	Group    *Group // in a group call it replaces Others
	Arrived  bool   // with Group: another member knows the holder's seat
	Rings    []Ring // with Group
	Roles    Roles
}

// Misses reports whether the device of another user was missing when the ticket was issued.
func (t *Ticket) Misses(user invitation.User) bool {
	if t.Group == nil {
		return t.OtherAway
	}
	m := t.Group.Find(user)
	return m != nil && m.Away
}

// Identity has the fields of a call of two that its events must not take from a device.
type Identity struct {
	Serial    uint64 // see [Charter]
	ChannelID string
	Tag       string // see [invitation.Decision.Tag]
}

// Seat is the seat of another user.
type Seat struct {
	User            invitation.User
	Device          invitation.Device
	LegID           uint32
	Rank            uint64
	Talk, Held      time.Duration
	Joinable, Video bool
	ChannelID       string
}

// Keys are secrets of the cluster. The first one signs, and all of them are accepted.
type Keys [][]byte

// Seal returns the text of a ticket. There must be a key.
func (k Keys) Seal(h Holder, t *Ticket) string { return new(Sealer).Seal(k, h, t) }

// appendTo appends the content of a ticket to an empty buffer.
func (t *Ticket) appendTo(b, key []byte) []byte {
	b = t.Roles.appendTo(b)
	others := t.Others
	if t.Unpaired != "" { // an empty seat fits no leg, so an older node ignores the ticket during a rolling upgrade
		others = []Seat{{}}
	}
	b = appendNumbers(b,
		t.IssuedAt, t.Rank, milliseconds(t.Talk), milliseconds(t.MaxTalk), t.LimitVersion, uint64(len(others)))
	for _, o := range others {
		b = appendTexts(b, string(o.User), string(o.Device), o.ChannelID)
		b = appendNumbers(b, uint64(o.LegID), o.Rank, milliseconds(o.Talk), milliseconds(o.Held), bit(o.Joinable),
			bit(o.Video))
	}
	if t.Identity != (Identity{}) || t.Unpaired != "" || t.OtherAway {
		b = appendNumbers(appendTexts(b, t.Marks, t.Identity.ChannelID, string(t.Unpaired)), t.Identity.Serial)
		b = appendTag(b, key, t.Identity.Tag)
	} else if t.Marks != "" {
		b = appendTexts(b, t.Marks)
	}
	if t.OtherAway {
		if t.Identity.Tag == "" { // the place of the tag
			b = appendTexts(b, "")
		}
		b = appendNumbers(b, bit(true))
	}
	if t.Group != nil {
		b = t.appendGroup(b, key)
	}
	return b
}

// appendGroup appends the parts of a group call. Only very many stays with long user ids leave no room for all of them.
func (t *Ticket) appendGroup(b, key []byte) []byte {
	g, reserved := t.Group, 0
	if g.Tag != "" {
		reserved = maxSealedTag
	}
	b = appendNumbers(g.appendTo(b), bit(t.Arrived))
	detailed := g.appendDetails(b)
	if !fits(len(detailed) + reserved) {
		return b
	}
	b = detailed
	rings := ""
	if observed := g.appendObservations(detailed); g.Detailed && fits(len(observed)+reserved) {
		b, rings = observed, sealRings(t.Rings, key, maxWithRings-len(observed)-reserved)
	}
	if rings == "" && g.Tag == "" {
		return b
	}
	if g.Detailed && len(b) == len(detailed) { // the place of the observations
		b = appendTexts(b, "")
	}
	return appendTag(appendTexts(b, rings), key, g.Tag)
}

// fits reports whether a ticket can have content of this size.
func fits(size int) bool {
	return base64.RawURLEncoding.EncodedLen(size+macSize) <= invitation.MaxTicket
}

// Open returns the content of a ticket. It returns nil unless one of the keys has signed the ticket for this holder.
func (k Keys) Open(h Holder, text string) *Ticket {
	content, mac := split(text)
	if mac == nil {
		return nil
	}
	i := slices.IndexFunc(k, func(key []byte) bool { return hmac.Equal(mac, new(Sealer).sign(key, h, content)) })
	if i < 0 {
		return nil
	}
	return parse(content, k[i])
}

// Unverified returns the content of a ticket without checking its signature, or nil. It is only the word of a device.
func Unverified(text string) *Ticket {
	content, _ := split(text)
	return parse(content, nil)
}

// split decodes the text of a ticket. Both results are nil if it is malformed.
func split(text string) (content, mac []byte) {
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(b) <= macSize {
		return nil, nil
	}
	return b[:len(b)-macSize], b[len(b)-macSize:]
}

// parse leaves out the rings and the tag if key is nil.
func parse(content, key []byte) *Ticket {
	r := reader{rest: content}
	t := &Ticket{
		Roles:    r.roles(),
		IssuedAt: r.number(), Rank: r.number(), Talk: r.duration(), MaxTalk: r.duration(), LimitVersion: r.number(),
	}
	for n := r.number(); n > 0 && !r.failed; n-- {
		t.Others = append(t.Others, Seat{
			User: invitation.User(r.text()), Device: invitation.Device(r.text()), ChannelID: r.text(),
			LegID: uint32(r.number()), Rank: r.number(), Talk: r.duration(), Held: r.duration(),
			Joinable: r.number() != 0, Video: r.number() != 0,
		})
	}
	if len(t.Others) == 0 {
		t.Group, t.Arrived = r.group(), r.number() != 0
		r.details(t.Group)
		t.Rings = r.rings(key)
		t.Group.Tag = r.tag(key)
	} else {
		r.restOfPair(t)
		t.Identity.Tag = r.tag(key)
		t.OtherAway = len(r.rest) > 0 && r.number() != 0
	}
	if r.failed {
		return nil
	}
	return t
}

// restOfPair reads the parts that the ticket of a call of two may lack.
func (r *reader) restOfPair(t *Ticket) {
	if len(r.rest) > 0 {
		t.Marks = r.text()
	}
	if len(r.rest) > 0 {
		t.Identity.ChannelID, t.Unpaired = r.text(), invitation.User(r.text())
		t.Identity.Serial = r.number()
	}
	if t.Unpaired != "" {
		t.Others = nil
	}
}

func milliseconds(d time.Duration) uint64 { return uint64(max(d.Milliseconds(), 0)) }

func bit(set bool) uint64 {
	if set {
		return 1
	}
	return 0
}

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

func appendTexts(b []byte, texts ...string) []byte {
	for _, text := range texts {
		b = append(binary.AppendUvarint(b, uint64(len(text))), text...)
	}
	return b
}

// reader reads what appendNumbers and appendTexts have written.
type reader struct {
	rest   []byte
	failed bool
}

func (r *reader) number() uint64 {
	n, size := binary.Uvarint(r.rest)
	r.rest, r.failed = r.rest[max(size, 0):], r.failed || size <= 0
	return n
}

func (r *reader) duration() time.Duration {
	return time.Duration(min(r.number(), uint64(math.MaxInt64/time.Millisecond))) * time.Millisecond
}

func (r *reader) text() string {
	size := r.number()
	if size > uint64(len(r.rest)) {
		r.failed = true
		return ""
	}
	text := string(r.rest[:size])
	r.rest = r.rest[size:]
	return text
}
