package agent

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/peer/peerwire"
	"github.com/ringfleet/ringfleet/internal/wire/inspect"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/peerpb"
)

// Record is the state of a call that an agent makes, as other nodes keep it to resume the call. It is immutable.
type Record struct {
	key      callKey
	claim    claim
	state    recordState
	admitted bool // for an ended call: the node had accepted its send, so the key is taken
	// unusedEpochs is how often the epoch has risen since an agent was last connected for the call.
	unusedEpochs uint64
	// expires is known only for a record that this node has put into the table.
	expires time.Time

	// The remaining times in `call` are measured from one moment: the record's expiry minus the duration `lasts`. Nodes
	// agree on that moment without wall clocks, because each replica is sent with the time until its expiry.
	call  client.Saved
	lasts time.Duration

	limits timeLimits
	tag    string // from the request
}

type recordState uint8

const (
	running  recordState = iota // an agent of the holder has the call
	released                    // the holder has stopped its agent, and any node may resume the call
	ended                       // the record only prevents an earlier holder from continuing the call
)

// claim is the right of one node to make a call.
type claim struct {
	epoch  uint64 // incremented by each node that takes the call over
	since  int64  // when the holder took it over, in Unix nanoseconds
	holder facts.Member
}

// compare returns a positive number if c wins over o. If two nodes take over from the same holder, the first wins.
func (c claim) compare(o claim) int {
	return cmp.Or(cmp.Compare(c.epoch, o.epoch), cmp.Compare(o.since, c.since), c.holder.Compare(o.holder))
}

// isFresh reports whether the holder has only just taken the call over from another node.
func (c claim) isFresh(now time.Time) bool {
	return c.epoch > 1 && now.Sub(time.Unix(0, c.since)).Abs() < settleRetry
}

// Caller returns the user on whose behalf the call is made.
func (r *Record) Caller() invitation.User { return r.key.caller }

// size returns the approximate size of the encoded record in bytes.
func (r *Record) size() int {
	n := 64 + len(r.key.caller) + len(r.key.key) + len(r.call.Content) + len(r.call.ChannelID)
	n += len(r.call.Profile.Name) + len(r.call.Profile.Picture) + len(r.tag) + len(inspect.Grant(r.call))
	if a := inspect.Addition(r.call); a != nil {
		n += len(a.Seats)
	}
	for i := range r.call.Invitations {
		n += 16 + len(r.call.Invitations[i].Callee) + len(r.call.Invitations[i].Confirmed)
		limit := r.limits[r.call.Invitations[i].Callee]
		caller, callee := limit.direction.Caller, limit.direction.Callee
		n += len(limit.tag) + len(caller.Name) + len(caller.Picture) + len(callee.Name) + len(callee.Picture)
	}
	return n
}

// sameState reports whether two records of a call differ only by the time that has passed.
func (r *Record) sameState(o *Record) bool {
	return r.state == o.state && r.unusedEpochs == o.unusedEpochs &&
		r.call.Stamp == o.call.Stamp && maps.Equal(r.limits, o.limits) &&
		slices.EqualFunc(r.call.Invitations, o.call.Invitations, func(a, b client.SavedInvitation) bool {
			a.Remaining, b.Remaining = min(a.Remaining, 1), min(b.Remaining, 1)
			return a == b
		})
}

// at returns the call with its remaining times as of now. The argument left is the time until the record expires.
func (r *Record) at(left time.Duration) client.Saved {
	call := r.call
	call.Invitations = slices.Clone(call.Invitations)
	for i := range call.Invitations {
		if remaining := &call.Invitations[i].Remaining; *remaining != 0 {
			*remaining = max(*remaining-(r.lasts-left), time.Millisecond)
		}
	}
	return call
}

// maxRecordSize is the size of the largest record that is copied, so that it fits into a message between nodes. Only a
// group that has grown to hundreds of callees with long ids exceeds it.
const maxRecordSize = 128 << 10

