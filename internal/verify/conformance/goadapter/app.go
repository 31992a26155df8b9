package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringfleet/ringfleet/client"
	"github.com/ringfleet/ringfleet/internal/verify/conformance/adapter"
	"github.com/ringfleet/ringfleet/internal/wire/clienthook"
	"github.com/ringfleet/ringfleet/internal/wire/inspect"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/push"
)

// The times that the Go SDK leaves to the program.
const (
	logoutTimeout = 10 * time.Second
	loginInterval = 2 * time.Second // between the logins for a push
)

// An app is one client, together with its invitations and calls, which the runner names by refs.
type app struct {
	host     *host
	name     string
	client   *client.Client
	ctx      context.Context
	commands chan command
	changed  chan struct{} // receives a value when a state may have changed
	missed   atomic.Value  // the result of the last missedCalls
	logouts  atomic.Int64  // a logout stops the logins for an earlier push

	// The observer takes this lock while the client is locked, so code that holds this lock must not call the client.
	connectionMu sync.Mutex
	connection   string

	mu     sync.Mutex
	refs   map[string]any // a *client.Call, or one of the three kinds of invitation
	refOf  map[any]string
	states map[string]*shownState // of what has not ended
}

func newApp(h *host, c command) *app {
	a := &app{
		host: h, name: c.Client, ctx: h.ctx, connection: "disconnected",
		commands: make(chan command, 1024), changed: make(chan struct{}, 1),
		refs: map[string]any{}, refOf: map[any]string{}, states: map[string]*shownState{},
	}
	carrier := &client.WebSocket{URLs: c.URLs}
	if c.Tokens {
		carrier.Token = func(ctx context.Context) (string, error) { return h.token(ctx, a.name) }
	}
	options := inspect.Observed(a.observe, client.Options{
		User: invitation.User(c.User), Device: invitation.Device(c.Device), CallWaiting: c.CallWaiting,
		Profile: invitation.Profile{Name: c.Name, Picture: c.Picture}, Joinable: c.Joinable,
		Groups: c.Groups,
	})
	if h.script != nil {
		fake := network{h.script, a.name}
		carrier.JSON, carrier.NetDial, options.HTTPClient = true, fake.dial, &http.Client{Transport: fake}
	}
	if c.Tunnel {
		a.client = client.New(tunneled(carrier), options)
	} else {
		a.client = client.New(carrier, options)
	}
	a.listen(c.Listen)
	if c.Messages {
		a.client.OnMessage(func(m client.Message) { a.emit(event{Event: "message", From: string(m.From), Text: m.Text}) })
	}
	if c.JoinCrossing {
		a.client.JoinCrossing(a.joined)
	}
	go a.work()
	return a
}

func (a *app) emit(e event) {
	e.Client = a.name
	a.host.emit(e)
}

// work runs the app's commands in their order.
func (a *app) work() {
	for {
		select {
		case c := <-a.commands:
			a.run(c)
			a.showStates()
		case <-a.changed:
			a.showStates()
		case <-a.ctx.Done():
			return
		}
	}
}

// observe reports the events of the session. It does not use OnEvent, because setting that callback makes the client
// show offers.
func (a *app) observe(o inspect.Observation) {
	select {
	case a.changed <- struct{}{}:
	default:
	}
	if o.Step != clienthook.StepEvent {
		return
	}
	switch o.Event {
	case client.SessionConnected:
		a.setConnection("connected", nil)
	case client.SessionReconnecting:
		a.setConnection("reconnecting", o.Err)
	case client.SessionEnded:
		a.setConnection("disconnected", o.Err)
	case client.RemoteInvitationTurnedAway:
		a.emit(event{Event: "turnedAway", Caller: string(o.Peer)})
	default:
	}
}

func (a *app) setConnection(state string, err error) {
	a.connectionMu.Lock()
	defer a.connectionMu.Unlock()
	if state != a.connection {
		a.connection = state
		a.emit(event{Event: "connection", State: state, Code: codeOf(err)})
	}
}

func (a *app) disconnected() bool {
	a.connectionMu.Lock()
	defer a.connectionMu.Unlock()
	return a.connection == "disconnected"
}

func (a *app) login(ctx context.Context) error {
	if a.disconnected() {
		a.setConnection("connecting", nil)
	}
	err := a.client.Login(ctx)
	if errors.Is(err, client.ErrLoggedIn) {
		return nil
	}
	if err != nil {
		a.setConnection("disconnected", err)
	}
	return err
}

// logout ends the session. If the node does not answer in time, it ends the session only in the client.
func (a *app) logout(ctx context.Context) {
	a.logouts.Add(1)
	limited, cancel := context.WithTimeout(a.ctx, logoutTimeout)
	defer cancel()
	loggedOut := begin(limited, a.client.Logout)
	select { // ctx must see a wait only now, when the Logout is under way
	case <-loggedOut.returned:
	case <-ctx.Done():
	}
}

func milliseconds(ms int64) time.Duration { return time.Duration(ms) * time.Millisecond }

func users(names []string) []invitation.User {
	list := make([]invitation.User, len(names))
	for i, name := range names {
		list[i] = invitation.User(name)
	}
	return list
}

