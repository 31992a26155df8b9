package stories

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math/rand/v2"

	"github.com/ringfleet/ringfleet/ice"
	"github.com/ringfleet/ringfleet/internal/verify/stories/judge"
	frames "github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
)

// This file has the calls that the back end directs: it gives aliases to their users, demands the relay, or names who
// rings for an address.

// drawDirections has its own random numbers, so that it leaves the steps of each story as they are.
func (s *Story) drawDirections(seed uint64) {
	a := &author{Rand: rand.New(rand.NewPCG(seed, 0xd1))}
	if a.chance(50) {
		s.Aliases = pick(a, judge.NamesAndPictures, judge.NamesAndPictures, judge.OnlyNames, judge.OnlyPictures)
	}
	s.Relay = a.chance(30)
	s.Addresses = a.chance(30) && !s.Lies // a grant does not fit a key that an app uses again
}

// unusedTURN is never contacted, because the apps only pretend to have media.
var unusedTURN = ice.Config{
	URLs:   []string{"turn:turn.example"},
	Secret: func() []byte { return bytes.Repeat([]byte{'t'}, 32) },
}

// direct adds the story's directions to an answer of may-invite. The answer about a further ring names only the user
// who is about to ring, so the call itself must keep the other aliases and the demand for the relay.
func (s Story) direct(q judge.Question, answer map[string]any) {
	if q.Purpose == "meet" && !q.InProgress && !q.Entering {
		return
	}
	setAlias := func(side, user string) {
		if alias := s.Aliases.Of(user); alias != (judge.Profile{}) {
			answer[side+"_name"], answer[side+"_picture"] = alias.Name, alias.Picture
		}
	}
	team := judge.UsersAt(q.Callee)
	if team != nil {
		answer["ring"] = team
	}
	setAlias("callee", q.Callee)
	if q.ExtendsCall() {
		return
	}
	setAlias("caller", q.Caller)
	if s.Relay {
		answer["relay_only"] = true
	}
	isDirect := team == nil && q.Call == nil && !q.InProgress
	if s.Addresses && isDirect {
		answer["allow"] = false
	}
}

// profiles returns what the app shows of the members who are connected.
func (c *call) profiles() map[string]judge.Profile {
	shown := map[string]judge.Profile{}
	for _, m := range c.members {
		if m.State == invitation.MemberConnected {
			shown[string(m.User)] = judge.Profile(m.Profile)
		}
	}
	return shown
}

// askForServers records whether the SDK lets the app send the media of a call on a direct path.
func (c *call) askForServers() {
	w := c.app.world
	if !w.story.Relay {
		return
	}
	w.background.Go(func() {
		servers, err := c.ICEConfiguration(w.ctx)
		if err != nil {
			return // the app has stopped, so it sends no media
		}
		w.post(func() {
			answer := judge.ICEAnswer{User: c.user(), Call: c.id, At: w.now(), RelayOnly: servers.RelayOnly}
			w.chronicle.ICEAnswers = append(w.chronicle.ICEAnswers, answer)
		})
	})
}

// searchFrames looks for the profiles of logins in all that the apps have received, which includes their tickets.
func (w *world) searchFrames() {
	if w.story.Aliases == "" {
		return
	}
	for _, a := range w.apps {
		w.mu.Lock()
		wires := a.wires
		w.mu.Unlock()
		for _, c := range wires {
			_, received := c.recorded()
			for data := range messages(received) {
				f, _ := frames.DecodeDown(frames.Binary, data) // the search also works for a frame that is cut off
				if talk := f.Down.Talk; talk != nil && talk.View != nil {
					ticket, _ := base64.RawURLEncoding.DecodeString(talk.View.Ticket)
					data = append(data, ticket...)
				}
				w.search(a.person.user, "frame", data)
			}
		}
	}
}

func (w *world) searchPush(p push.Payload) {
	if w.story.Aliases == "" {
		return
	}
	data, err := json.Marshal(p)
	if err != nil {
		w.t.Fatal(err)
	}
	w.search(string(p.Callee), "push", data)
}

// search records the names and pictures of other users' logins in a message to a user.
func (w *world) search(to, kind string, data []byte) {
	for _, user := range without(users, to) {
		login := judge.LoginOf(user)
		for _, text := range []string{login.Name, login.Picture} {
			if bytes.Contains(data, []byte(text)) {
				found := judge.Disclosure{To: to, Text: text, Message: fmt.Sprintf("the %s %.200q", kind, data)}
				w.chronicle.Disclosures = append(w.chronicle.Disclosures, found)
			}
		}
	}
}
