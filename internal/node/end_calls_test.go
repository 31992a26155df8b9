package node_test

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"connectrpc.com/connect"

	"github.com/ringfleet/ringfleet"
	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/session"
	"github.com/ringfleet/ringfleet/internal/load/pushmock"
	"github.com/ringfleet/ringfleet/internal/verify/testnode"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/apipb"
	"github.com/ringfleet/ringfleet/messages/clientpb"
	"github.com/ringfleet/ringfleet/push"
)

const (
	tripTag  = "trip-7"
	tripText = "the trip is canceled"
)

// ending is an office without calls, whose hook gives each call the tag of a trip, and can hold back one answer.
type ending struct {
	*office
	holds   atomic.Bool
	asked   chan invitation.ID
	release chan struct{}
}

func runEnding(t *testing.T, name string, test func(*ending)) {
	var e *ending
	adjust := func(c *ringfleet.Config) {
		decide := c.Decide
		c.Decide = func(ctx context.Context, q invitation.Question) (invitation.Decision, error) {
			if e.holds.Swap(false) {
				e.asked <- q.ID
				<-e.release
			}
			return decide(ctx, q)
		}
	}
	runLasting(t, name, adjust, func(w *lasting) {
		e = &ending{office: &office{lasting: w}, asked: make(chan invitation.ID), release: make(chan struct{})}
		e.tagCalls(tripTag)
		test(e)
	})
}

// endingWay is one of the ways to name the call from alice to bob.
type endingWay struct {
	byCallee, byID, untagged bool
}

// inEachWay runs a test for each side and each way to name a call. end sends the request for an id.
func inEachWay(t *testing.T, name string, test func(e *ending, end func(invitation.ID) *apipb.EndCallsResponse)) {
	for wayName, way := range map[string]endingWay{
		"caller and tag": {}, "callee and tag": {byCallee: true},
		"caller and id": {byID: true}, "callee and id": {byCallee: true, byID: true},
		"caller and id without a tag": {byID: true, untagged: true},
		"callee and id without a tag": {byCallee: true, byID: true, untagged: true},
	} {
		runEnding(t, name+"/"+wayName, func(e *ending) {
			if way.untagged {
				e.tagCalls("")
			}
			user := e.alice.User()
			if way.byCallee {
				user = "bob"
			}
			test(e, func(id invitation.ID) *apipb.EndCallsResponse {
				if way.byID {
					return e.endID(user, id)
				}
				return e.endTag(user, tripTag)
			})
		})
	}
}

func (e *ending) tagCalls(tag string) { e.answerWith(invitation.Decision{Allow: true, Tag: tag}) }

func (e *ending) endTag(user invitation.User, tag string) *apipb.EndCallsResponse {
	e.t.Helper()
	return e.end(&apipb.EndCallsRequest{User: string(user), Tag: tag, Text: tripText})
}

func (e *ending) endID(user invitation.User, id invitation.ID) *apipb.EndCallsResponse {
	e.t.Helper()
	return e.end(&apipb.EndCallsRequest{User: string(user), InvitationId: id.String(), Text: tripText})
}

func (e *ending) end(r *apipb.EndCallsRequest) *apipb.EndCallsResponse {
	e.t.Helper()
	out := new(apipb.EndCallsResponse)
	must(e.t, e.Nodes()[0], "CallService/EndCalls", r, out)
	return out
}

func (e *ending) expectResponse(r *apipb.EndCallsResponse, calls, canceled int) {
	e.t.Helper()
	if len(r.GetCalls()) != calls || len(r.GetCanceledInvitationIds()) != canceled {
		e.t.Errorf("the response is {%v}, want %d calls and %d invitations", r, calls, canceled)
	}
}

// ring lets alice call bob, and returns when both apps show the ring.
func (e *ending) ring() {
	e.t.Helper()
	var err error
	e.out, err = e.alice.Call(e.t.Context(), "bob", client.CallOptions{})
	e.must(err)
	e.in = <-e.bob.rings
	e.wait(time.Second)
}

func (e *ending) expectCanceled(within time.Duration, calls ...*client.Call) {
	e.t.Helper()
	for _, c := range calls {
		e.expectEnd(c, within, invitation.CallNotAccepted)
		answer, _ := c.Answered(e.t.Context())
		e.same("the outcome", fmt.Sprint(answer.Outcome, answer.Reason),
			fmt.Sprint(invitation.Canceled, invitation.CallerCanceled))
	}
}

