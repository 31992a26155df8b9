package stories

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/verify/stories/judge"
)

// This file is the back end's may-invite endpoint.

// hookState says what may-invite does with a question.
type hookState int

const (
	hookAnswers hookState = iota
	hookFails             // it answers 503
	hookHangs             // it answers only after it has come up again
)

func (w *world) setHook(state hookState) {
	switch outages := w.chronicle.HookOutages; {
	case w.hook == hookAnswers && state != hookAnswers:
		w.chronicle.HookOutages = append(outages, judge.Span{From: w.now(), To: judge.Never})
	case w.hook != hookAnswers && state == hookAnswers:
		outages[len(outages)-1].To = w.now()
	}
	w.change(func() { w.hook = state })
}

// serveQuestion answers a question, unless may-invite is down. It returns when ctx is done, if may-invite hangs.
func (w *world) serveQuestion(ctx context.Context, body []byte, response http.ResponseWriter) error {
	var q judge.Question
	if err := json.Unmarshal(body, &q); err != nil {
		return err
	}
	w.mu.Lock()
	state := w.hook
	w.mu.Unlock()
	if state != hookAnswers {
		w.post(func() { w.noteUnanswered(q) })
	}
	w.await(ctx.Done(), func() bool {
		state = w.hook
		return state != hookHangs
	})
	if state != hookAnswers {
		response.WriteHeader(http.StatusServiceUnavailable)
		return nil
	}
	answer := w.decide(q)
	w.post(func() {
		w.trace("may-invite answers %s with %v", body, answer)
		w.noteAnswered(q)
	})
	return json.NewEncoder(response).Encode(answer)
}

// decide has a block list that reads only the two users. It gives the story's time limit to each call that begins with
// two users.
func (w *world) decide(q judge.Question) map[string]any {
	apart := w.chronicle.Apart
	blocked := slices.Equal([]string{q.Caller, q.Callee}, apart[:]) || slices.Equal([]string{q.Callee, q.Caller}, apart[:])
	answer := map[string]any{"allow": !blocked}
	beganWithTwo := q.Call == nil || q.InProgress && q.Purpose == "call" && !q.Call.Open
	if beganWithTwo && w.story.Limit > 0 {
		answer["max_talk_ms"] = w.story.Limit / time.Millisecond
	}
	if w.story.Tags {
		answer["tag"] = judge.TagFor(q)
	}
	w.story.direct(q, answer)
	return answer
}

func (w *world) noteUnanswered(q judge.Question) {
	w.trace("may-invite does not answer about a ring from %s to %s", q.Caller, q.Callee)
	if _, repeats := w.returnsAsked[q.Invitation]; q.Returned && !repeats {
		w.returnsAsked[q.Invitation] = w.now()
	}
	for _, r := range w.ringsAskedAbout(q) {
		r.asked, r.Undecided = q.Invitation, true
	}
}

// noteAnswered records a question. A ring that has waited for this answer begins now.
func (w *world) noteAnswered(q judge.Question) {
	w.chronicle.Questions = append(w.chronicle.Questions, q)
	if q.Returned {
		w.noteReturn(q.Invitation, q.Caller, q.Callee)
	}
	for _, r := range w.ringsAskedAbout(q) {
		r.asked, r.decided = q.Invitation, true
		if r.Address != "" {
			r.Dialed = q.Invitation
		}
		if r.Undecided {
			r.At, r.Undecided = w.now(), false
		}
	}
}

// ringsAskedAbout returns the rings that cannot begin without the answer to a question. An address can have several.
func (w *world) ringsAskedAbout(q judge.Question) (rings []*ring) {
	callees := judge.UsersAt(q.Callee)
	if callees == nil {
		callees = []string{q.Callee}
	}
	for _, q.Callee = range callees {
		if r := w.ringAskedAbout(q); r != nil {
			rings = append(rings, r)
		}
	}
	return rings
}

// ringAskedAbout is ringsAskedAbout for a question about a user. It may return nil.
func (w *world) ringAskedAbout(q judge.Question) *ring {
	if q.Entering || q.InProgress || q.Purpose == "meet" {
		return nil
	}
	isNamed := func(r *ring) bool { return r.asked == q.Invitation && r.Callee == q.Callee }
	i := slices.IndexFunc(w.rings, isNamed)
	switch {
	case i >= 0 && w.rings[i].decided:
		return nil
	case i >= 0:
		return w.rings[i]
	}
	for _, r := range slices.Backward(w.rings) {
		sameUsers := r.Caller == q.Caller && r.Callee == q.Callee
		sameKind := q.Returned == (r.ReturnOf != nil)
		if sameUsers && sameKind && r.asked == "" && r.Over == judge.Never {
			return r
		}
	}
	return nil
}
