// Package eventsource creates the events for back ends from the stages of invitations. Other nodes keep copies of
// undelivered outcomes, and deliver them if this node is lost.
package eventsource

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/actors/homes"
	"github.com/ringfleet/ringfleet/events"
	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/call/ticket"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/node/peers"
	"github.com/ringfleet/ringfleet/internal/node/replication"
	"github.com/ringfleet/ringfleet/internal/outbound/delivery"
	"github.com/ringfleet/ringfleet/internal/peer/replica/outcomes"
	"github.com/ringfleet/ringfleet/internal/peer/rpc"
	"github.com/ringfleet/ringfleet/invitation"
)

// Config is what [New] needs. All of it is required.
type Config struct {
	Self   string // this node's name
	Events events.Config
	// WakeOthers adds links to sent events, so that a back end can wake further devices of a callee who is online. It
	// requires that users may have several devices, because otherwise the login of the woken device would log the other
	// device out.
	WakeOthers bool
	// Outcomes says that the nodes store outcomes, from which the event for a group is made.
	Outcomes bool
	// Receivers says that a sink other than the history gets the events.
	Receivers bool
	// Copies makes other nodes keep replicas of undelivered outcomes.
	Copies    bool
	WallClock func() time.Time
	Logger    *slog.Logger
}

// Source creates events from the stages of invitations. It implements homes.Events. Make it with [New]. A nil Source
// drops all events.
type Source struct {
	config Config
	stream *delivery.Stream
	peers  *peers.Peers
	remote *rpc.Nodes
	copies copies
	groups groups

	questions questions
	lookups   atomic.Int64 // the lookups that are scheduled or running

	open  context.Context //nolint:containedctx // it is done after Close, which stops the lookups of unsent calls
	close context.CancelFunc
}

// New returns a source, nil if there are no sinks. Call [Source.Connect] before the first event.
func New(config Config) (*Source, error) {
	if err := delivery.Check(config.Events); err != nil || len(config.Events.Sinks) == 0 {
		return nil, err
	}
	s := &Source{config: config, questions: questions{waiting: map[invitation.ID]*question{}}}
	s.open, s.close = context.WithCancel(context.Background())
	s.config.WakeOthers = config.WakeOthers && config.Events.Links != nil
	settings := delivery.Settings{Config: config.Events, Logger: config.Logger, LinkSent: s.config.WakeOthers}
	if config.Copies {
		s.copies.Source = s
		settings.Peers = &s.copies
	}
	stream, err := delivery.New(settings)
	s.stream = stream
	return s, err
}

// Connect sets the other nodes, and registers the handler for their events. If s is nil, the handler drops them.
func (s *Source) Connect(p *peers.Peers, r *rpc.Nodes, g *replication.Group) {
	rpc.Handle(r, rpc.TakeEvents, s.takeEvents)
	if s == nil {
		return
	}
	s.peers, s.remote = p, r
	if s.config.Copies {
		s.copies.connect(g)
	}
}

// Close stops the delivery, and saves or counts the events that are left.
func (s *Source) Close(ctx context.Context) {
	if s != nil {
		s.close()
		s.stream.Shutdown(ctx)
	}
}

// Stream returns the stream of events, or nil if there is none.
func (s *Source) Stream() *delivery.Stream {
	if s == nil {
		return nil
	}
	return s.stream
}

// WakesOnSent reports whether sent events have links, so that a back end wakes devices when it receives them.
func (s *Source) WakesOnSent() bool { return s.config.WakeOthers }

// Happened implements homes.Events.
func (s *Source) Happened(kind invitation.EventKind, stage homes.Stage, final bool) {
	if kind == invitation.EventClose && !stage.OfflineKnown && (!s.config.WakeOthers || stage.SentEnded) {
		return // no event has asked the back end to wake a device
	}
	v, terms := stage.View, stage.View.Terms
	s.questions.begun(terms.ID)
	e := &protocol.Event{
		Kind: kind, ID: terms.ID, At: s.config.WallClock().UnixMicro(), Caller: terms.Caller,
		CallerDevice: terms.CallerDevice(),
		Callee:       terms.Callee, CalleeDevice: v.Chosen, ChannelID: terms.ChannelID, Group: terms.Group,
		Recovered: stage.Recovered, CallerProfile: terms.Profile, CalleeProfile: v.CalleeProfile,
		Video: terms.Video, Separate: terms.Separate(), Interrupts: terms.Important, Team: outcomes.IsTeam(terms),
		ReturnReason: terms.Adds.Adder().Returned.Reason, Tag: terms.Tag, Address: terms.Direction.OrZero().Address,
	}
	if s.config.Events.Content {
		e.Content = terms.Content
	}
	if terms.Adds != nil {
		if g := ticket.ParseGroup(terms.Adds.Seats); g != nil {
			e.GroupCall = &protocol.GroupCall{ID: g.ID, Caller: g.Caller, Callee: g.Callee}
			e.Serial = g.Serial
		}
	}
	if r := outcomes.RosterOf(terms); r != nil {
		e.Others = outcomes.Others(r, terms.Caller)
		users := make([]invitation.User, len(r.Members))
		for i := range users {
			users[i] = r.Members[i].User
		}
		e.MemberHashes = outcomes.MemberHashes(r.ID, users)
	}
	switch kind {
	case invitation.EventEnded:
		e.Outcome, e.Replied, e.Unattended, e.Decided = v.Outcome, stage.Answered != 0, v.Unattended, stage.Decided
		e.Local, e.Code, e.Reason = v.Local()
		if s.config.Events.Content {
			e.Response = v.Response
		}
		e.SetUp, e.Ring, e.Total = durations(stage)
	case invitation.EventClose:
		e.Remote, _, e.Reason = v.Remote("")
		e.SentOnly, e.Missed = !stage.OfflineKnown, outcomes.MissedView(&v)
	default:
		if kind != invitation.EventCallerOffline {
			e.CalleeDevice = ""
		}
		e.Reason = stage.Unreachable
		e.Remaining = max(v.Deadline.Sub(stage.Now), 0)
	}
	switch {
	case kind != invitation.EventEnded:
		s.stream.Emit(e)
	case !final:
		s.stream.Early(e)
	default:
		s.stream.Emit(e)
		s.invitationEnded(groupKey{terms.Caller, terms.Group})
	}
}

