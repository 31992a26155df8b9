package client

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/wire/clienthook"
	"github.com/ringfleet/ringfleet/invitation"
)

// fixture is a client that is logged in to a scriptedNode, in a synctest bubble.
type fixture struct {
	*testing.T
	node     *scriptedNode
	client   *Client
	events   *events
	observed []observation
}

func withClient(t *testing.T, options Options, test func(f *fixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{T: t, node: new(scriptedNode), events: new(events)}
		options.User, options.Device = "alice", "phone"
		options.OnEvent = f.events.add
		options.observer = func(o observation) { f.observed = append(f.observed, o) }
		f.client = New(f.node, options)
		if err := f.client.Login(t.Context()); err != nil {
			t.Fatal(err)
		}
		test(f)
		_ = f.client.Close()
	})
}

func (f *fixture) link() *scriptedLink { return f.node.lastLink() }

// wantEvents waits until all goroutines are blocked, and checks the events of invitations since the last call.
func (f *fixture) wantEvents(want ...EventKind) {
	f.Helper()
	synctest.Wait()
	if got := f.events.kinds(); !slices.Equal(got, want) {
		f.Fatalf("fired %v, want %v", got, want)
	}
}

func (f *fixture) wantViolations(want ...clienthook.Violation) {
	f.Helper()
	synctest.Wait()
	var got []clienthook.Violation
	f.client.mu.Lock() // held while the observer is called
	for _, o := range f.observed {
		if o.Step == clienthook.StepViolation {
			got = append(got, o.Violation)
		}
	}
	f.observed = nil
	f.client.mu.Unlock()
	if !slices.Equal(got, want) {
		f.Fatalf("violations %v, want %v", got, want)
	}
}

func (f *fixture) wantErr(err, want error) {
	f.Helper()
	if !errors.Is(err, want) {
		f.Fatalf("error %v, want %v", err, want)
	}
}

// wantRequest returns the one request that was sent.
func (f *fixture) wantRequest(want protocol.Request) *protocol.Call {
	f.Helper()
	synctest.Wait()
	calls := f.link().takeRequests()
	if len(calls) != 1 || calls[0].Request != want {
		f.Fatalf("sent requests %v, want one %v", calls, want)
	}
	return calls[0]
}

// wantReport returns the one report that was sent.
func (f *fixture) wantReport(want invitation.WordKind) invitation.Word {
	f.Helper()
	synctest.Wait()
	reports := f.link().takeReports()
	if len(reports) != 1 || reports[0].Kind != want {
		f.Fatalf("sent reports %v, want one %v", reports, want)
	}
	return reports[0]
}

// pendingSend sends an invitation to bob, which the test has to answer.
func (f *fixture) pendingSend() (*LocalInvitation, *protocol.Call, chan error) {
	f.Helper()
	l := f.client.NewLocalInvitation("bob")
	result := make(chan error, 1)
	go func() { result <- l.Send(f.Context()) }()
	return l, f.wantRequest(protocol.Send), result
}

// sendInvitation sends an invitation to bob, and answers it with OK.
func (f *fixture) sendInvitation() *LocalInvitation {
	f.Helper()
	l, call, result := f.pendingSend()
	id := invitation.NewID("alice", "phone", call.Key)
	f.link().answer(protocol.Answer{RequestID: call.RequestID, ID: id, Notice: &protocol.Notice{
		ID: id, Side: invitation.Caller, Peer: "bob", Local: invitation.LocalSentToRemote,
	}})
	if err := <-result; err != nil {
		f.Fatal(err)
	}
	return l
}

func (f *fixture) noticeLocal(l *LocalInvitation, n protocol.Notice) {
	n.ID, n.Side, n.Peer = l.ID(), invitation.Caller, "bob"
	f.link().notice(n)
}

