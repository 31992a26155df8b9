// Package meetings asks the hook about each pair of users who would meet in a group call. So a hook that reads only the
// caller and the callee keeps two users apart. Manual: docs/operators/security.md.
package meetings

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/sys/fair"
	"github.com/ringfleet/ringfleet/internal/sys/logsample"
	"github.com/ringfleet/ringfleet/internal/sys/ratelimit"
	"github.com/ringfleet/ringfleet/invitation"
)

// Hook is the type of gateway.Config.Decide.
type Hook = func(context.Context, invitation.Question) (invitation.Decision, error)

// ErrPairRefused accompanies the [*invitation.Refusal] of a pair. The hook has not refused the main question then, so
// the back end may have reserved something for it.
var ErrPairRefused = errors.New("two users of the call may not meet")

// Config has the arguments of [Enforce].
type Config struct {
	Hook           Hook
	AllowUndecided bool // two users may meet if the hook fails to answer about them
	Logger         *slog.Logger
}

// Enforce returns a hook that allows a question with a Call only if config.Hook also allows each of its pairs. It asks
// all questions at once, so they share one timeout.
func Enforce(config Config) Hook {
	e := enforcer{
		Config: config, log: logsample.New(config.Logger),
		started: time.Now(), addressRate: &ratelimit.Keyed[invitation.User]{Limit: addressLimit},
	}
	return func(ctx context.Context, q invitation.Question) (invitation.Decision, error) {
		if q.Call == nil {
			return e.askAboutPair(ctx, q)
		}
		answers := e.askAll(ctx, questionsFor(q))
		if q.Purpose != invitation.PurposeCall && !q.InProgress { // the members already know the caller by a profile
			answers[0].decision.CallerProfile = invitation.Profile{}
		}
		return e.combine(answers[0], answers[1:])
	}
}

type enforcer struct {
	Config
	log *logsample.Logger

	started     time.Time
	addressRate *ratelimit.Keyed[invitation.User] // by the caller
}

// questionsFor returns the main question, and then a question for each pair that the main question does not name.
func questionsFor(main invitation.Question) []invitation.Question {
	all := []invitation.Question{main}
	for user, other := range main.Pairs() {
		if user != main.Caller || other != main.Callee {
			all = append(all, invitation.Question{
				Caller: user, Callee: other, Purpose: invitation.PurposeMeet,
				ChannelID: main.ChannelID, Video: main.Video, ByAPI: main.ByAPI, Tag: main.Tag,
			})
		}
	}
	return all
}

// answer has the results of one call of the hook.
type answer struct {
	decision invitation.Decision
	err      error
	panicked any
}

// refusal returns nil unless the hook has refused.
func (a answer) refusal() *invitation.Refusal {
	if a.err == nil && !a.decision.Allow {
		return &invitation.Refusal{Message: ErrPairRefused.Error()}
	}
	why, _ := errors.AsType[*invitation.Refusal](a.err)
	return why
}

// askAll passes a panic of the hook on to its own goroutine, because only there does the node recover from it.
func (e enforcer) askAll(ctx context.Context, questions []invitation.Question) []answer {
	answers := make([]answer, len(questions))
	var asking sync.WaitGroup
	for i, q := range questions {
		asking.Go(func() {
			a := &answers[i]
			defer func() { a.panicked = recover() }()
			a.decision, a.err = e.Hook(ctx, q)
		})
	}
	asking.Wait()
	for _, a := range answers {
		if a.panicked != nil {
			panic(a.panicked)
		}
	}
	return answers
}

// combine lets a refusal win over a failure, because AllowUndecided would otherwise let a blocked user in.
func (e enforcer) combine(main answer, pairs []answer) (invitation.Decision, error) {
	if main.refusal() != nil {
		return main.decision, main.err
	}
	var failure error
	for _, a := range pairs {
		if why := a.refusal(); why != nil {
			return invitation.Decision{Tag: main.decision.Tag}, errors.Join(ErrPairRefused, why) // for the event
		}
		if failure == nil || errors.Is(a.err, fair.ErrCrowded) {
			failure = a.err
		}
	}
	switch {
	case failure == nil:
	case !e.AllowUndecided, errors.Is(failure, fair.ErrCrowded): // a caller can crowd the queue on purpose
		return invitation.Decision{}, failure
	default: // an error would also drop the limits and places of the main question
		e.log.Log(slog.LevelWarn, "meet", "MayInvite failed for two users who meet", slog.Any("error", failure))
	}
	return main.decision, main.err
}
