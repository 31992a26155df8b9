package calllog_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

var (
	usual      invitation.Timers
	shortGrace = invitation.Timers{Grace: time.Second}
)

// expect checks each place that says whether bob has missed Zoë's call. reason is the reason in his list, and "" if he
// has not missed the call. pushes are the pushes to his phone.
func (s *scene) expect(reason, pushes string) {
	s.t.Helper()
	id, missed := s.ring.Invitation, reason != ""
	if id == "" {
		id = s.call.ID().String()
	}
	data := s.event(invitation.EventEnded, id)
	if data["group"] != nil {
		s.await("the event group_ended", true, func() any {
			data = s.inGroupEvent(id)
			return data != nil
		})
	}
	if (data["missed"] == "true") != missed {
		s.t.Errorf("the event has %v", data)
	}
	bob := s.online("bob")
	s.await("missed in the recent calls", fmt.Sprint([]bool{missed}), func() any {
		var all []bool
		for _, c := range s.recent(bob) {
			if c.Side == invitation.Callee {
				all = append(all, c.Missed)
			}
		}
		return fmt.Sprint(all)
	})
	s.await("the missed calls", reason, func() any {
		var all []string
		for _, c := range s.missed(bob) {
			all = append(all, c.Reason.String())
		}
		return strings.Join(all, " ")
	})
	for _, method := range []string{"UserService/ListUserOutcomes", "HistoryService/ListHistory"} {
		lists := func(unanswered bool) any {
			return strings.Contains(s.api(method, `{"user":%q,"unanswered":%t}`, s.user("bob"), unanswered), id)
		}
		s.await(method, true, func() any { return lists(false) })
		s.await(method+" with unanswered", missed, func() any { return lists(true) })
	}
	s.await("the pushes", pushes, func() any {
		var all []string
		for _, r := range s.mock.Requests(s.token) {
			if r.Payload.Missed {
				r.Payload.Kind = "missed"
			}
			all = append(all, string(r.Payload.Kind))
		}
		// A correction follows the close at the accept, or replaces that close if it is still waiting.
		return strings.Replace(strings.Join(all, " "), "close missed", "missed", 1)
	})
}

// inGroupEvent returns the entry of an invitation in an event group_ended, or nil.
func (s *scene) inGroupEvent(id string) map[string]any {
	for _, data := range s.events.Range {
		callees, _ := data.(map[string]any)["callees"].([]any)
		for _, c := range callees {
			if entry := c.(map[string]any); entry["invitation"] == id {
				return entry
			}
		}
	}
	return nil
}

func (s *scene) acceptByAPI(id string, missed bool) {
	s.api("AnswerService/AcceptInvitation", `{"invitation_id":%q,"missed":%t}`, id, missed)
}

