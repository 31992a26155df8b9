package drafts

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/actors/homes"
	"github.com/ringfleet/ringfleet/internal/core/call"
	"github.com/ringfleet/ringfleet/internal/core/facts"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/saved"
	"github.com/ringfleet/ringfleet/invitation"
)

const (
	// batchSize is the number of devices whose drafts are written together.
	batchSize = 1_000
	// tolerance is how far the times of a draft in the store may be off before it is written again.
	tolerance = time.Second
	// unconfirmedTolerance is the same for the unconfirmed time, which no heartbeat advances.
	unconfirmedTolerance = 30 * time.Second
	// erasureTime is how long an erasure may go on deleting drafts. For that long, each round writes the drafts again
	// that name the erased user.
	erasureTime = 15 * time.Minute
)

// written is what a node remembers of a draft in the store.
type written struct {
	key   saved.DraftKey
	shape shape // zero: the store may have any version of the draft, or none
	// A time that is growing is kept as the value that it would have had at the epoch, so that it does not change.
	talk, stay, unconfirmed time.Duration
	// media has the times with media of the caller and the callee, or first the member's. An unknown time is 0.
	media [2]time.Duration
}

// shape has the values of a draft that can change, apart from its times.
type shape struct {
	serial                            uint64
	backing                           protocol.Backing
	reason                            invitation.CallEndReason
	media                             protocol.MediaResult
	oneSided, group, talking, staying bool
	troubles                          uint8 // how many the apps have reported; their other figures are not worth a write
	hearing                           uint8
	knowsMedia                        [2]bool
}

func (s *Saver) summarize(d *saved.Draft) written {
	e := d.After(s.epoch.Sub(d.Taken))
	troubles := len(e.CallerQuality.Troubles()) + len(e.CalleeQuality.Troubles())
	media := [2]*time.Duration{e.CallerMediaTime, e.CalleeMediaTime}
	if e.Member != nil {
		troubles, media[0] = len(e.Member.Quality.Troubles()), e.Member.MediaTime
	}
	w := written{
		key: d.Key, talk: saved.TalkOf(e), stay: e.CallEnd.Talk, unconfirmed: e.Unconfirmed,
		shape: shape{
			serial: e.Serial, backing: e.Backing,
			reason: e.CallEnd.Reason, media: e.Media, oneSided: e.OneSided, group: e.GroupCall != nil,
			talking: d.Talking, staying: d.Staying, troubles: uint8(troubles), hearing: d.Hearing,
		},
	}
	for i, known := range media {
		if known != nil {
			w.media[i], w.shape.knowsMedia[i] = *known, true
		}
	}
	return w
}

func (w *written) matches(o *written) bool {
	off := max((w.talk - o.talk).Abs(), (w.stay - o.stay).Abs())
	off = max(off, (w.media[0] - o.media[0]).Abs(), (w.media[1] - o.media[1]).Abs())
	return w.shape == o.shape && off <= tolerance && (w.unconfirmed-o.unconfirmed).Abs() <= unconfirmedTolerance
}

// round checks the drafts of all devices. Its heartbeat then advances the times of the drafts that have not changed.
func (s *Saver) round(ctx context.Context) error {
	began := time.Now()
	if began.Sub(s.heartbeatAt) > lateHeartbeat { // another node may have closed the drafts
		s.steadySince = time.Time{}
		for _, list := range s.watched {
			for i := range list {
				list[i].shape = shape{}
			}
		}
	}
	namesErased, err := s.prepareRound(ctx)
	if err != nil {
		return err
	}
	if err := s.save(ctx, slices.Collect(maps.Keys(s.watched)), namesErased); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if err := s.config.Store.Heartbeat(ctx, began); err != nil {
		return err
	}
	s.heartbeatAt, s.settleDue = time.Now(), true
	s.noteSuspension()
	if s.steadySince.IsZero() || s.suspended {
		s.steadySince = began
	}
	return nil
}