func (e *ending) expectHungUp(within time.Duration, calls ...*client.Call) {
	e.t.Helper()
	for _, c := range calls {
		if end := e.expectEnd(c, within, invitation.CallHungUp); end.By != client.ByServer || end.Text != tripText {
			e.t.Errorf("the %v has the end %+v", c.Side(), end)
		}
	}
}

func (e *ending) expectSilent(rings chan *client.Call) {
	e.t.Helper()
	e.wait(5 * time.Second)
	e.same("the number of rings", len(rings), 0)
}

// expectNextCallWorks places a call with the same tag at once.
func (e *ending) expectNextCallWorks() {
	e.t.Helper()
	e.talk(true)
	e.expectActive()
}

// decideSlowly starts a send, and returns while the hook has its question. finish lets the hook answer, and returns the
// error of the send.
func (e *ending) decideSlowly(send func() error) (id invitation.ID, finish func() error) {
	e.holds.Store(true)
	result := make(chan error, 1)
	go func() { result <- send() }()
	return <-e.asked, func() error {
		e.release <- struct{}{}
		return <-result
	}
}

func (e *ending) callBob() (err error) {
	e.out, err = e.alice.Call(e.t.Context(), "bob", client.CallOptions{})
	return err
}

func TestEndCallsAtEachStage(t *testing.T) {
	t.Parallel()
	inEachWay(t, "being decided", func(e *ending, end func(invitation.ID) *apipb.EndCallsResponse) {
		id, finish := e.decideSlowly(e.callBob)
		e.expectResponse(end(id), 0, 0)
		e.same("the cause", causeOf(finish()), invitation.EndedByBackEnd)
		e.same("the number of rings", len(e.bob.rings), 0)
		e.expectNextCallWorks()
	})
	inEachWay(t, "ringing", func(e *ending, end func(invitation.ID) *apipb.EndCallsResponse) {
		e.ring()
		e.wait(15 * time.Second) // the owners have forgotten the send
		e.expectResponse(end(e.out.ID()), 0, 1)
		e.expectCanceled(time.Millisecond, e.out, e.in)
		e.expectResponse(end(e.out.ID()), 0, 0)
		e.expectNextCallWorks()
	})
	inEachWay(t, "answered", func(e *ending, end func(invitation.ID) *apipb.EndCallsResponse) {
		e.talk(true)
		e.expectResponse(end(e.out.ID()), 1, 0)
		e.expectHungUp(time.Millisecond, e.out, e.in)
		e.expectResponse(end(e.out.ID()), 0, 0)
		e.expectNextCallWorks()
		e.restartAll() // the homes now ask for the remembered orders
		e.wait(time.Minute)
		e.expectActive()
	})
	inEachWay(t, "the callee is offline", func(e *ending, end func(invitation.ID) *apipb.EndCallsResponse) {
		e.must(e.bob.Logout(e.t.Context()))
		e.wait(time.Minute)
		e.must(e.callBob())
		e.wait(15 * time.Second)
		e.expectResponse(end(e.out.ID()), 0, 1)
		e.expectCanceled(time.Millisecond, e.out)
		e.expectSilent(e.login("bob", "b").rings)
	})
}

// TestEndCallsDuringTheHandshake makes the request at each step of a call whose apps are 50 ms from their nodes. The
// callee accepts at once.
func TestEndCallsDuringTheHandshake(t *testing.T) {
	t.Parallel()
	for _, user := range []invitation.User{"rider", "driver"} {
		for _, byID := range []bool{false, true} {
			runEnding(t, fmt.Sprint(user, ", by id ", byID), func(e *ending) {
				rings := make(chan *client.Call, 1)
				rider := testnode.Dial(e.t, distant{e.Nodes()[0]}, client.Options{User: "rider"})
				testnode.Dial(e.t, distant{e.Nodes()[1]}, client.Options{User: "driver", OnCall: func(c *client.Call) {
					rings <- c
					go func() { _ = c.Accept(e.t.Context(), "") }()
				}})
				ends := map[invitation.CallEndReason]int{}
				for after := time.Duration(0); after <= 300*time.Millisecond; after += 25 * time.Millisecond {
					var out *client.Call
					id, finish := e.decideSlowly(func() (err error) {
						out, err = rider.Call(e.t.Context(), "driver", client.CallOptions{})
						return err
					})
					sent := make(chan error, 1)
					go func() { sent <- finish() }()
					e.wait(after)
					if byID {
						e.endID(user, id)
					} else {
						e.endTag(user, tripTag)
					}
					e.wait(time.Second)
					var calls []*client.Call
					if <-sent == nil {
						calls = append(calls, out)
					}
					if len(rings) > 0 {
						calls = append(calls, <-rings)
					}
					for _, c := range calls {
						if c.State() != client.CallEnded {
							e.t.Fatalf("after %v: the call of the %v is %v", after, c.Side(), c.State())
						}
						end, _ := c.Ended(e.t.Context())
						ends[end.Reason]++
					}
				}
				if len(ends) != 2 || ends[invitation.CallNotAccepted] == 0 || ends[invitation.CallHungUp] == 0 {
					e.t.Errorf("the ends are %v, want both cancels and hang-ups", ends)
				}
			})
		}
	}
}

