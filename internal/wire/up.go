package wire

import (
	"errors"
	"fmt"
	"time"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/invitation"
	"github.com/ringfleet/ringfleet/messages/clientpb"
)

// DecodeUp decodes one frame from a device. Its error wraps [ErrBadFrame].
func DecodeUp(codec Codec, data []byte) (ClientFrame, error) {
	if codec == Binary {
		if frame, ok := decodeFast(data); ok {
			return frame, nil
		}
	}
	return decodeUp(codec, data)
}

// decodeUp is DecodeUp without the fast path for binary frames.
func decodeUp(codec Codec, data []byte) (ClientFrame, error) {
	var f clientpb.ClientFrame
	if err := codec.unmarshal(data, &f); err != nil {
		clean := sanitize(codec, data)
		if clean == nil || codec.unmarshal(clean, &f) != nil {
			return ClientFrame{}, badFrame("%s", plain(err))
		}
	}
	switch m := f.GetFrame().(type) {
	case *clientpb.ClientFrame_Login:
		return loginFrame(m.Login)
	case *clientpb.ClientFrame_Send:
		return callFrame(sendCall(m.Send))
	case *clientpb.ClientFrame_Cancel:
		return callFrame(&protocol.Call{
			Request: protocol.Cancel, RequestID: m.Cancel.GetRequestId(), ID: callID(m.Cancel.GetInvitationId()),
			Elsewhere: m.Cancel.GetAnsweredElsewhere(),
		})
	case *clientpb.ClientFrame_Accept:
		return callFrame(acceptCall(m.Accept))
	case *clientpb.ClientFrame_Refuse:
		return callFrame(&protocol.Call{
			Request: protocol.Refuse, RequestID: m.Refuse.GetRequestId(), ID: callID(m.Refuse.GetInvitationId()),
			Response: m.Refuse.GetResponse(), Busy: m.Refuse.GetBusy(),
		})
	case *clientpb.ClientFrame_Query:
		return callFrame(&protocol.Call{
			Request: protocol.Query, RequestID: m.Query.GetRequestId(), ID: callID(m.Query.GetInvitationId()),
		})
	case *clientpb.ClientFrame_Word:
		return wordFrame(m.Word)
	case *clientpb.ClientFrame_Logout:
		return ClientFrame{Up: protocol.Up{Logout: true}}, nil
	case *clientpb.ClientFrame_Ping:
		number := m.Ping.GetNumber()
		return ClientFrame{Ping: &number}, nil
	case *clientpb.ClientFrame_Renew:
		token := m.Renew.GetToken()
		return ClientFrame{Renew: &token}, nil
	case *clientpb.ClientFrame_Hurry:
		return ClientFrame{Hurry: true}, nil
	case *clientpb.ClientFrame_QueryPresence:
		return presenceQueryFrame(m.QueryPresence)
	case *clientpb.ClientFrame_QueryMissed:
		return missedQueryFrame(m.QueryMissed)
	case *clientpb.ClientFrame_QueryCalls:
		return requestFrame("query for calls", m.QueryCalls.GetRequestId(), CallsQuery{})
	case *clientpb.ClientFrame_Add:
		return addFrame(m.Add)
	case *clientpb.ClientFrame_QueryIce:
		return requestFrame("query for ICE servers", m.QueryIce.GetRequestId(), ICEQuery{})
	case *clientpb.ClientFrame_QueryHistory:
		return historyQueryFrame(m.QueryHistory)
	case *clientpb.ClientFrame_DoNotDisturb:
		return doNotDisturbFrame(m.DoNotDisturb)
	case *clientpb.ClientFrame_RegisterPush:
		return registerPushFrame(m.RegisterPush)
	case *clientpb.ClientFrame_UnregisterPush:
		return unregisterPushFrame(m.UnregisterPush)
	case *clientpb.ClientFrame_CallMessage:
		return callMessageUp(m.CallMessage)
	case *clientpb.ClientFrame_Leg, *clientpb.ClientFrame_PeerMessage, *clientpb.ClientFrame_PeerReceipt:
		return talkUp(&f)
	case *clientpb.ClientFrame_Busy:
		busy := parseBusy(m.Busy)
		return ClientFrame{Up: protocol.Up{Busy: &busy}}, nil
	}
	return ClientFrame{}, badFrame("no frame of protocol version %d is set", ProtocolVersion)
}