// prepareRound returns a function that recognizes the drafts that an erasure may have deleted. Their calls go on, and
// the other members still need their records.
func (s *Saver) prepareRound(ctx context.Context) (namesErased func(*protocol.Event) bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if s.config.SameName && !s.disowned {
		if err := s.config.Store.Disown(ctx); err != nil {
			return nil, err
		}
		s.disowned = true
	}
	return s.config.Store.ErasedSince(ctx, s.config.WallClock().Add(-erasureTime))
}

func (s *Saver) noteSuspension() {
	others := s.config.NotSaving()
	suspended := len(others) > 0
	switch {
	case suspended && !s.suspended:
		s.config.Logger.Warn("calls in progress are not saved, because some members keep no history",
			"members", others)
	case !suspended && s.suspended:
		s.config.Logger.Info("calls in progress are saved again")
	}
	s.suspended = suspended
}

// save brings the drafts of some devices up to date. The function `missing` reports whether the store may have lost a
// draft, which is then written even if it is unchanged. That function may be nil.
func (s *Saver) save(ctx context.Context, devices []facts.Device, missing func(*protocol.Event) bool) error {
	for batch := range slices.Chunk(devices, batchSize) {
		if err := s.saveBatch(ctx, batch, missing); err != nil {
			return err
		}
	}
	return nil
}

// changes are the writes for a batch of devices.
type changes struct {
	put    []saved.Draft
	closed []saved.DraftKey
}

func (s *Saver) saveBatch(ctx context.Context, devices []facts.Device, missing func(*protocol.Event) bool) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	found, err := s.config.Homes.Drafts(ctx, devices)
	if err != nil {
		return err
	}
	var c changes
	after := make([][]written, len(devices))
	allSave := len(s.config.NotSaving()) == 0
	for i, d := range devices {
		if !allSave {
			found[i].Drafts = nil
		}
		after[i] = s.compare(d, &found[i], missing, &c)
	}
	if err := s.config.Store.Put(ctx, c.put); err != nil {
		return err
	}
	if err := s.config.Store.Close(ctx, c.closed); err != nil {
		return err
	}
	for i, d := range devices {
		if s.watched[d] = after[i]; !found[i].Open {
			delete(s.watched, d)
		}
		delete(s.paused, d)
		if slices.ContainsFunc(after[i], func(w written) bool { return !w.shape.talking }) {
			s.paused[d] = struct{}{}
		}
	}
	return nil
}

// compare adds the writes for one device to c, and returns what the store has after them. Until then the changed drafts
// count as unknown, because a write that fails may still have reached the store.
func (s *Saver) compare(
	device facts.Device, found *homes.Drafts, missing func(*protocol.Event) bool, c *changes,
) (after []written) {
	known := s.watched[device]
	for _, from := range found.Drafts {
		d := saved.Draft{Event: s.config.Event(&from), Taken: found.Taken, Talking: from.Talking, Staying: from.Staying}
		d.Hearing = hearingOf(&from)
		subject := saved.SubjectOf(d.Event)
		i := indexOf(known, subject)
		if i < 0 {
			i = len(known)
			known = append(known, written{key: saved.DraftKey{Subject: subject, Writer: rand.Int64()}})
		}
		d.Key = known[i].key
		if missing != nil && missing(d.Event) {
			known[i].shape = shape{}
		}
		if now := s.summarize(&d); now.matches(&known[i]) {
			after = append(after, known[i])
		} else {
			after, c.put = append(after, now), append(c.put, d)
			known[i].shape = shape{}
		}
	}
	for i, w := range known {
		if indexOf(after, w.key.Subject) < 0 {
			c.closed = append(c.closed, w.key)
			known[i].shape = shape{}
		}
	}
	s.watched[device] = known
	return after
}

func hearingOf(d *call.Draft) (h uint8) {
	if d.CallerHears {
		h |= saved.CallerHears
	}
	if d.CalleeHears {
		h |= saved.CalleeHears
	}
	if d.MemberHears {
		h |= saved.MemberHears
	}
	return h
}

func indexOf(list []written, subject string) int {
	return slices.IndexFunc(list, func(w written) bool { return w.key.Subject == subject })
}
