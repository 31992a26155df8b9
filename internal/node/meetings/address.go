package meetings

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/fair"
	"github.com/ringfleet/ringfleet/internal/sys/ratelimit"
	"github.com/ringfleet/ringfleet/invitation"
)

// addressLimit bounds the questions about the users of addresses that one caller causes. A device can drop an address
// without a ring, so the send rate does not count these questions.
var addressLimit = ratelimit.Limit{PerSecond: 50, Burst: 4 * invitation.MaxRing}

// askAboutPair asks a question without a Call. If the answer names the users of an address, it leaves out the users
// whom the caller may not meet.
func (e enforcer) askAboutPair(ctx context.Context, q invitation.Question) (invitation.Decision, error) {
	d, err := e.Hook(ctx, q)
	if err != nil || !d.Allow || d.Address == nil {
		return d, err
	}
	dialed := q.Purpose == invitation.PurposeCall && q.Device != "" && q.Group == ""
	if !dialed || !d.Address.Valid() { // the gateway refuses such a send
		return d, nil
	}
	questions := questionsForAddress(q, &d)
	if !q.ByAPI && e.addressRate.TakeMany(time.Since(e.started), q.Caller, len(questions)) > 0 {
		return invitation.Decision{Tag: d.Tag}, errors.Join(ErrPairRefused, invitation.AddressRate.Refusal())
	}
	allowed := &invitation.Address{}
	var failure error
	for i, a := range e.askAll(ctx, questions) {
		undecided := a.err != nil && a.refusal() == nil
		if undecided {
			failure = errors.Join(failure, a.err)
		}
		if a.refusal() == nil && e.mayRing(a.err) {
			allowed.Ring = append(allowed.Ring, questions[i].Callee)
		}
	}
	if failure != nil {
		e.log.Log(slog.LevelWarn, "meet", "MayInvite failed for a user of an address", slog.Any("error", failure))
	}
	if len(allowed.Ring) == 0 && failure != nil {
		return invitation.Decision{Tag: d.Tag}, failure
	}
	d.Address = allowed
	return d, nil
}

// mayRing reports whether a user whom the hook has not refused rings. err is the failure of the hook, or nil.
func (e enforcer) mayRing(err error) bool {
	if err == nil {
		return true
	}
	return e.AllowUndecided && !errors.Is(err, fair.ErrCrowded) // a caller can crowd the queue on purpose
}

// questionsForAddress returns one question for each user of an address, other than the caller.
func questionsForAddress(main invitation.Question, d *invitation.Decision) (all []invitation.Question) {
	for _, user := range d.Address.Ring {
		named := func(q invitation.Question) bool { return q.Callee == user }
		if user == main.Caller || slices.ContainsFunc(all, named) {
			continue
		}
		q := invitation.Question{
			Caller: main.Caller, Callee: user, Purpose: invitation.PurposeMeet,
			ChannelID: main.ChannelID, Video: main.Video, ByAPI: main.ByAPI, Tag: main.Tag,
		}
		if q.Tag == "" && invitation.ValidText(d.Tag, invitation.MaxTag) {
			q.Tag = d.Tag
		}
		all = append(all, q)
	}
	return all
}