func callFrame(c *protocol.Call) (ClientFrame, error) {
	if c.RequestID == 0 {
		return ClientFrame{}, badFrame("%s without a request id", c.Request)
	}
	return ClientFrame{Up: protocol.Up{Call: c}}, nil
}

func wordFrame(m *clientpb.Word) (ClientFrame, error) {
	word := new(invitation.Word)
	if err := parseWord(m, word); err != nil {
		return ClientFrame{}, err
	}
	return ClientFrame{Up: protocol.Up{Word: word}}, nil
}

// callID returns the zero ID for a malformed id.
func callID(text string) invitation.ID {
	id, _ := invitation.ParseID(text) // the zero ID stands for the error
	return id
}

func acceptCall(m *clientpb.Accept) *protocol.Call {
	return &protocol.Call{
		Request: protocol.Accept, RequestID: m.GetRequestId(), ID: callID(m.GetInvitationId()), Response: m.GetResponse(),
	}
}

func sendCall(m *clientpb.Send) *protocol.Call {
	return &protocol.Call{
		Request:    protocol.Send,
		RequestID:  m.GetRequestId(),
		Key:        m.GetKey(),
		Group:      m.GetGroup(),
		Callee:     invitation.User(m.GetCallee()),
		Content:    m.GetContent(),
		ChannelID:  m.GetChannelId(),
		Timers:     parseTimers(m.GetTimers()),
		Resumed:    parseResumed(m.GetResumed()),
		Video:      m.GetVideo(),
		Conference: m.GetConference(),
		Adds:       parseAddition(m),
		Grant:      m.GetGrant(),

		FollowsAddress: m.GetFollowsAddress(),
	}
}

// parseResumed returns nil for nil.
func parseResumed(m *clientpb.Resumed) *protocol.Resumed {
	if m == nil {
		return nil
	}
	r := &protocol.Resumed{
		Local: noState, Remaining: duration(m.GetRemainingMs()), Confirmed: invitation.Device(m.GetConfirmedDevice()),
	}
	if state := m.GetState(); state >= 0 && state < invitation.LocalStates {
		r.Local = invitation.LocalState(state)
	}
	return r
}

// noState stands for any state that a resumed send must not have.
const noState = invitation.LocalFailure

func parseTimers(m *clientpb.Timers) invitation.Timers {
	if m == nil {
		return invitation.Timers{}
	}
	return invitation.Timers{
		NoResponse:   duration(m.GetNoResponseMs()),
		Expire:       duration(m.GetExpireMs()),
		AcceptWindow: duration(m.GetAcceptWindowMs()),
		Grace:        duration(m.GetGraceMs()),
		Linger:       duration(m.GetLingerMs()),
	}
}

func loginFrame(m *clientpb.Login) (ClientFrame, error) {
	if len(m.GetWords()) > invitation.MaxLoginWords {
		return ClientFrame{}, badFrame("login with %d words; at most %d", len(m.GetWords()), invitation.MaxLoginWords)
	}
	if len(m.GetLegs()) > protocol.MaxLoginLegs {
		return ClientFrame{}, badFrame("login with %d legs; at most %d", len(m.GetLegs()), protocol.MaxLoginLegs)
	}
	login := &Login{
		Login: invitation.Login{
			User:   invitation.User(m.GetUser()),
			Device: invitation.Device(m.GetDevice()),
			Resume: m.GetResume(),
			Stamp:  m.GetStamp(),
			Busy:   parseBusy(m.GetBusy()),

			MoreWords:      m.GetMoreWords(),
			MissedWelcomes: m.GetMissedWelcomes(),
			Groups:         m.GetGroups(),
			ObeysRelayOnly: m.GetObeysRelayOnly(),
			Profile:        invitation.Profile{Name: m.GetName(), Picture: m.GetPicture()},
		},
		Token:      m.GetToken(),
		MinVersion: m.GetMinVersion(),
		MaxVersion: m.GetMaxVersion(),
		Heartbeat:  m.GetHeartbeat(),
		Takes:      Takes{Bundles: m.GetTakesBundles(), ICE: m.GetTakesIce()},
		Waits:      m.GetWaits(),
		InCall:     m.GetInCall(),
		Active:     m.GetActive(),
	}
	for _, w := range m.GetWords() {
		if w.GetWord() == nil {
			continue // from a newer version; the version is not negotiated yet
		}
		var word invitation.Word
		if err := parseWord(w, &word); err != nil {
			return ClientFrame{}, err
		}
		login.Words = append(login.Words, word)
	}
	for _, l := range m.GetLegs() {
		leg, err := parseLeg(l)
		if err != nil {
			return ClientFrame{}, err
		}
		login.Legs = append(login.Legs, leg)
	}
	return ClientFrame{Login: login}, nil
}

