package client

import (
	"context"
	"crypto/rand"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/device"
	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
)

// LocalInvitation is an invitation that this client sends. Make one with [Client.NewLocalInvitation], one per call,
// because it can be sent only once. All methods are safe for concurrent use, and may be called from callbacks.
type LocalInvitation struct {
	common
	machine           device.Local
	timers            *invitation.Timers // nil: the node's defaults apply
	key               string             // the send key of the last Send
	cancel            *pending           // the unanswered cancel
	resumedSend       *pending           // the unanswered send of resumeSend
	group             *GroupInvitation   // nil: none
	round             int32              // how often the group has called this callee before
	answeredElsewhere bool               // another callee of the group has accepted, or the group has joined a call

	important bool
	overdue   bool // the client has slept for longer than the time for a response (sleep.go)

	profile         *invitation.Profile // see SetProfile
	adds            *protocol.Addition  // nil: it does not lead into a group call
	address         *protocol.Address   // from the node's rejection of the last Send; see redirect.go
	onCalleeOffline func(offline bool)
}

// NewLocalInvitation returns an invitation to callee that is not sent yet, in state IDLE. It does not contact the node.
// Send checks whether callee is a well-formed user id.
func (c *Client) NewLocalInvitation(callee invitation.User) *LocalInvitation {
	l := &LocalInvitation{common: common{c: c, side: invitation.Caller, peer: callee}}
	l.local = l
	return l
}

// Callee returns the user whom the invitation calls.
func (l *LocalInvitation) Callee() invitation.User { return l.peer }

// SetContent sets the text that is shown to the callee, at most [invitation.MaxContent] bytes of UTF-8. After Send it
// returns ALREADY_SENT and changes nothing.
func (l *LocalInvitation) SetContent(content string) error {
	return l.set(func() { l.content = content })
}

// SetChannelID sets the name of the media channel, at most [invitation.MaxChannel] bytes of UTF-8. The system carries
// it and does not interpret it. After Send it returns ALREADY_SENT and changes nothing.
func (l *LocalInvitation) SetChannelID(channel string) error {
	return l.set(func() { l.channelID = channel })
}

// SetTimers sets time limits for this invitation, each from [invitation.MinTimer] to [invitation.MaxTimer]. Zero fields
// use the node's defaults. After Send it returns ALREADY_SENT and changes nothing.
func (l *LocalInvitation) SetTimers(t invitation.Timers) error {
	return l.set(func() { l.timers = &t })
}

// SetKey sets the send key, for a program that may have to send the same invitation again after a restart. The id of an
// invitation is derived from the user, the device and the key. The key must satisfy [invitation.ValidKey], and must not
// be used for another invitation of this device. The default is a new random key for each Send. After Send it returns
// ALREADY_SENT and changes nothing.
func (l *LocalInvitation) SetKey(key string) error {
	return l.set(func() { l.key, l.keySet = key, true })
}

// SetImportant lets the invitation ring even if the callee is busy; see [Client.SetBusy]. It is for back ends: a node
// accepts it only from clients in its own process, and ignores it from other clients. After Send it returns
// ALREADY_SENT and changes nothing.
func (l *LocalInvitation) SetImportant() error {
	return l.set(func() { l.important = true })
}

// SetVideo tells the callee that this is a video call. After Send it returns ALREADY_SENT and changes nothing.
func (l *LocalInvitation) SetVideo() error {
	return l.set(func() { l.video = true })
}

// SetProfile sets the caller's name and picture for this invitation. Like [LocalInvitation.SetImportant], it has an
// effect only for clients in the node's process. After Send it returns ALREADY_SENT and changes nothing.
func (l *LocalInvitation) SetProfile(p invitation.Profile) error {
	return l.set(func() { l.profile = p.Clean().OrNil() })
}

func (l *LocalInvitation) set(do func()) error {
	l.c.mu.Lock()
	defer l.c.mu.Unlock()
	if l.list != nil || l.machine.State() != invitation.LocalIdle {
		return invitation.AlreadySent
	}
	do()
	return nil
}

