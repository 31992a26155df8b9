package generator

import (
	"cmp"
	"context"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire"
	"github.com/ringfleet/ringfleet/invitation"
)

// faultyTalk is a carrier that changes the frames of calls, as a node with a fault would.
type faultyTalk struct {
	client.Carrier

	up, down  func(t protocol.Talk) *protocol.Talk // return the frame to pass on, or nil; nil: no change
	staysBusy bool                                 // a user is busy for an hour after the end
}

type faultyLink struct {
	wire.Link
	wire.Receiver

	fault *faultyTalk
}

func (f *faultyTalk) Dial(ctx context.Context, login invitation.Login, r client.Receiver) (client.Link, error) {
	link, err := f.Carrier.Dial(ctx, login, faultyLink{Receiver: wire.ReceiverOf(r), fault: f})
	return faultyLink{Link: wire.LinkOf(link), fault: f}, err
}

func (l faultyLink) Say(up protocol.Up) error {
	if up.Talk != nil && l.fault.up != nil {
		if up.Talk = l.fault.up(*up.Talk); up.Talk == nil {
			return nil
		}
	}
	if l.fault.staysBusy && up.Talk != nil && up.Talk.Leg != nil && up.Talk.Leg.Answered && up.Talk.Leg.End != nil {
		_ = l.Link.Say(protocol.Up{Busy: &invitation.Busy{For: time.Hour}}) // the next Say returns the error, too
	}
	return l.Link.Say(up)
}

func (l faultyLink) Receive(down protocol.Down) {
	if down.Talk != nil && l.fault.down != nil {
		if down.Talk = l.fault.down(*down.Talk); down.Talk == nil {
			return
		}
	}
	l.Receiver.Receive(down)
}

func TestTalksAreJudged(t *testing.T) {
	for name, test := range map[string]struct {
		mix   string
		fault faultyTalk
		want  string // in the output; "": no violation
	}{
		"no fault": {},
		"quiet":    {mix: "quiet-talk=1,accept=1"},
		"groups":   {mix: "meet-4=1,meet-16=1"},
		"a ghost stays": {mix: "meet-4=1", want: "in a call of 3", fault: faultyTalk{
			down: func(t protocol.Talk) *protocol.Talk {
				left := func(m invitation.Member) bool { return m.State == invitation.MemberLeft }
				if v := t.View; v != nil && v.End == nil && v.Roster != nil && slices.ContainsFunc(v.Roster.Members, left) {
					return nil
				}
				return &t
			},
		}},
		"a message is repeated": {want: `has received "1" as message 2`, fault: faultyTalk{
			down: func(t protocol.Talk) *protocol.Talk {
				if t.Message != nil && t.Message.Seq == 2 {
					t.Message = new(*t.Message)
					t.Message.Text = "1"
				}
				return &t
			},
		}},
		"a message is lost": {want: "are not acknowledged", fault: faultyTalk{
			down: func(t protocol.Talk) *protocol.Talk {
				if t.Message != nil && t.Message.Seq == 2 {
					return nil
				}
				return &t
			},
		}},
		"the hang-up is lost": {want: "has no end after the hang-up", fault: faultyTalk{
			up: func(t protocol.Talk) *protocol.Talk {
				if t.Leg != nil && t.Leg.End != nil {
					return nil
				}
				return &t
			},
		}},
		"the hang-up becomes LOST": {want: "has ended as LOST", fault: faultyTalk{
			down: func(t protocol.Talk) *protocol.Talk {
				if t.View != nil && t.View.End != nil {
					t.View = new(*t.View)
					t.View.End = &protocol.CallEnd{Reason: invitation.CallLost, By: invitation.Caller}
				}
				return &t
			},
		}},
		"nobody is busy": {want: "is not busy during the call", fault: faultyTalk{
			up: func(t protocol.Talk) *protocol.Talk {
				if t.Leg != nil {
					t.Leg = new(*t.Leg)
					t.Leg.Busy = false
				}
				return &t
			},
		}},
		"everybody stays busy": {want: "is still busy", fault: faultyTalk{staysBusy: true}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				test.fault.Carrier = startNodes(t, []string{"a"}, "")[0]
				res, out := runOn(t, &test.fault, "--users", "4", "--rate", "10", "--calls", "8", "--seed", "1",
					"--mix", cmp.Or(test.mix, "talk=1,long-talk=1"))
				broken := res.Violations+res.Failed+res.Errors > 0
				if broken != (test.want != "") || !strings.Contains(out, test.want) || res.Completed != 8 {
					t.Errorf("want %q, got\n%s", test.want, out)
				}
			})
		})
	}
}

// lateCancels is a carrier that tells one user late that an invitation to that user was canceled.
type lateCancels struct {
	client.Carrier
	wire.Receiver

	suffix string // of the user's name
}

func (l lateCancels) Dial(ctx context.Context, login invitation.Login, r client.Receiver) (client.Link, error) {
	if strings.HasSuffix(string(login.User), l.suffix) {
		r = lateCancels{Receiver: wire.ReceiverOf(r)}
	}
	return l.Carrier.Dial(ctx, login, r)
}

func (l lateCancels) Receive(down protocol.Down) {
	if down.Notice != nil && down.Notice.Remote == invitation.RemoteCanceled {
		time.AfterFunc(500*time.Millisecond, func() { l.Receiver.Receive(down) })
		return
	}
	l.Receiver.Receive(down)
}

// TestPairWaitsForItsProbes lets the probe after a call ring on at one of the two users. If the pair made its next call
// meanwhile, the caller's client would accept the probe instead of sending an invitation.
func TestPairWaitsForItsProbes(t *testing.T) {
	for side, suffix := range map[string]string{"caller": "-0", "callee": "-1"} {
		t.Run(side, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				node := lateCancels{Carrier: startNodes(t, []string{"a"}, "")[0], suffix: suffix}
				res, out := runOn(t, node, "--users", "2", "--concurrency", "1", "--calls", "8", "--mix", "talk=1")
				if res.Completed != 8 || res.Violations+res.Failed+res.Errors > 0 {
					t.Errorf("want 8 completed calls, got\n%s", out)
				}
			})
		})
	}
}

// TestUnsentCallFails lets the callee ring the caller first, so that the caller's client accepts instead of sending.
func TestUnsentCallFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := startNodes(t, []string{"a"}, "")[0]
		o, err := parseOptions(strings.Fields("--target a --users 2 --rate 1 --mix talk=1"), io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		o.platform = func(Connection) client.Carrier { return node }
		r := newRun(o, io.Discard)
		if err := r.connect(t.Context()); err != nil {
			t.Fatal(err)
		}
		if err := r.users[1].client.NewLocalInvitation(r.users[0].name).Send(t.Context()); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		r.begin = time.Now()
		r.makeCall(t.Context(), attempt{draw: 1, scenario: scenarioNamed("talk"), intended: r.begin})
		r.judging.Wait()
		r.disconnect()
		if r.failed["talk: was not sent, because the caller's client already had a call with the callee"] != 1 {
			t.Errorf("the failed calls are %v", r.failed)
		}
	})
}