func parseBusy(m *clientpb.Busy) invitation.Busy {
	return invitation.Busy{For: duration(m.GetRemainingMs()), Response: m.GetResponse()}
}

func busyMessage(b *invitation.Busy) *clientpb.Busy {
	return &clientpb.Busy{RemainingMs: milliseconds(b.For), Response: b.Response}
}

// parseWord decodes a report into w. Its error wraps [ErrBadFrame].
func parseWord(m *clientpb.Word, w *invitation.Word) error {
	id, err := invitation.ParseID(m.GetInvitationId())
	if err != nil {
		return badFrame("word about a malformed invitation id")
	}
	w.ID = id
	switch word := m.GetWord().(type) {
	case *clientpb.Word_Seen:
		w.Side, w.Kind, w.Remaining = invitation.Callee, invitation.WordSeen, duration(word.Seen.GetRemainingMs())
		if accepting := word.Seen.GetAccepting(); accepting != nil {
			w.Kind, w.Response = invitation.WordAccepting, accepting.GetResponse()
		}
		if !invitation.ValidText(w.Response, invitation.MaxResponse) {
			// Nodes reject an accept with this response, so the invitation still rings, for an unknown time.
			w.Kind, w.Response, w.Remaining = invitation.WordSeen, "", 0
		}
		return checkRemaining(w)
	case *clientpb.Word_Sent:
		w.Side, w.Kind, w.Remaining = invitation.Caller, invitation.WordSent, duration(word.Sent.GetRemainingMs())
		return checkRemaining(w)
	case *clientpb.Word_Confirmed:
		w.Side, w.Kind = invitation.Caller, invitation.WordConfirmed
		w.Named = invitation.Device(word.Confirmed.GetCalleeDevice())
		if !w.Named.Valid() {
			return badFrame("word confirmed with a malformed device id")
		}
		return nil
	case *clientpb.Word_LocalDone:
		state := word.LocalDone.GetState()
		w.Side, w.Kind, w.Local = invitation.Caller, invitation.WordDone, invitation.LocalState(state)
		if state < 0 || state >= invitation.LocalStates || !w.Local.Terminal() {
			return badFrame("word local done with state %d, which is not terminal", state)
		}
		return nil
	case *clientpb.Word_RemoteDone:
		state := word.RemoteDone.GetState()
		w.Side, w.Kind, w.Remote = invitation.Callee, invitation.WordDone, invitation.RemoteState(state)
		if state < 0 || state >= invitation.RemoteStates || !w.Remote.Terminal() {
			return badFrame("word remote done with state %d, which is not terminal", state)
		}
		return nil
	}
	return badFrame("word of no kind of protocol version %d", ProtocolVersion)
}

// checkRemaining returns an error for a remaining time above the longest timer.
func checkRemaining(w *invitation.Word) error {
	if w.Remaining > invitation.MaxTimer {
		return badFrame("word %s with %d ms that remain", w.Kind, w.Remaining.Milliseconds())
	}
	return nil
}

