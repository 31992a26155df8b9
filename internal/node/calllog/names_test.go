package calllog_test

import (
	"strings"
	"testing"

	"github.com/ringfleet/ringfleet/internal/load/pushmock"
	"github.com/ringfleet/ringfleet/invitation"
)

// expectNames checks the places that show a missed video call from Zoë, and then erases her.
func (s *scene) expectNames() {
	s.t.Helper()
	check := func(where string, name, picture any, video bool) {
		s.t.Helper()
		if name != zoe.Name || picture != zoe.Picture || !video {
			s.t.Errorf("%s has %q, %q and video %t", where, name, picture, video)
		}
	}
	for _, r := range s.mock.Wait(s.token, 2) {
		check(string(r.Payload.Kind), r.Payload.CallerName, r.Payload.CallerPicture, r.Payload.Video)
	}
	for _, kind := range []invitation.EventKind{invitation.EventCalleeOffline, invitation.EventEnded} {
		data := s.event(kind, s.ring.Invitation)
		check(kind.String(), data["caller_name"], data["caller_picture"], data["video"] == "true")
	}
	stored := func() any {
		return strings.Count(s.api("HistoryService/ListHistory", `{"user":%q}`, s.user("bob"))+
			s.api("UserService/ListUserOutcomes", `{"user":%q}`, s.user("bob")), zoe.Name)
	}
	s.await("names in the API", 2, stored)
	bob := s.online("bob")
	missed, past := s.missed(bob)[0], s.recent(bob)[0]
	check("the missed call", missed.CallerProfile.Name, missed.CallerProfile.Picture, missed.Video)
	check("the recent call", past.PeerProfile.Name, past.PeerProfile.Picture, past.Video)
	s.api("HistoryService/EraseUser", `{"user":%q}`, s.user("zoe"))
	s.await("names after the erasure", 0, stored)
}

func TestNames(t *testing.T) {
	byAPI := func(method, fields string) func(*scene) {
		return func(s *scene) {
			s.api(method, `{"caller":%q,"key":"k","caller_name":%q,"caller_picture":%q,"video":true,`+fields+`}`,
				s.user("zoe"), zoe.Name+"\n", zoe.Picture, s.user("bob"))
			s.ring = s.mock.Wait(s.token, 1)[0].Payload
			if !s.ring.Separate || s.ring.Interrupts != strings.Contains(fields, "important") {
				s.t.Errorf("the ring is %+v", s.ring)
			}
			s.post(s.ring.DeclineURL + "&busy=true")
			s.expectNames()
		}
	}
	underBothPolicies(t, map[string]func(*scene){
		"from a device": func(s *scene) {
			s.wake(usual)
			s.rings(s.online("bob"))
			s.await("the callee's name", "bob", func() any { return s.call.PeerProfile().Name })
			s.call.HangUp("")
			<-s.call.Done()
			if got := s.recent(s.zoe); len(got) != 1 || got[0].PeerProfile.Name != "bob" {
				s.t.Errorf("the caller's list is %+v", got)
			}
			s.expectNames()
		},
		"in the alert of an iPhone": func(s *scene) {
			s.token = s.mock.NewRegistration(pushmock.Alert).Token
			s.api("PushService/PutRegistration", `{"user":%q,"device":"phone","app":%q,"token":%q}`,
				s.user("bob"), pushmock.Alert, s.token)
			s.wake(usual)
			s.call.HangUp("")
			for _, r := range s.mock.Wait(s.token, 2) {
				if !strings.Contains(string(r.Body), `loc-args":["`+zoe.Name+`"]`) {
					s.t.Errorf("the alert is %s", r.Body)
				}
			}
		},
		"from the API":           byAPI("InvitationService/SendInvitation", `"callee":%q,"important":true`),
		"from the API to a team": byAPI("GroupService/SendGroup", `"callees":[%q]`),
	})
}