// EncodeRecord encodes a record for another node. A record that is too large is encoded as an ended call, so that the
// other node does not resume the call from an earlier record.
func EncodeRecord(r *Record) ([]byte, error) {
	if r.size() > maxRecordSize {
		r = &Record{key: r.key, claim: r.claim, state: ended, admitted: true}
	}
	call, t := &r.call, &r.call.Timers
	m := &peerpb.AgentCall{
		Caller: string(r.key.caller), Key: r.key.key, Group: r.key.group,
		Epoch: r.claim.epoch, SinceNs: r.claim.since, Holder: r.claim.holder.Name(), HolderBoot: r.claim.holder.Start(),
		Released: r.state == released, Ended: r.state == ended, Admitted: r.admitted, LastsUs: r.lasts.Microseconds(),
		Adder: peerwire.AdderMessage(protocol.Adder{Device: r.key.device}), UnusedEpochs: r.unusedEpochs,
		Stamp: call.Stamp, Content: call.Content, ChannelId: call.ChannelID, Important: call.Important, Open: call.Open,
		Video: call.Video, CallerName: call.Profile.Name, CallerPicture: call.Profile.Picture, Tag: r.tag,
		Grant:        inspect.Grant(*call),
		NoResponseUs: t.NoResponse.Microseconds(), ExpireUs: t.Expire.Microseconds(),
		AcceptWindowUs: t.AcceptWindow.Microseconds(), GraceUs: t.Grace.Microseconds(), LingerUs: t.Linger.Microseconds(),
	}
	if adds := inspect.Addition(*call); adds != nil {
		// The peer protocol marks such a call as ended; DecodeRecord undoes that.
		m.CallGroup, m.Ended, m.Admitted = []byte(adds.Seats), true, true
		m.Adder = peerwire.AdderMessage(adds.For)
	}
	for _, i := range call.Invitations {
		m.Invitations = append(m.Invitations, &peerpb.AgentInvitation{
			Callee: string(i.Callee), Round: uint32(i.Round), State: uint32(i.State), RemainingUs: i.Remaining.Microseconds(),
			Confirmed: string(i.Confirmed), Cancel: uint32(i.Cancel),
			MaxTalkSeconds: r.limits[i.Callee].talk, MaxStaySeconds: r.limits[i.Callee].stay, Tag: r.limits[i.Callee].tag,
			Direction: peerwire.DirectionMessage(r.limits[i.Callee].direction.OrNil()),
		})
	}
	return proto.Marshal(m) //nolint:wrapcheck // the caller adds the table's name
}

var errMalformedRecord = errors.New("agent: malformed record of a call")

// DecodeRecord decodes the result of [EncodeRecord].
func DecodeRecord(data []byte) (*Record, error) {
	m := new(peerpb.AgentCall)
	if proto.Unmarshal(data, m) != nil || !invitation.User(m.GetCaller()).Valid() || !invitation.ValidKey(m.GetKey()) {
		return nil, errMalformedRecord
	}
	span := func(us int64) time.Duration {
		return time.Duration(min(max(us, 0), time.Hour.Microseconds())) * time.Microsecond
	}
	adder := peerwire.AdderOf(m.GetAdder())
	r := &Record{
		key:      callKey{invitation.User(m.GetCaller()), adder.Device, m.GetKey(), m.GetGroup()},
		claim:    claim{m.GetEpoch(), m.GetSinceNs(), facts.NewMember(m.GetHolder(), m.GetHolderBoot())},
		admitted: m.GetAdmitted(), lasts: span(m.GetLastsUs()), unusedEpochs: min(m.GetUnusedEpochs(), m.GetEpoch()),
	}
	switch {
	case m.GetEnded() && len(m.GetCallGroup()) == 0:
		r.state = ended
		return r, nil
	case len(m.GetInvitations()) == 0 || len(m.GetInvitations()) > 1 && !m.GetGroup():
		return nil, errMalformedRecord
	case m.GetReleased():
		r.state = released
	}
	r.limits, r.tag = timeLimitsOf(m.GetInvitations()), m.GetTag()
	r.call = client.Saved{
		Stamp: m.GetStamp(), Key: m.GetKey(), Content: m.GetContent(), ChannelID: m.GetChannelId(),
		Important: m.GetImportant(), Open: m.GetOpen(), Video: m.GetVideo(),
		Profile: invitation.Profile{Name: m.GetCallerName(), Picture: m.GetCallerPicture()},
		Timers: invitation.Timers{
			NoResponse: span(m.GetNoResponseUs()), Expire: span(m.GetExpireUs()), AcceptWindow: span(m.GetAcceptWindowUs()),
			Grace: span(m.GetGraceUs()), Linger: span(m.GetLingerUs()),
		},
	}
	r.call = inspect.WithGrant(m.GetGrant(), r.call)
	for _, i := range m.GetInvitations() {
		if i.GetState() >= invitation.LocalStates {
			return nil, errMalformedRecord
		}
		r.call.Invitations = append(r.call.Invitations, client.SavedInvitation{
			Callee: invitation.User(i.GetCallee()), Round: int(i.GetRound()), State: invitation.LocalState(i.GetState()),
			Remaining: span(i.GetRemainingUs()), Confirmed: invitation.Device(i.GetConfirmed()),
			Cancel: invitation.Reason(i.GetCancel()),
		})
	}
	if len(m.GetCallGroup()) > 0 {
		g := ticket.ParseGroup(string(m.GetCallGroup()))
		if g == nil || r.key.group {
			return nil, errMalformedRecord
		}
		adds := g.Addition(r.call.Invitations[0].Callee)
		adds.For = adder
		r.call, r.admitted = inspect.WithAddition(adds, r.call), false
	}
	return r, nil
}