// State returns the state of the invitation. It is IDLE until the node has accepted the send.
func (l *LocalInvitation) State() invitation.LocalState {
	l.c.mu.Lock()
	defer l.c.mu.Unlock()
	return l.machine.State()
}

// Code returns why the invitation is in FAILURE, else OK.
func (l *LocalInvitation) Code() invitation.LocalError {
	l.c.mu.Lock()
	defer l.c.mu.Unlock()
	return l.machine.Code()
}

// Response returns the callee's response, "" before the invitation is accepted or refused.
func (l *LocalInvitation) Response() string {
	l.c.mu.Lock()
	defer l.c.mu.Unlock()
	return l.machine.Response()
}

// CalleeOffline reports whether the callee has no connected device, according to the node's last view. It is known once
// Send has returned, and changes while the invitation is SENT_TO_REMOTE, because a device that connects in time still
// rings. In other states it is false.
func (l *LocalInvitation) CalleeOffline() bool {
	l.c.mu.Lock()
	defer l.c.mu.Unlock()
	return l.offline && l.machine.State() == invitation.LocalSentToRemote
}

// OnCalleeOffline sets the function that is called with each new value of [LocalInvitation.CalleeOffline], until the
// invitation has ended. It is called like the other callbacks, but the change is not an [Event]. Set it before Send to
// miss no change.
func (l *LocalInvitation) OnCalleeOffline(f func(offline bool)) {
	l.c.mu.Lock()
	defer l.c.mu.Unlock()
	l.onCalleeOffline = f
}

// Send sends the invitation and returns when the node has accepted it; the events follow. While the
// client is reconnecting, and while the node is busy (UNAVAILABLE), Send waits.
//
// After INVALID_ARGUMENT, LIMIT_EXCEEDED (possibly as a [*RetryError]) or FORBIDDEN, the invitation is IDLE and may be
// sent again. The other errors are ALREADY_END and ALREADY_SENT, which is also returned if the key from SetKey belongs
// to another invitation. Without a session the invitation ends with a LocalInvitationFailure of code NOT_LOGGED_IN, and
// Send returns [ErrNotLoggedIn].
//
// If ctx is done first, Send returns an error that wraps the error of ctx. If it wraps UNAVAILABLE too, nothing was
// sent. Otherwise the node may still accept the invitation: the client repeats the request, and an event reports the
// result, which may be [RequestRejected]. To make sure that it does not ring, Cancel it.
func (l *LocalInvitation) Send(ctx context.Context) error {
	if err := context.Cause(ctx); err != nil {
		return err
	}
	c := l.c
	if err := c.lockToInvite(ctx); err != nil {
		return err
	}
	w, err := l.beginSend()
	c.unlockAndFlush()
	if err == nil {
		_, err = c.awaitAnswer(ctx, w)
	}
	return err
}

// beginSend sends the invitation. The caller waits for the answer with awaitAnswer.
func (l *LocalInvitation) beginSend() (*waiter, error) {
	c := l.c
	if err := c.checkSend(l); err != nil {
		return nil, err
	}
	if _, err := l.machine.Send(); err != invitation.OK {
		return nil, err
	}
	c.checkClock()
	c.live.push(&l.common)
	if l.group == nil { // a group checks for crossing calls once all its invitations have begun
		c.findCrossing(&l.common)
	}
	if !l.keySet {
		l.key = rand.Text()
	}
	p := &pending{inv: &l.common, call: l.newSend()}
	w := c.addWaiter(p)
	c.startRequest(p)
	return w, nil
}

// newSend returns the request that sends the invitation.
func (l *LocalInvitation) newSend() protocol.Call {
	call := protocol.Call{
		Request: protocol.Send, Key: l.key, Callee: l.peer, Content: l.content, ChannelID: l.channelID, Timers: l.limits(),
		Important: l.important, Video: l.video, Profile: l.profile.OrZero(), Adds: l.adds,
		FollowsAddress: l.branch != nil && l.group == nil,
	}
	if l.group != nil {
		call.Group, call.Conference = l.group.name, l.group.open && l.adds == nil
		call.Grant = l.group.grant
	}
	return call
}