func TestEndCallsStopsAPushedPhone(t *testing.T) {
	c := newPushCluster(t, session.Multi, func(c *ringfleet.Config) {
		c.Decide = func(context.Context, invitation.Question) (invitation.Decision, error) {
			return invitation.Decision{Allow: true, Tag: tripTag}, nil
		}
	})
	android := c.put("android", pushmock.FCM)
	c.invite(testnode.Dial(t, c.nodes[0], client.Options{User: "alice"}))
	c.mock.Wait(android, 1)
	c.await("", func() string { // a cluster that has just started may ask for a retry
		request := &apipb.EndCallsRequest{User: "bob", Tag: tripTag}
		return call(t, c.nodes[1], "CallService/EndCalls", request, new(apipb.EndCallsResponse)).Code
	})
	if end := c.mock.Wait(android, 2)[1].Payload; end.Kind != push.Close || end.Reason != "CALLER_CANCELED" {
		t.Errorf("the second push is %+v", end)
	}
}

func TestEndCallsSparesOtherCalls(t *testing.T) {
	runEnding(t, "at each stage", func(e *ending) {
		endOthers := func(id invitation.ID) {
			e.expectResponse(e.endTag(e.alice.User(), "trip-8"), 0, 0)
			e.expectResponse(e.endTag("carol", tripTag), 0, 0)
			e.expectResponse(e.endID("carol", id), 0, 0)
			e.expectResponse(e.endID("bob", invitation.NewID(e.alice.User(), "phone", "another")), 0, 0)
			e.expectResponse(e.endID("bob", invitation.ID{}), 0, 0)
		}
		id, finish := e.decideSlowly(e.callBob)
		endOthers(id)
		e.must(finish())
		e.in = <-e.bob.rings
		endOthers(id)
		e.must(e.in.Accept(e.t.Context(), ""))
		e.out.ReportMedia(true)
		e.in.ReportMedia(true)
		e.wait(5 * time.Second)
		endOthers(id)
		e.restartAll()
		e.wait(time.Minute)
		e.expectActive()
	})
}

func TestEndCallsRejectsBadRequests(t *testing.T) {
	runEnding(t, "over HTTP", func(e *ending) {
		id := invitation.NewID("bob", "phone", "k").String()
		for _, r := range []*apipb.EndCallsRequest{
			{Tag: tripTag},
			{User: "bob"},
			{User: "bob", Tag: tripTag, InvitationId: id},
			{User: "bob", InvitationId: "7"},
			{User: "bob", Tag: strings.Repeat("t", invitation.MaxTag+1)},
			{User: "bob", Tag: tripTag, Text: strings.Repeat("t", invitation.MaxEndText+1)},
		} {
			f := call(e.t, e.Nodes()[0], "CallService/EndCalls", r, new(apipb.EndCallsResponse))
			e.same(r.String(), f.Code, "invalid_argument")
		}
	})
}