// EncodeUp appends one frame from a device to buf. The error for a text that is not UTF-8 wraps
// [invitation.InvalidArgument]; any other error is a bug of the caller.
func EncodeUp(buf []byte, codec Codec, f ClientFrame) ([]byte, error) {
	var m clientpb.ClientFrame
	switch {
	case f.Login != nil:
		login, err := loginMessage(f.Login)
		if err != nil {
			return buf, err
		}
		m.Frame = &clientpb.ClientFrame_Login{Login: login}
	case f.Up.Call != nil:
		if err := setCall(&m, f.Up.Call); err != nil {
			return buf, err
		}
	case f.Up.Word != nil:
		word, err := wordMessage(*f.Up.Word)
		if err != nil {
			return buf, err
		}
		m.Frame = &clientpb.ClientFrame_Word{Word: word}
	case f.Up.Busy != nil:
		m.Frame = &clientpb.ClientFrame_Busy{Busy: busyMessage(f.Up.Busy)}
	case f.Up.Talk != nil:
		if err := setTalkUp(&m, f.Up.Talk); err != nil {
			return buf, err
		}
	case f.Up.Logout:
		m.Frame = &clientpb.ClientFrame_Logout{Logout: &clientpb.Logout{}}
	case f.Ping != nil:
		m.Frame = &clientpb.ClientFrame_Ping{Ping: &clientpb.Ping{Number: *f.Ping}}
	case f.Renew != nil:
		m.Frame = &clientpb.ClientFrame_Renew{Renew: &clientpb.Renew{Token: *f.Renew}}
	case f.Hurry:
		m.Frame = &clientpb.ClientFrame_Hurry{Hurry: &clientpb.Hurry{}}
	case f.Request != nil:
		m.Frame = f.Request.Body.encode(f.Request.ID).GetFrame()
	default:
		return buf, errors.New("wire: encode an empty client frame")
	}
	out, err := codec.append(buf, &m)
	if err != nil { // invalid UTF-8 is the only remaining cause
		return buf, fmt.Errorf("wire: encode a text that is not UTF-8: %w", invitation.InvalidArgument)
	}
	return out, nil
}

func loginMessage(l *Login) (*clientpb.Login, error) {
	if len(l.Words) > invitation.MaxLoginWords {
		return nil, fmt.Errorf("wire: encode a login with %d words; at most %d", len(l.Words), invitation.MaxLoginWords)
	}
	m := &clientpb.Login{
		MinVersion: l.MinVersion,
		MaxVersion: l.MaxVersion,
		User:       string(l.User),
		Device:     string(l.Device),
		Token:      l.Token,
		Resume:     l.Resume,
		Stamp:      l.Stamp,
		Heartbeat:  l.Heartbeat,
		Waits:      l.Waits,
		InCall:     l.InCall,
		Active:     l.Active,

		MoreWords:      l.MoreWords,
		MissedWelcomes: l.MissedWelcomes,
		Groups:         l.Groups,
		ObeysRelayOnly: l.ObeysRelayOnly,
		TakesBundles:   l.Takes.Bundles,
		TakesIce:       l.Takes.ICE,
		Name:           l.Profile.Name,
		Picture:        l.Profile.Picture,
	}
	if l.Busy != (invitation.Busy{}) {
		m.Busy = busyMessage(&l.Busy)
	}
	for _, w := range l.Words {
		word, err := wordMessage(w)
		if err != nil {
			return nil, err
		}
		m.Words = append(m.Words, word)
	}
	for _, leg := range l.Legs {
		m.Legs = append(m.Legs, legMessage(leg))
	}
	return m, nil
}