// TestWhatIsMissed has the cases of "What counts as missed" in docs/backends/call-log.md. Crossing calls are in
// TestRecentCalls.
func TestWhatIsMissed(t *testing.T) {
	underBothPolicies(t, map[string]func(*scene){
		"canceled": func(s *scene) {
			s.wake(usual)
			s.call.HangUp("")
			s.expect("CALLER_CANCELED", "ring missed")
		},
		"caller logs out": func(s *scene) {
			s.wake(usual)
			must(s.t, s.zoe.Logout(s.ctx))
			s.expect("CALLER_LOGGED_OUT", "ring missed")
		},
		"rings out": func(s *scene) {
			s.wake(invitation.Timers{Expire: time.Second})
			s.post(s.ring.RingingURL)
			s.expect("EXPIRED", "ring missed")
		},
		"unreachable": func(s *scene) {
			s.api("PushService/DeleteRegistrations", `{"user":%q}`, s.user("bob"))
			s.dial(invitation.Timers{NoResponse: 3 * time.Second})
			s.expect("CALLEE_OFFLINE", "")
		},
		"do not disturb": func(s *scene) {
			s.api("BusyService/SetUserBusy", `{"user":%q,"remaining_ms":600000}`, s.user("bob"))
			s.dial(usual)
			s.expect("CALLEE_BUSY", "")
		},
		"busy by link": func(s *scene) {
			s.wake(usual)
			s.post(s.ring.DeclineURL + "&busy=true")
			s.expect("CALLEE_BUSY", "ring missed")
			if answer, _ := s.call.Answered(s.ctx); answer.Reason != invitation.CalleeBusy {
				s.t.Errorf("the caller got %+v", answer)
			}
		},
		"takes another call": func(s *scene) {
			s.wake(usual)
			bob, carol := s.online("bob"), s.online("carol")
			s.rings(bob)
			_, err := bob.Call(s.ctx, s.user("carol"), client.CallOptions{})
			must(s.t, err)
			must(s.t, s.rings(carol).Accept(s.ctx, ""))
			s.expect("CALLEE_BUSY", "ring missed")
		},
		"voicemail": func(s *scene) {
			s.wake(usual)
			s.acceptByAPI(s.ring.Invitation, true)
			s.expect("EXPIRED", "ring missed")
		},
		"accept never connects": func(s *scene) {
			s.wake(shortGrace)
			s.acceptAndVanish("bob")
			s.expect("CALLEE_LOST", "ring missed")
		},
		"colleague never connects": func(s *scene) {
			s.wake(shortGrace, s.user("carol"))
			s.acceptAndVanish("carol")
			s.expect("EXPIRED", "ring missed")
		},
		"colleague's voicemail": func(s *scene) {
			s.wake(usual, s.user("carol"))
			s.acceptByAPI(s.rings(s.online("carol")).ID().String(), true)
			s.expect("EXPIRED", "ring missed")
		},
		"accepted": func(s *scene) {
			s.wake(usual)
			must(s.t, s.rings(s.online("bob")).Accept(s.ctx, ""))
			s.expect("", "ring close")
		},
		"declined": func(s *scene) {
			s.wake(usual)
			s.rings(s.online("bob")).HangUp("")
			s.expect("", "ring close")
		},
		"declined by link": func(s *scene) {
			s.wake(usual)
			s.post(s.ring.DeclineURL)
			s.expect("", "ring close")
		},
		"accepted by the API": func(s *scene) {
			s.wake(usual)
			s.acceptByAPI(s.ring.Invitation, false)
			s.expect("", "ring close")
		},
		"colleague takes it": func(s *scene) {
			s.wake(usual, s.user("carol"))
			must(s.t, s.rings(s.online("carol")).Accept(s.ctx, ""))
			s.expect("", "ring close")
		},
		"forbidden": func(s *scene) {
			if _, err := s.online("mallory").Call(s.ctx, s.user("bob"), client.CallOptions{}); err == nil {
				s.t.Fatal("the call was permitted")
			}
			s.wake(usual)
			s.post(s.ring.DeclineURL)
			s.expect("", "ring close")
		},
	})
}

func TestRecentCallsHaveTheLatestCall(t *testing.T) {
	onAFakeClock(t, map[string]func(*scene){
		"right after the hang-up": func(s *scene) {
			bob := s.online("bob")
			awaitBusy := func(want bool) {
				for _, name := range []string{"zoe", "bob"} {
					s.await(name+" is busy", want, func() any {
						return strings.Contains(s.api("UserService/GetUser", `{"user":%q}`, s.user(name)), "remaining")
					})
				}
			}
			for round := range 4 {
				s.dial(usual)
				calls := []*client.Call{s.call, s.rings(bob)}
				must(s.t, calls[1].Accept(s.ctx, ""))
				awaitBusy(true) // the talk time begins when the nodes know of both answers
				begun := calls[0].Talk()
				s.await("talking", true, func() any { return calls[0].Talk() > begun+5*time.Millisecond })
				calls[round%2].HangUp("")
				<-calls[round/2].Done()
				if got := s.recent([]*device{s.zoe, bob}[round/2]); len(got) != round+1 || got[0].Talk == 0 {
					s.t.Fatalf("after call %d: %+v", round+1, got)
				}
				awaitBusy(false)
			}
		},
		"right after a cancel": func(s *scene) {
			bob := s.online("bob")
			s.dial(usual)
			ringing := s.rings(bob)
			s.call.HangUp("")
			<-ringing.Done()
			if got := s.recent(bob); len(got) != 1 {
				s.t.Errorf("got %+v", got)
			}
		},
	})
}

func TestRecentCalls(t *testing.T) {
	underBothPolicies(t, map[string]func(*scene){
		"crossing calls": func(s *scene) {
			s.wake(usual)
			// Bob dials before Zoë's offer reaches him.
			bob := s.login(&deaf{Carrier: s.nodes[1]}, "bob", invitation.Profile{})
			back, err := bob.Call(s.ctx, s.user("zoe"), client.CallOptions{})
			must(s.t, err)
			s.event(invitation.EventEnded, back.ID().String())
			s.await("records", 2, func() any {
				return strings.Count(s.api("HistoryService/ListHistory", `{"user":%q}`, s.user("bob")), "STAGE_ENDED")
			})
			for _, d := range []*device{s.zoe, bob} {
				if got := s.recent(d); len(got) != 1 || !got[0].Accepted || len(s.missed(d)) > 0 {
					s.t.Errorf("recent calls %+v, missed calls %+v", got, s.missed(d))
				}
			}
			if end := s.mock.Wait(s.token, 2)[1].Payload; end.Missed {
				s.t.Errorf("the close is %+v", end)
			}
		},
	})
}