func TestEndCallsThroughMovesAndRestarts(t *testing.T) {
	t.Parallel()
	inEachWay(t, "ringing, the caller's node is lost", func(e *ending, end func(invitation.ID) *apipb.EndCallsResponse) {
		e.ring()
		e.Kill("a")
		e.wait(15 * time.Second)
		end(e.out.ID())
		e.alice.reconnectTo("c")
		e.alice.Reconnect()
		e.expectCanceled(2*time.Second, e.out, e.in)
	})
	inEachWay(t, "answered, both phones are away", func(e *ending, end func(invitation.ID) *apipb.EndCallsResponse) {
		e.talk(true)
		e.alice.reconnectTo("")
		e.bob.reconnectTo("")
		e.restartAll()
		e.expectResponse(end(e.out.ID()), 0, 0)
		e.wait(time.Second)
		e.restartAll()
		e.alice.reconnectTo("a")
		e.bob.reconnectTo("b")
		e.expectHungUp(25*time.Second, e.out, e.in)
	})
	runEnding(t, "ringing, all nodes restart after the request", func(e *ending) {
		var err error
		slow := invitation.Timers{Expire: 10 * time.Minute, Grace: 10 * time.Minute}
		e.out, err = e.alice.Call(e.t.Context(), "bob", client.CallOptions{Timers: slow})
		e.must(err)
		e.in = <-e.bob.rings
		e.wait(time.Second)
		e.alice.reconnectTo("")
		e.Kill("a")
		e.wait(15 * time.Second)
		e.endTag(e.alice.User(), tripTag)
		e.wait(time.Second)
		e.KillAll()
		e.startAll()
		e.comeBack(e.alice, "a")
		e.expectCanceled(time.Millisecond, e.out, e.in)
	})
	runEnding(t, "being decided, the owner is lost after the request", func(e *ending) {
		_, finish := e.decideSlowly(e.callBob)
		e.endTag(e.alice.User(), tripTag)
		e.Kill("c")
		e.must(finish()) // the send does not wait for the takeover
		e.in = <-e.bob.rings
		e.expectCanceled(15*time.Second, e.out, e.in)
	})
	runEnding(t, "being decided, the call is answered before the takeover", func(e *ending) {
		_, finish := e.decideSlowly(e.callBob)
		e.endTag(e.alice.User(), tripTag)
		e.Kill("c")
		e.must(finish())
		e.in = <-e.bob.rings
		e.must(e.in.Accept(e.t.Context(), ""))
		e.expectHungUp(15*time.Second, e.out, e.in)
	})
	runEnding(t, "the send has asked one owner, and waits for the other", func(e *ending) {
		callee := userOn(e.t, e.Nodes()[0], "b")
		e.wait(time.Minute) // until then a request also asks the former owners of its user
		e.Cut("b")
		defer e.Mend("b")
		sent := make(chan error, 1)
		go func() {
			_, err := e.alice.Call(e.t.Context(), callee, client.CallOptions{})
			sent <- err
		}()
		e.wait(100 * time.Millisecond)
		e.endTag(e.alice.User(), tripTag)
		e.same("the cause", causeOf(<-sent), invitation.EndedByBackEnd)
	})
	inEachWay(t, "the hook refuses the resumed send", func(e *ending, end func(invitation.ID) *apipb.EndCallsResponse) {
		e.ring()
		e.Kill("a")
		e.wait(15 * time.Second)
		e.answerWith(invitation.Decision{})
		end(e.out.ID())
		e.alice.reconnectTo("c")
		e.alice.Reconnect()
		e.expectCanceled(5*time.Second, e.out, e.in)
	})
	runEnding(t, "answered, the user is erased after the request", func(e *ending) {
		e.talk(true)
		e.alice.reconnectTo("")
		e.bob.reconnectTo("")
		e.restartAll()
		e.endTag("bob", tripTag)
		e.wait(time.Second)
		e.erase("bob")
		e.restartAll()
		e.alice.reconnectTo("a")
		e.expectEnd(e.out, 25*time.Second, invitation.CallHungUp)
	})
	for _, answered := range []bool{false, true} {
		runEnding(t, fmt.Sprint("the caller's node stops during the request, answered ", answered), func(e *ending) {
			e.ring()
			if answered {
				e.must(e.in.Accept(e.t.Context(), ""))
			}
			e.wait(15 * time.Second)
			e.alice.reconnectTo("c")
			stopped := e.BeginStop("a", time.Minute)
			request := &apipb.EndCallsRequest{User: "bob", Tag: tripTag, Text: tripText}
			callUntilDone(e.t, func() failure {
				return call(e.t, e.Nodes()[0], "CallService/EndCalls", request, new(apipb.EndCallsResponse))
			})
			if answered {
				e.expectHungUp(5*time.Second, e.out, e.in)
			} else {
				e.expectCanceled(5*time.Second, e.out, e.in)
			}
			e.must(<-stopped)
		})
	}
	for _, hookTakes := range []time.Duration{0, 4 * time.Second} { // a slow hook lets the callee's side bring the terms
		runEnding(t, fmt.Sprint("a later ring outlasts the caller's node, the hook takes ", hookTakes), func(e *ending) {
			e.endTag(e.alice.User(), tripTag)
			e.endTag("bob", tripTag)
			e.ring()
			e.hookTakes.Store(int64(hookTakes))
			e.Kill("a")
			e.wait(15 * time.Second)
			e.alice.reconnectTo("c")
			e.alice.Reconnect()
			e.wait(10 * time.Second)
			e.must(e.in.Accept(e.t.Context(), ""))
			e.wait(5 * time.Second)
			e.expectActive()
		})
	}
}

