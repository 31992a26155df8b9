package generator

import (
	"strings"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/load/faults"
	"github.com/ringfleet/ringfleet/internal/wire/clienthook"
	"github.com/ringfleet/ringfleet/internal/wire/inspect"
	"github.com/ringfleet/ringfleet/invitation"
)

// The ids of the invitations in the histories.
var firstID, secondID = invitation.ID{1}, invitation.ID{2}

// notice makes the observation of a state that a side was told, with the time that remains.
func notice(at time.Duration, side invitation.Side, ringing bool, remaining time.Duration) inspect.Observation {
	n := &protocol.Notice{ID: firstID, Side: side, Remaining: remaining}
	switch {
	case side == invitation.Callee:
		n.Remote, n.Content = invitation.RemoteInvitationReceived, "content"
	case ringing:
		n.Local = invitation.LocalReceivedByRemote
	default:
		n.Local = invitation.LocalSentToRemote
	}
	return inspect.Observation{Step: clienthook.StepNoticed, At: epoch.Add(at), ID: firstID, Side: side, Notice: n}
}

// fault returns a fault that began and ended at times after the epoch.
func fault(kind faults.Kind, began, ended time.Duration) faults.Record {
	return faults.Record{
		Fault: faults.Fault{N: 1, Kind: kind}, Node: "a", Began: epoch.Add(began), Ended: epoch.Add(ended),
	}
}

// judged judges a history under faults, some time after its end.
func judged(s *scenario, records []faults.Record, observed ...inspect.Observation) *history {
	h := &history{scenario: s, timers: s.timers.Or(invitation.DefaultTimers), content: "content"}
	h.noteSent(epoch)
	for _, o := range observed {
		side := o.Side
		if o.Step == clienthook.StepEvent {
			side = invitation.Caller
			if o.Event >= client.RemoteInvitationReceived {
				side = invitation.Callee
			}
			o.ID, o.Side = firstID, side
		}
		h.observe(side, o)
	}
	now := epoch.Add(time.Hour)
	cond := conditions{now: now}
	for i := range records {
		cond.faults = append(cond.faults, &records[i])
	}
	h.finish(now, cond)
	return h
}