// updateCalleeOffline copies CalleeOffline from a notice that the machine has handled, and queues an event for a
// change.
func (l *LocalInvitation) updateCalleeOffline(n *protocol.Notice) {
	state := l.machine.State()
	offline := state == invitation.LocalSentToRemote && n.CalleeOffline
	if offline == l.offline {
		return
	}
	l.offline = offline
	if l.onCalleeOffline != nil && !l.offlineQueued && !state.Terminal() {
		l.offlineQueued = true
		eventBatches.add(&l.c.events, Event{Kind: calleeOffline, Local: l})
	}
}

// offlineHandler returns the function for a calleeOffline event; nil if the value has not changed since the last one.
func (l *LocalInvitation) offlineHandler() func(Event) {
	f, offline := l.onCalleeOffline, l.offline
	l.offlineQueued = false
	if f == nil || l.terminal() || offline == l.offlineReported {
		return nil
	}
	l.offlineReported = offline
	return func(Event) { f(offline) }
}

// limits returns the time limits that were set.
func (l *LocalInvitation) limits() invitation.Timers {
	if l.timers == nil {
		return invitation.Timers{}
	}
	return *l.timers
}

// checkSend performs the checks of Send that the client can do without the node.
func (c *Client) checkSend(l *LocalInvitation) error {
	if c.phase == closed {
		return ErrClosed
	}
	if l.list != nil || l.machine.State() != invitation.LocalIdle {
		return nil // the machine returns the right error
	}
	terms := protocol.Terms{
		Caller: c.user, Callee: l.peer, Content: l.content, ChannelID: l.channelID, Timers: l.limits(),
	}
	if err := checkTerms(&terms); err != nil {
		return err
	}
	if l.keySet { // the node closes a connection that sends invalid UTF-8
		if err := checkKey(l.key); err != nil {
			return err
		}
	}
	if c.loggingOut || c.phase == idle || c.phase == connecting {
		l.endedLocally = true
		c.applyOutput(&l.common, l.machine.NotLoggedIn())
		return ErrNotLoggedIn
	}
	if !c.hasRoom() {
		return callError(invitation.LimitExceeded, 0, invitation.ClientLimit.Refusal())
	}
	return nil
}

// Cancel withdraws the invitation and returns when the node has answered. If it returns nil, a LocalInvitationCanceled
// event follows or was already delivered.
//
// If no node can have received the send, for example without a connection, the client drops it. The invitation then
// ends as canceled without an id, and both Send and Cancel return nil. An invitation with a key from SetKey is still
// sent and then canceled, because an earlier process may have sent it.
//
// The error is NOT_STARTED before Send, or if the node rejects the send. It is ALREADY_END if the invitation has ended
// or this device has confirmed an accept. In that case the terminal event follows or was already delivered. If ctx is
// done first, the invitation may still be canceled, because the client repeats the request.
func (l *LocalInvitation) Cancel(ctx context.Context) error {
	if err := context.Cause(ctx); err != nil {
		return err
	}
	c := l.c
	c.mu.Lock()
	if c.phase == closed {
		c.unlockAndFlush()
		return ErrClosed
	}
	if err := l.withdraw(false); err != invitation.OK {
		c.unlockAndFlush()
		return err
	}
	w := c.addWaiter(l.cancel)
	c.unlockAndFlush()
	_, err := c.awaitAnswer(ctx, w)
	return err
}

// withdraw asks the node to cancel the invitation. elsewhere means that the caller is in a call through another
// invitation.
func (l *LocalInvitation) withdraw(elsewhere bool) invitation.CallError {
	out, err := l.machine.Cancel()
	if err != invitation.OK {
		return err
	}
	if l.cancel == nil {
		l.cancel = &pending{inv: &l.common}
		l.cancel.call.Request, l.cancel.call.Elsewhere = protocol.Cancel, elsewhere
	}
	if out.Request == protocol.Cancel {
		l.c.sendDeferredCancel(&l.common)
	} else { // the timer calls dropCanceledSend, because the callers of withdraw expect the invitation to stay live
		l.c.armTimer(l.c.now())
	}
	return invitation.OK
}