// run runs a command, and writes its result at once or when the SDK's method has returned.
func (a *app) run(c command) {
	var (
		result event
		err    error
	)
	switch c.Do {
	case "listen":
		a.listen(c.Listen)
	case "networkChanged":
		a.client.Reconnect()
	case "setBusy":
		err = a.client.SetBusy(milliseconds(c.Ms), c.Response)
	case "invite":
		err = a.invite(c)
	case "inviteGroup":
		err = a.inviteGroup(c)
	case "call":
		a.call(c)
		return
	case "expect":
		result.Ref, err = a.expect(c)
	case "reportMedia", "reportStats", "reportMicrophone", "reportMicrophoneSilence", "hold", "mute", "setCameraOff":
		err = a.setMedia(c)
	case "cancelAdd":
		err = a.cancelAdd(c)
	case "returned":
		result.From, result.Reason, err = a.returned(c)
	case "members":
		result.Members, err = a.members(c)
	case "accept", "refuse", "cancel", "hangUp":
		err = a.act(c)
	default:
		t := begin(a.ctx, func(ctx context.Context) error { return a.request(ctx, c, &result) })
		go func() {
			err := t.wait()
			a.host.finish(c, result, err)
		}()
		return
	}
	a.host.finish(c, result, err)
}

// request runs a command whose result comes when the SDK's method has returned.
func (a *app) request(ctx context.Context, c command, result *event) (err error) {
	switch c.Do {
	case "login":
		err = a.login(ctx)
		result.User = string(a.client.User())
	case "logout":
		a.logout(ctx)
	case "add":
		*result, err = a.add(ctx, c)
	case "transfer":
		err = a.transfer(ctx, c)
	case "takeBack":
		err = a.takeBack(ctx, c)
	case "send":
		result.Delivered, err = a.send(ctx, c)
	case "sendMessage":
		result.Delivered, err = a.client.SendMessage(ctx, invitation.User(c.User), c.Text)
	case "presence":
		result.Presence, err = a.presence(ctx, c.Users)
	case "online":
		result.Online, err = a.online(ctx, c.Users)
	case "setDoNotDisturb":
		err = a.client.SetDoNotDisturb(ctx, milliseconds(c.Ms), c.Response)
	case "doNotDisturb":
		var busy invitation.Busy
		busy, err = a.client.DoNotDisturb(ctx)
		result.RemainingMs, result.Response = float64(busy.For.Milliseconds()), busy.Response
	case "missedCalls":
		var calls []invitation.MissedCall
		calls, err = a.client.UnansweredCalls(ctx)
		for _, m := range calls {
			result.Calls = append(result.Calls, adapter.Listed{
				ID: m.ID.String(), Caller: string(m.Caller), Reason: m.Reason.String(),
				PeerName: m.CallerProfile.Name, PeerPicture: m.CallerProfile.Picture, Video: m.Video, Seen: m.Seen,
				Members: listedMembers(m.Members),
			})
		}
		a.missed.Store(calls)
	case "markMissedCallsSeen":
		calls, _ := a.missed.Load().([]invitation.MissedCall)
		err = a.client.MarkMissedCallsSeen(ctx, calls)
	case "deleteCalls":
		id, _ := invitation.ParseID(c.ID) // the node rejects the zero id
		err = a.client.DeleteCalls(ctx, id)
	case "clearCallLog":
		calls, _ := a.missed.Load().([]invitation.MissedCall)
		err = a.client.ClearCallLog(ctx, calls[0].Ended)
	case "recentCalls":
		var page invitation.HistoryPage
		page, err = a.client.RecentCalls(ctx, c.Next)
		result.Next = page.Next
		for _, past := range page.Calls {
			result.Calls = append(result.Calls, adapter.Listed{
				ID: past.ID.String(), PeerName: past.PeerProfile.Name, PeerPicture: past.PeerProfile.Picture, Video: past.Video,
				Missed: past.Missed, TalkMs: float64(past.Talk.Milliseconds()), Members: listedMembers(past.Members),
			})
		}
	case "ongoingCalls":
		result.Calls, err = a.ongoingCalls(ctx)
	case "iceConfiguration":
		result.RelayOnly, err = a.relayOnly(ctx, c)
	case "join":
		err = a.join(ctx, c)
	case "registerPush":
		err = a.client.RegisterPush(ctx, push.Registration{App: c.App, Token: c.Token, Sandbox: c.Sandbox})
	case "unregisterPush":
		err = a.client.UnregisterPush(ctx, c.App, c.Token)
	default:
		err = fmt.Errorf("%w: %q is unknown", errCommand, c.Do)
	}
	return err
}

func (a *app) online(ctx context.Context, names []string) (map[string]*bool, error) {
	presence, err := a.client.Presence(ctx, users(names)...)
	if err != nil {
		return nil, err
	}
	online := map[string]*bool{}
	for _, name := range names {
		online[name] = nil
		if p := presence[invitation.User(name)]; p != invitation.PresenceUnknown {
			online[name] = new(p == invitation.PresenceOnline)
		}
	}
	return online, nil
}

func (a *app) presence(ctx context.Context, names []string) (map[string]adapter.Presence, error) {
	details, err := a.client.PresenceDetails(ctx, users(names)...)
	words := map[bool]string{true: "yes", false: "no"}
	found := map[string]adapter.Presence{}
	for user, d := range details {
		p := adapter.Presence{Online: "unknown", InCall: "unknown", DoNotDisturb: "unknown"}
		if d.Presence != invitation.PresenceUnknown {
			p.Online = words[d.Presence == invitation.PresenceOnline]
		}
		if d.Activity != nil {
			p.InCall, p.DoNotDisturb = words[d.Activity.InCall], words[d.Activity.DoNotDisturb]
		}
		found[string(user)] = p
	}
	return found, err
}
