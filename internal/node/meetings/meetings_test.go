package meetings_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/internal/node/meetings"
	"github.com/ringfleet/ringfleet/internal/sys/fair"
	"github.com/ringfleet/ringfleet/invitation"
)

// addTo returns the question with which the user "0" adds a guest to a call of that many users.
func addTo(members int) invitation.Question {
	q := invitation.Question{Caller: "0", Callee: "guest", Purpose: invitation.PurposeAdd, Call: new(invitation.Roster)}
	for i := range members {
		q.Call.Members = append(q.Call.Members, invitation.Member{User: invitation.User(fmt.Sprint(i))})
	}
	return q
}

func TestTheQuestionsOfAFullCallTakeAsLongAsOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var asked atomic.Int32
		slow := func(_ context.Context, q invitation.Question) (invitation.Decision, error) {
			asked.Add(1)
			<-time.After(time.Second)
			if q.Call == nil {
				return invitation.Decision{Allow: true, MaxTalk: time.Second, Places: invitation.Places{Key: "k"}}, nil
			}
			return invitation.Decision{Allow: true, MaxTalk: time.Hour}, nil
		}
		began := time.Now()
		d, err := meetings.Enforce(meetings.Config{Hook: slow})(t.Context(), addTo(invitation.MaxMembers-1))
		if err != nil || d != (invitation.Decision{Allow: true, MaxTalk: time.Hour}) {
			t.Errorf("got %+v, %v; want only the limit of the main question", d, err)
		}
		if took := time.Since(began); took != time.Second || asked.Load() != 30 {
			t.Errorf("%d questions have taken %v", asked.Load(), took)
		}
	})
}

func TestARefusalWinsOverAFailure(t *testing.T) {
	down, blocked := errors.New("down"), &invitation.Refusal{Cause: "BLOCKED"}
	for name, c := range map[string]struct {
		errs           map[invitation.User]error // by the caller of the question; "0" has the main question
		allowUndecided bool
		want           error
	}{
		"the main question fails":   {map[invitation.User]error{"0": down, "2": blocked}, true, blocked},
		"another pair fails":        {map[invitation.User]error{"1": down, "2": blocked}, true, blocked},
		"the main question refuses": {map[invitation.User]error{"0": blocked, "1": down}, false, blocked},
		"a failure alone":           {map[invitation.User]error{"1": down}, false, down},
		"a failure that is allowed": {map[invitation.User]error{"1": down}, true, nil},
		"a crowded queue":           {map[invitation.User]error{"1": down, "2": fair.ErrCrowded}, true, fair.ErrCrowded},
	} {
		hook := func(_ context.Context, q invitation.Question) (invitation.Decision, error) {
			return invitation.Decision{Allow: true, MaxTalk: time.Hour}, c.errs[q.Caller]
		}
		d, err := meetings.Enforce(meetings.Config{Hook: hook, AllowUndecided: c.allowUndecided})(t.Context(), addTo(4))
		if !errors.Is(err, c.want) || err == nil && d.MaxTalk != time.Hour {
			t.Errorf("%s: got %+v, %v", name, d, err)
		}
	}
}

func TestAPanicReachesTheCaller(t *testing.T) {
	hook := func(_ context.Context, q invitation.Question) (invitation.Decision, error) {
		if q.Caller == "1" {
			panic("a bug")
		}
		return invitation.Decision{Allow: true}, nil
	}
	defer func() {
		if got := recover(); got != "a bug" {
			t.Errorf("recovered %v", got)
		}
	}()
	_, _ = meetings.Enforce(meetings.Config{Hook: hook})(t.Context(), addTo(2))
}