func TestEndCallsOfTeamsAndGroups(t *testing.T) {
	t.Parallel()
	// talk logs in apps that know groups, and lets the patient call the desk.
	talk := func(e *ending) {
		e.desk = e.plugIn(0, client.Options{User: "desk", Device: "desk", Joinable: true})
		e.patient = e.plugIn(1, client.Options{User: "patient", Device: "phone", Joinable: true})
		e.doctor = e.plugIn(2, client.Options{User: "doctor", Device: "phone", Joinable: true})
		e.atPatient, e.atDesk = e.connect(e.patient, e.desk)
		e.wait(15 * time.Second)
	}
	for name, end := range map[string]func(*ending, invitation.User) *apipb.EndCallsResponse{
		"tag": func(e *ending, user invitation.User) *apipb.EndCallsResponse { return e.endTag(user, tripTag) },
		"id":  func(e *ending, user invitation.User) *apipb.EndCallsResponse { return e.endID(user, e.atDesk.ID()) },
	} {
		runEnding(t, "three members/"+name, func(e *ending) {
			talk(e)
			result := e.add("doctor", client.CallOptions{})
			atDoctor := e.ringing(e.doctor)
			e.must(atDoctor.Accept(e.t.Context(), ""))
			result()
			e.wait(5 * time.Second)
			e.expectResponse(end(e, "doctor"), 1, 0)
			e.expectHungUp(time.Second, e.atDesk, e.atPatient, atDoctor)
		})
		runEnding(t, "three members, one has lost its node/"+name, func(e *ending) {
			talk(e)
			result := e.add("doctor", client.CallOptions{})
			atDoctor := e.ringing(e.doctor)
			e.must(atDoctor.Accept(e.t.Context(), ""))
			result()
			for _, c := range []*client.Call{e.atDesk, e.atPatient, atDoctor} {
				c.ReportMedia(true)
			}
			e.wait(5 * time.Second)
			e.Kill("c")
			e.wait(15 * time.Second)
			e.expectResponse(end(e, "doctor"), 0, 0)
			e.expectHungUp(11*time.Second, e.atDesk, e.atPatient)
		})
		runEnding(t, "an add rings/"+name, func(e *ending) {
			talk(e)
			result := e.add("doctor", client.CallOptions{})
			atDoctor := e.ringing(e.doctor)
			end(e, "patient")
			e.expectHungUp(time.Second, e.atDesk, e.atPatient)
			e.expectCanceled(time.Second, atDoctor)
			result()
		})
		for _, user := range []invitation.User{"patient", "desk"} {
			runEnding(t, fmt.Sprintf("an add is being decided/%s and %s", user, name), func(e *ending) {
				if name == "id" {
					e.tagCalls("")
				}
				talk(e)
				_, finish := e.decideSlowly(func() error {
					_, err := e.atDesk.Add(e.t.Context(), "doctor", client.CallOptions{})
					return err
				})
				end(e, user)
				e.expectHungUp(time.Second, e.atDesk, e.atPatient)
				_ = finish() // the app's Add may have ended with its call
				e.expectSilent(e.doctor.rings)
			})
			runEnding(t, fmt.Sprintf("a transfer rings/%s and %s", user, name), func(e *ending) {
				talk(e)
				e.must(e.atDesk.Transfer(e.t.Context(), "doctor", client.CallOptions{}))
				atDoctor := e.ringing(e.doctor)
				e.wait(15 * time.Second)
				end(e, user)
				e.expectCanceled(time.Second, atDoctor)
				e.expectEnd(e.atPatient, 5*time.Second, invitation.CallHungUp)
				e.expectSilent(e.desk.rings) // the transfer does not return
			})
		}
	}
	for _, byID := range []bool{false, true} {
		runEnding(t, fmt.Sprint("a team rings, by id ", byID), func(e *ending) {
			carol := e.login("carol", "c")
			out, err := e.alice.CallTeam(e.t.Context(), []invitation.User{"bob", "carol"}, client.CallOptions{})
			e.must(err)
			atBob, atCarol := <-e.bob.rings, <-carol.rings
			e.wait(15 * time.Second)
			if byID {
				e.expectResponse(e.endID(e.alice.User(), atCarol.ID()), 0, 2)
			} else {
				e.expectResponse(e.endTag(e.alice.User(), tripTag), 0, 2)
			}
			e.expectCanceled(time.Second, out, atBob, atCarol)
		})
	}
}