// TestSurvivalBites shows that the generator checks what an invitation must keep: its id, its content, its deadlines,
// and that it can be answered. It also shows that a fault excuses only what the contract allows.
func TestSurvivalBites(t *testing.T) {
	const (
		caller, callee = invitation.Caller, invitation.Callee
		s              = time.Second
	)
	shown, ringing := told(0, client.RemoteInvitationReceived), told(0, client.LocalInvitationReceivedByPeer)
	ends := func(at time.Duration) []inspect.Observation {
		return []inspect.Observation{told(at, client.RemoteInvitationAccepted), told(at, client.LocalInvitationAccepted)}
	}
	expires := func(at time.Duration) []inspect.Observation {
		return []inspect.Observation{told(at, client.LocalInvitationFailure), told(at, client.RemoteInvitationFailure)}
	}
	kinds := []inspect.Observation{told(2*s, client.LocalInvitationCanceled), told(2*s, client.RemoteInvitationRefused)}
	accepts := []inspect.Observation{{Step: clienthook.StepRequested, Request: protocol.Accept, Side: callee, At: epoch}}
	answered := []inspect.Observation{
		accepts[0], {Step: clienthook.StepAnswered, Request: protocol.Accept, Side: callee, At: epoch},
	}
	noCaller := func(at time.Duration) []inspect.Observation {
		o := told(at, client.RemoteInvitationFailure)
		o.RemoteCode, o.Reason = invitation.RemoteLocalOffline, invitation.CallerOffline
		return []inspect.Observation{told(s, client.LocalInvitationCanceled), o}
	}
	otherID, otherContent := notice(2*s, callee, true, 58*s), notice(2*s, callee, true, 58*s)
	otherID.ID, otherContent.Notice.Content = secondID, "contents"
	accept, expire, race := scenarioNamed("accept"), scenarioNamed("long-expire"), scenarioNamed("race")
	kill, cut := []faults.Record{fault(faults.Kill, s, 2*s)}, []faults.Record{fault(faults.Partition, s, 21*s)}
	for _, test := range []struct {
		name   string
		s      *scenario
		faults []faults.Record
		middle []inspect.Observation
		end    []inspect.Observation
		want   string // part of the violation; "" if there is none
		allow  bool   // by a fault
	}{
		{
			"kept over a kill", accept, kill,
			[]inspect.Observation{notice(0, caller, true, 60*s), notice(20*s, caller, true, 40*s)},
			ends(21 * s), "", false,
		},
		{"another id", accept, kill, []inspect.Observation{otherID}, ends(3 * s), "P6", false},
		{"another content", accept, kill, []inspect.Observation{otherContent}, ends(3 * s), "P6", false},
		{
			"a deadline restarted in the caller's view", accept, kill,
			[]inspect.Observation{notice(20*s, caller, true, 60*s)},
			ends(21 * s), "P6", false,
		},
		{
			"a deadline restarted in the callee's view", accept, kill,
			[]inspect.Observation{notice(20*s, callee, true, 60*s)},
			ends(21 * s), "P6", false,
		},
		{
			"a deadline too soon", accept, kill,
			[]inspect.Observation{notice(10*s, caller, true, 20*s)},
			ends(11 * s), "P6",
			false,
		},
		{
			"a notice that was under way during a cut", accept, cut,
			[]inspect.Observation{notice(15*s, caller, true, 50*s)},
			ends(16 * s), "", false,
		},
		{
			"the same without a cut", accept, nil,
			[]inspect.Observation{notice(15*s, caller, true, 50*s)},
			ends(16 * s), "P6",
			false,
		},
		{
			"back after the deadline", accept, nil,
			[]inspect.Observation{notice(70*s, caller, true, time.Millisecond)},
			ends(70 * s), "", false,
		},
		{
			"expired right after the takeover", expire,
			[]faults.Record{fault(faults.Kill, 11*s, 12*s)},
			nil, expires(17 * s),
			"", false,
		},
		{
			"expired later than that", expire,
			[]faults.Record{fault(faults.Kill, 11*s, 12*s)},
			nil, expires(18 * s), "P2",
			false,
		},
		{
			"expired late, with a drain", expire,
			[]faults.Record{fault(faults.Drain, 11*s, 12*s)},
			nil, expires(14 * s), "P2",
			false,
		},
		{
			"expired late, the fault came after", expire,
			[]faults.Record{fault(faults.Kill, 14*s, 15*s)},
			nil, expires(15 * s),
			"P2", false,
		},
		{"expired though it was to be accepted", accept, kill, nil, expires(60 * s), "P5", false},
		{
			"canceled though it was to be accepted", accept, kill, nil,
			[]inspect.Observation{told(3*s, client.LocalInvitationCanceled), told(3*s, client.RemoteInvitationCanceled)},
			"P5",
			false,
		},
		{
			"it ran out during the takeover", accept,
			[]faults.Record{fault(faults.Kill, 58*s, 59*s)},
			nil, expires(61 * s), "",
			true,
		},
		{"two kinds of no call, apart", race, cut, nil, kinds, "", true},
		{"two kinds of no call, together", race, nil, nil, kinds, "P1", false},
		{
			"accepted on one side, apart", race, cut, nil,
			[]inspect.Observation{told(2*s, client.LocalInvitationCanceled), told(2*s, client.RemoteInvitationAccepted)},
			"P1",
			false,
		},
		{"a lost accept ends with the ringing", race, kill, accepts, noCaller(60 * s), "", true},
		{"a lost accept ends later", race, kill, accepts, noCaller(70 * s), "P2", true},
		{"an answered accept ends with the ringing", race, kill, answered, noCaller(60 * s), "P2", true},
		{"no end, though there was a fault", accept, kill, nil, nil, "P2", false},
	} {
		observed := append([]inspect.Observation{shown, ringing}, test.middle...)
		h := judged(test.s, test.faults, append(observed, test.end...)...)
		broken := strings.Join(h.violations, "; ")
		if test.want == "" && broken != "" || !strings.Contains(broken, test.want) || (h.allowed != "") != test.allow {
			t.Errorf("%s: broken is %q, want %q; allowed is %q\n%v", test.name, broken, test.want, h.allowed, h)
		}
	}
}

// TestStalled follows a user whose node pauses, both when the user notices and when it does not.
func TestStalled(t *testing.T) {
	at := func(s int) time.Time { return epoch.Add(time.Duration(s) * time.Second) }
	var a absences
	a.stall(at(10))
	a.unstall(at(12))
	if got := a.during(at(0), at(100)); got.times != 1 || got.total != 2*time.Second {
		t.Errorf("stalled for 2 s: %+v", got)
	}
	a.stall(at(20))
	a.begin(at(26)) // it has noticed
	a.unstall(at(27))
	if known := a.lasting(at(28)); known != 2*time.Second {
		t.Errorf("it has known for %v", known)
	}
	known, was := a.end(at(29))
	if got := a.during(at(15), at(100)); !was || known != 3*time.Second || got.times != 1 || got.longest != 9*time.Second {
		t.Errorf("stalled, then away: %+v, %v", got, known)
	}
}

func TestOnlyAFaultThatTouchesACallExcusesIt(t *testing.T) {
	cut := fault(faults.Partition, 55*time.Second, 65*time.Second)
	h := &history{timers: invitation.DefaultTimers, offeredAt: epoch}
	for _, touches := range []bool{false, true} {
		cond := conditions{now: epoch.Add(time.Hour), faults: []Fault{&cut}, touches: func(Fault) bool { return touches }}
		if h.expiredInFault(invitation.Expired, cond) != touches || cond.separated(epoch, cond.now) != touches {
			t.Errorf("a fault with touches=%v excuses the call: %v", touches, !touches)
		}
	}
}