// CallEnded emits the event for the end of a call that was answered.
func (s *Source) CallEnded(c *call.Ended) {
	if s != nil {
		s.stream.Emit(s.callEvent(c))
	}
}

func (s *Source) callEvent(c *call.Ended) *protocol.Event {
	e := &protocol.Event{
		Kind: invitation.EventCallEnded, ID: c.ID, At: s.config.WallClock().UnixMicro(),
		Caller: c.Caller.User, CallerDevice: c.Caller.Name, Callee: c.Callee.User, CalleeDevice: c.Callee.Name,
		CallEnd: s.shownEnd(c.End), OneSided: c.OneSided, Backing: c.Backing, Recovered: c.Recovered,
		Serial: c.Serial, ChannelID: c.ChannelID, Tag: c.Tag,
		Estimated: c.Estimated, Correction: c.Correction, Unconfirmed: c.Unconfirmed, Media: c.Media,
		CallerQuality: c.CallerQuality, CalleeQuality: c.CalleeQuality,
		CallerMediaTime: c.CallerMediaTime, CalleeMediaTime: c.CalleeMediaTime,
	}
	if c.Group {
		e.GroupCall = &protocol.GroupCall{ID: e.ID, Caller: e.Caller, Callee: e.Callee}
	}
	return e
}

// MemberChanged emits the event for a user who has joined or left a group call.
func (s *Source) MemberChanged(m *call.MemberEvent) {
	if s != nil {
		s.stream.Emit(s.memberEvent(m))
	}
}

func (s *Source) memberEvent(m *call.MemberEvent) *protocol.Event {
	c := &m.Call
	e := &protocol.Event{
		Kind: invitation.EventMemberJoined, ID: c.ID, At: s.config.WallClock().UnixMicro(), Caller: c.Caller,
		Callee: c.Callee, ChannelID: c.ChannelID, Video: c.Video, Serial: c.Serial, Tag: c.Tag,
		GroupCall: &protocol.GroupCall{ID: c.ID, Caller: c.Caller, Callee: c.Callee},
		Member: &protocol.MemberChange{
			User: m.Member.User, Device: m.Member.Name, Name: m.Name, Stay: m.Stay, Invitation: m.Invitation,
			Removed: m.Removed, Last: m.Last,
		},
	}
	if m.End != nil {
		e.Kind, e.Media = invitation.EventMemberLeft, m.Quality.Media
		e.CallEnd, e.Estimated = s.shownEnd(*m.End), m.Estimated
		e.Recovered = m.Recovered
		e.Correction, e.Unconfirmed = m.Quality.Correction, m.Quality.Unconfirmed
		e.Member.Together = &protocol.Together{Talk: m.Together, Estimated: m.Quality.Estimated}
		e.Member.Quality, e.Member.MediaTime = m.MediaQuality, m.MediaTime
		if m.Met != nil {
			e.MemberHashes = outcomes.MemberHashes(c.ID, *m.Met)
		}
	}
	return e
}

// DraftEvent returns the event of a draft, without emitting it.
func (s *Source) DraftEvent(d *call.Draft) (e *protocol.Event) {
	if d.Member != nil {
		e = s.memberEvent(d.Member)
	} else {
		e = s.callEvent(d.Ended)
	}
	e.Decided = e.At - d.Idle.Microseconds()
	return e
}

// shownEnd removes the text of a hang-up, unless events may have the texts of users.
func (s *Source) shownEnd(end protocol.CallEnd) *protocol.CallEnd {
	if !s.config.Events.Content {
		end.Text = ""
	}
	return &end
}

// durations returns three durations of an ended invitation: from the send to the ringing, from the ringing to the
// answer, and the total.
func durations(s homes.Stage) (setUp, ring, total time.Duration) {
	if s.Recovered {
		return 0, 0, 0
	}
	total = s.Now.Sub(s.Sent)
	if s.Rang == 0 {
		return 0, 0, total
	}
	until := s.Now
	if s.Answered != 0 {
		until = s.Answered
	}
	return max(s.Rang.Sub(s.Sent), time.Microsecond), max(until.Sub(s.Rang), time.Microsecond), total
}

// Lost delivers the outcomes of a lost node from the replicas that this node holds.
func (s *Source) Lost(node string) {
	if s != nil {
		s.stream.Lost(node)
	}
}