// hasOwnKey reports whether the program has chosen the key. An earlier process may have sent such an invitation.
func (l *LocalInvitation) hasOwnKey() bool {
	if l.group != nil {
		return l.group.keySet
	}
	return l.keySet
}

// sendDeferredCancel sends a cancel that waited for the invitation's id.
func (c *Client) sendDeferredCancel(inv *common) {
	p := inv.local.cancel
	if p == nil || p.call.RequestID != 0 { // there is no cancel, or it was already sent
		return
	}
	p.call.ID = inv.id()
	c.startRequest(p)
}

// resolveDeferredCancel is called when the invitation ends. It resolves a cancel that was not sent because the
// invitation had no id yet. A cancel that was sent gets its answer from the node.
func (c *Client) resolveDeferredCancel(inv *common) {
	if inv.local == nil || inv.local.cancel == nil || inv.local.cancel.call.RequestID != 0 {
		return
	}
	err := invitation.AlreadyEnd
	if inv.local.machine.State() == invitation.LocalCanceled && inv.local.machine.Reason() == invitation.CallerCanceled {
		err = invitation.OK
	}
	c.resolve(inv.local.cancel, err.Err())
}

// ID returns the invitation's id; zero before the node has accepted the send.
func (inv *common) ID() invitation.ID {
	inv.c.mu.Lock()
	defer inv.c.mu.Unlock()
	return inv.id()
}

// Reason returns the detailed reason for the outcome, or NoReason while the invitation is live.
func (inv *common) Reason() invitation.Reason {
	inv.c.mu.Lock()
	defer inv.c.mu.Unlock()
	return inv.reason()
}

func (inv *common) reason() invitation.Reason {
	if inv.local != nil {
		return inv.local.machine.Reason()
	}
	return inv.remote.machine.Reason()
}

// Content returns the text that the caller set.
func (inv *common) Content() string {
	inv.c.mu.Lock()
	defer inv.c.mu.Unlock()
	return inv.content
}

// ChannelID returns the name of the media channel that the caller set.
func (inv *common) ChannelID() string {
	inv.c.mu.Lock()
	defer inv.c.mu.Unlock()
	return inv.channelID
}

// PeerProfile returns the other user's name and picture, as far as they are known. A caller learns them when a
// connected device of the callee rings.
func (inv *common) PeerProfile() invitation.Profile {
	inv.c.mu.Lock()
	defer inv.c.mu.Unlock()
	return inv.peerProfile.OrZero()
}

// Video reports whether the caller wants a video call.
func (inv *common) Video() bool {
	inv.c.mu.Lock()
	defer inv.c.mu.Unlock()
	return inv.video
}

// Remaining returns the time until the current state times out; 0 if it is not known.
func (inv *common) Remaining() time.Duration {
	inv.c.mu.Lock()
	defer inv.c.mu.Unlock()
	if inv.deadline == 0 || inv.terminal() {
		return 0
	}
	return max(inv.deadline-inv.c.now(), 0)
}

// OnEvent sets the function that is called for each event of this invitation from now on, before the client's OnEvent
// function. Set it before Send, or in [Client.OnRemoteInvitation], to miss none. See the package's doc for where
// callbacks run.
func (inv *common) OnEvent(f func(Event)) {
	inv.c.mu.Lock()
	defer inv.c.mu.Unlock()
	inv.on = f
}

// closedChan is a closed channel.
var closedChan = func() chan struct{} {
	done := make(chan struct{})
	close(done)
	return done
}()

// Done returns a channel that is closed when the invitation has ended, which may be before the terminal event is
// delivered. It stays open for an invitation that is never sent, and for one that is live when the client is closed.
func (inv *common) Done() <-chan struct{} {
	inv.c.mu.Lock()
	defer inv.c.mu.Unlock()
	switch {
	case inv.terminal():
		return closedChan
	case inv.done == nil:
		inv.done = make(chan struct{})
	}
	return inv.done
}

// Wait waits until the invitation has ended; then see State, Code and Reason. The error is the error of ctx, or
// [ErrClosed].
func (inv *common) Wait(ctx context.Context) error {
	done := inv.Done()
	select {
	case <-done:
		return nil
	default:
	}
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-inv.c.whenClosed():
		return ErrClosed
	}
}