// deaf is a carrier that loses the offers to its device.
type deaf struct {
	client.Carrier
	wire.Receiver
}

func (h *deaf) Dial(ctx context.Context, login invitation.Login, r client.Receiver) (client.Link, error) {
	h.Receiver = wire.ReceiverOf(r)
	return h.Carrier.Dial(ctx, login, h)
}

func (h *deaf) Receive(down protocol.Down) {
	if down.Notice == nil || down.Notice.Side != invitation.Callee {
		h.Receiver.Receive(down)
	}
}

func TestLinkSaysWhetherALoginDisplaces(t *testing.T) {
	underBothPolicies(t, map[string]func(*scene){"": func(s *scene) {
		s.wake(usual)
		displaces := func() any { return strings.Contains(s.post(s.ring.RingingURL), `"login_displaces":true`) }
		s.await("without a device", false, displaces)
		s.rings(s.online("bob"))
		if got := displaces(); got != (s.policy == session.Single) {
			s.t.Errorf("with a connected device: %v", got)
		}
	}})
}

func TestAnAppWithoutGroupsMissesAnAdd(t *testing.T) {
	// group returns alice's call with carol. Zoë is not the caller, because she has just logged in without groups.
	group := func(s *scene) *client.Call {
		alice, carol := s.withGroups("alice"), s.withGroups("carol")
		call, err := alice.Call(s.ctx, s.user("carol"), client.CallOptions{})
		must(s.t, err)
		must(s.t, s.rings(carol).Accept(s.ctx, ""))
		s.await("alice can add", true, func() any { return call.CanAdd() })
		return call
	}
	underBothPolicies(t, map[string]func(*scene){
		"on the only device": func(s *scene) {
			bob := s.online("bob")
			timers := invitation.Timers{NoResponse: 3 * time.Second}
			_, err := group(s).Add(s.ctx, s.user("bob"), client.CallOptions{Timers: timers})
			must(s.t, err)
			s.await("missed calls", 1, func() any { return len(s.missed(bob)) })
			s.await("recent calls", true, func() any {
				calls := s.recent(bob)
				return len(calls) == 1 && calls[0].Missed
			})
			s.await("a push", true, func() any {
				pushes := s.mock.Requests(s.token)
				return len(pushes) > 0 && pushes[len(pushes)-1].Payload.Missed
			})
			if members := s.missed(bob)[0].Members; members == nil || len(*members) != 2 || len(bob.incoming) > 0 {
				s.t.Errorf("the members are %v, and the app has rung %d times", members, len(bob.incoming))
			}
		},
		"on a registered phone": func(s *scene) {
			testnode.Dial(s.t, s.nodes[1], client.Options{User: s.user("bob"), Device: "phone", OnCall: func(*client.Call) {}})
			timers := invitation.Timers{NoResponse: 3 * time.Second, Expire: 3 * time.Second}
			_, err := group(s).Add(s.ctx, s.user("bob"), client.CallOptions{Timers: timers})
			must(s.t, err)
			if first := s.mock.Wait(s.token, 1)[0].Payload; !first.Missed {
				s.t.Errorf("the first push is a %v, want a missed call", first.Kind)
			}
		},
		"beside a sleeping phone": func(s *scene) {
			if s.policy == session.Single {
				return
			}
			s.online("bob")
			call := group(s)
			go func() { _, _ = call.Add(s.ctx, s.user("bob"), client.CallOptions{}) }()
			s.mock.Wait(s.token, 1)
			must(s.t, s.rings(s.withGroups("bob")).Accept(s.ctx, ""))
		},
		"beside another device": func(s *scene) {
			if s.policy == session.Single {
				return
			}
			testnode.Dial(s.t, s.nodes[1], client.Options{
				User: s.user("bob"), OnCall: func(*client.Call) { s.t.Error("the app without groups rings") },
			})
			other, call := s.withGroups("bob"), group(s)
			added := make(chan client.Answer, 1)
			go func() {
				answer, _ := call.Add(s.ctx, s.user("bob"), client.CallOptions{})
				added <- answer
			}()
			must(s.t, s.rings(other).Accept(s.ctx, ""))
			if answer := <-added; !answer.Accepted() {
				s.t.Errorf("alice got %+v", answer)
			}
		},
	})
}