func setCall(m *clientpb.ClientFrame, c *protocol.Call) error {
	switch c.Request {
	case protocol.Send:
		m.Frame = &clientpb.ClientFrame_Send{Send: &clientpb.Send{
			RequestId:  c.RequestID,
			Key:        c.Key,
			Group:      c.Group,
			Callee:     string(c.Callee),
			Content:    c.Content,
			ChannelId:  c.ChannelID,
			Timers:     requestTimers(c.Timers),
			Resumed:    resumedMessage(c.Resumed),
			Video:      c.Video,
			Conference: c.Conference,
			Grant:      c.Grant,
			AddTo:      addTo(c.Adds),
			Open:       c.Adds != nil && c.Adds.Open,

			FollowsAddress: c.FollowsAddress,
		}}
	case protocol.Cancel:
		m.Frame = &clientpb.ClientFrame_Cancel{Cancel: &clientpb.Cancel{
			RequestId: c.RequestID, InvitationId: c.ID.String(), AnsweredElsewhere: c.Elsewhere,
		}}
	case protocol.Accept:
		m.Frame = &clientpb.ClientFrame_Accept{Accept: &clientpb.Accept{
			RequestId: c.RequestID, InvitationId: c.ID.String(), Response: c.Response,
		}}
	case protocol.Refuse:
		m.Frame = &clientpb.ClientFrame_Refuse{Refuse: &clientpb.Refuse{
			RequestId: c.RequestID, InvitationId: c.ID.String(), Response: c.Response, Busy: c.Busy,
		}}
	case protocol.Query:
		m.Frame = &clientpb.ClientFrame_Query{Query: &clientpb.Query{
			RequestId: c.RequestID, InvitationId: c.ID.String(),
		}}
	default:
		return fmt.Errorf("wire: encode a call of unknown request %d", c.Request)
	}
	return nil
}

func resumedMessage(r *protocol.Resumed) *clientpb.Resumed {
	if r == nil {
		return nil
	}
	return &clientpb.Resumed{
		State: clientpb.LocalInvitationState(r.Local), RemainingMs: milliseconds(r.Remaining),
		ConfirmedDevice: string(r.Confirmed),
	}
}

// requestTimers returns nil for the deployment's timers. A negative timer is encoded as 1 ms, which the node also
// rejects as out of bounds. Encoding it as 0 would select the deployment's timer.
func requestTimers(t invitation.Timers) *clientpb.Timers {
	if t == (invitation.Timers{}) {
		return nil
	}
	ms := func(d time.Duration) uint32 {
		if d < 0 {
			return 1
		}
		return milliseconds(d)
	}
	return &clientpb.Timers{
		NoResponseMs:   ms(t.NoResponse),
		ExpireMs:       ms(t.Expire),
		AcceptWindowMs: ms(t.AcceptWindow),
		GraceMs:        ms(t.Grace),
		LingerMs:       ms(t.Linger),
	}
}

func wordMessage(w invitation.Word) (*clientpb.Word, error) {
	m := &clientpb.Word{InvitationId: w.ID.String()}
	switch {
	case w.Kind == invitation.WordSeen:
		m.Word = &clientpb.Word_Seen{Seen: &clientpb.Seen{RemainingMs: milliseconds(w.Remaining)}}
	case w.Kind == invitation.WordAccepting:
		m.Word = &clientpb.Word_Seen{Seen: &clientpb.Seen{
			Accepting: &clientpb.Accepting{Response: w.Response}, RemainingMs: milliseconds(w.Remaining),
		}}
	case w.Kind == invitation.WordSent:
		m.Word = &clientpb.Word_Sent{Sent: &clientpb.Sent{RemainingMs: milliseconds(w.Remaining)}}
	case w.Kind == invitation.WordConfirmed:
		m.Word = &clientpb.Word_Confirmed{Confirmed: &clientpb.Confirmed{CalleeDevice: string(w.Named)}}
	case w.Kind == invitation.WordDone && w.Side == invitation.Caller:
		m.Word = &clientpb.Word_LocalDone{LocalDone: &clientpb.LocalDone{State: clientpb.LocalInvitationState(w.Local)}}
	case w.Kind == invitation.WordDone && w.Side == invitation.Callee:
		m.Word = &clientpb.Word_RemoteDone{RemoteDone: &clientpb.RemoteDone{State: clientpb.RemoteInvitationState(w.Remote)}}
	default:
		return nil, fmt.Errorf("wire: encode a word of kind %s of side %s", w.Kind, w.Side)
	}
	return m, nil
}