// receiveInvitation offers an invitation from bob to the client.
func (f *fixture) receiveInvitation(key string) *RemoteInvitation {
	f.Helper()
	var r *RemoteInvitation
	f.client.OnRemoteInvitation(func(shown *RemoteInvitation) { r = shown })
	id := invitation.NewID("bob", "desk", key)
	f.link().notice(protocol.Notice{
		ID: id, Side: invitation.Callee, Peer: "bob", Content: "lunch?", ChannelID: "room 1",
		Remote: invitation.RemoteInvitationReceived,
	})
	f.wantEvents(RemoteInvitationReceived)
	if report := f.wantReport(invitation.WordSeen); report.ID != id || r == nil {
		f.Fatalf("report %+v, shown %v", report, r)
	}
	return r
}

func (f *fixture) noticeRemote(r *RemoteInvitation, n protocol.Notice) {
	n.ID, n.Side, n.Peer = r.ID(), invitation.Callee, "bob"
	f.link().notice(n)
}

func TestCallerWholeCall(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		l := f.sendInvitation()
		f.wantEvents()
		f.noticeLocal(l, protocol.Notice{Local: invitation.LocalReceivedByRemote})
		f.noticeLocal(l, protocol.Notice{Local: invitation.LocalReceivedByRemote})
		f.wantEvents(LocalInvitationReceivedByPeer)
		f.noticeLocal(l, protocol.Notice{Local: invitation.LocalReceivedByRemote, Confirm: "desk"})
		if report := f.wantReport(invitation.WordConfirmed); report.Named != "desk" {
			f.Fatalf("confirmed %+v", report)
		}
		f.wantErr(l.Cancel(f.Context()), invitation.AlreadyEnd)
		f.noticeLocal(l, protocol.Notice{Local: invitation.LocalAcceptedByRemote, Response: "yes", Verdict: true})
		if report := f.wantReport(invitation.WordDone); report.Local != invitation.LocalAcceptedByRemote {
			f.Fatalf("done %+v", report)
		}
		f.wantEvents(LocalInvitationAccepted)
		if l.State() != invitation.LocalAcceptedByRemote || l.Response() != "yes" {
			f.Fatalf("%v %q", l.State(), l.Response())
		}
		f.wantErr(l.Wait(f.Context()), nil)
		f.noticeLocal(l, protocol.Notice{Local: invitation.LocalAcceptedByRemote, Verdict: true, Settled: true})
		if sent := f.link().takeSent(); len(sent) != 0 || f.client.byID.len() != 0 {
			f.Fatalf("after it was settled: sent %v, kept %d", sent, f.client.byID.len())
		}
		f.wantErr(l.Cancel(f.Context()), invitation.AlreadyEnd)
		f.wantErr(l.Send(f.Context()), invitation.AlreadyEnd)
		f.wantViolations()
	})
}

func TestCalleeWholeCall(t *testing.T) {
	withClient(t, Options{}, func(f *fixture) {
		r := f.receiveInvitation("1")
		if r.Caller() != "bob" || r.Content() != "lunch?" || r.ChannelID() != "room 1" {
			f.Fatalf("%v %q %q", r.Caller(), r.Content(), r.ChannelID())
		}
		result := make(chan error, 1)
		go func() { result <- r.Accept(f.Context(), "yes") }()
		call := f.wantRequest(protocol.Accept)
		if call.ID != r.ID() || call.Response != "yes" || r.State() != invitation.RemoteAcceptSentToLocal {
			f.Fatalf("%+v in %v", call, r.State())
		}
		f.link().answer(protocol.Answer{RequestID: call.RequestID})
		f.wantErr(<-result, nil)
		f.wantErr(r.Accept(f.Context(), ""), invitation.AlreadyAccept)
		f.wantErr(r.Refuse(f.Context(), ""), invitation.AlreadyAccept)
		f.noticeRemote(r, protocol.Notice{Remote: invitation.RemoteAccepted})
		if report := f.wantReport(invitation.WordDone); report.Remote != invitation.RemoteAccepted {
			f.Fatalf("done %+v", report)
		}
		f.wantEvents(RemoteInvitationAccepted)
		f.wantErr(r.Refuse(f.Context(), ""), invitation.AlreadyEnd)
		f.noticeRemote(r, protocol.Notice{Remote: invitation.RemoteAccepted, Settled: true})
		f.wantEvents()
		f.wantViolations()
	})
}