func TestEndCallsOfTheAPI(t *testing.T) {
	send := func(e *ending) (*apipb.Invitation, failure) {
		return send(e.t, e.Nodes()[0], &apipb.SendInvitationRequest{Caller: "alarm", Callee: "bob", Key: "k"})
	}
	for _, user := range []invitation.User{"alarm", "bob"} {
		runEnding(t, "being decided/"+string(user), func(e *ending) {
			_, finish := e.decideSlowly(func() error {
				_, f := send(e)
				e.same("the code", f.Code, "permission_denied")
				return nil
			})
			e.endTag(user, tripTag)
			_ = finish()
			e.expectSilent(e.bob.rings)
		})
		runEnding(t, "ringing/"+string(user), func(e *ending) {
			sent, _ := send(e)
			in := <-e.bob.rings
			e.wait(15 * time.Second)
			e.expectResponse(e.endTag(user, tripTag), 0, 1)
			e.expectCanceled(time.Second, in)
			e.same("the reason", lookUp(e.t, e.Nodes()[1], sent.GetId()).GetReason(), clientpb.Reason_REASON_CALLER_CANCELED)
		})
		runEnding(t, "answered/"+string(user), func(e *ending) {
			send(e)
			in := <-e.bob.rings
			e.must(in.Accept(e.t.Context(), ""))
			e.wait(time.Minute)
			e.endTag(user, tripTag)
			e.expectHungUp(time.Second, in)
		})
	}
	runEnding(t, "without the store, it succeeds if it finds the call of an id", func(e *ending) {
		send(e)
		in := <-e.bob.rings
		e.must(in.Accept(e.t.Context(), ""))
		e.wait(time.Minute)
		e.must(e.closeStore())
		e.expectResponse(e.endID("bob", in.ID()), 1, 0)
		e.expectHungUp(time.Second, in)
	})
	runEnding(t, "without the store, it ends what it finds and asks for a repetition", func(e *ending) {
		send(e)
		in := <-e.bob.rings
		e.must(in.Accept(e.t.Context(), ""))
		e.wait(time.Minute)
		e.must(e.closeStore())
		request := &apipb.EndCallsRequest{User: "bob", Tag: tripTag, Text: tripText}
		_, err := e.Nodes()[0].API().EndCalls(e.t.Context(), connect.NewRequest(request))
		e.same("the code", connect.CodeOf(err), connect.CodeUnavailable)
		e.expectHungUp(time.Second, in)
	})
}

func TestEndCallsInGoWithoutAHook(t *testing.T) {
	runLasting(t, "a tag from the API", func(c *ringfleet.Config) { c.Decide = nil }, func(w *lasting) {
		e, api := &ending{office: &office{lasting: w}}, w.Nodes()[1].API()
		for _, key := range []string{"first", "second"} { // the first request spares the second call
			_, err := api.SendInvitation(w.t.Context(), connect.NewRequest(&apipb.SendInvitationRequest{
				Caller: "alarm", Callee: "bob", Key: key, Tag: tripTag,
			}))
			w.must(err)
			in := <-w.bob.rings
			ended, err := api.EndCalls(w.t.Context(), connect.NewRequest(&apipb.EndCallsRequest{User: "alarm", Tag: tripTag}))
			w.must(err)
			e.expectResponse(ended.Msg, 0, 1)
			e.expectCanceled(time.Second, in)
		}
	})
}
