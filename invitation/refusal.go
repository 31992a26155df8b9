package invitation

// Cause is the rule by which a login, a token or a request was rejected, in a form that programs can compare. It is
// finer than an [End] or a [CallError], which determine what a client does next. [Causes] lists the causes that this
// package defines. Nodes of other versions, and a deployment's own hook, may return others.
type Cause string

// Refusal is the cause of a rejected login or request. It is an error, so that errors.As finds it in errors of package
// client:
//
//	if refusal, ok := errors.AsType[*invitation.Refusal](err); ok && refusal.Cause == invitation.TokenExpired { … }
//
// A Refusal is shared by pointer and does not change.
type Refusal struct {
	Cause   Cause  // "": the node has not named one
	Message string // for people; "": the text of Causes
}

// Text returns the message for people.
func (r *Refusal) Text() string {
	if r.Message != "" {
		return r.Message
	}
	return r.Cause.Row().When
}

// Error returns the cause and the message.
func (r *Refusal) Error() string {
	text := r.Text()
	switch {
	case r.Cause == "":
		return text
	case text == "":
		return string(r.Cause)
	}
	return string(r.Cause) + ": " + text
}

// The causes of a rejected login or token.
const (
	TokenMissing     Cause = "TOKEN_MISSING"
	TokenMalformed   Cause = "TOKEN_MALFORMED"
	TokenAlgorithm   Cause = "TOKEN_ALGORITHM"
	TokenKey         Cause = "TOKEN_KEY"
	TokenSignature   Cause = "TOKEN_SIGNATURE"
	TokenExpired     Cause = "TOKEN_EXPIRED"
	TokenNoExpiry    Cause = "TOKEN_NO_EXPIRY"
	TokenNotYetValid Cause = "TOKEN_NOT_YET_VALID"
	TokenIssuer      Cause = "TOKEN_ISSUER"
	TokenAudience    Cause = "TOKEN_AUDIENCE"
	TokenSubject     Cause = "TOKEN_SUBJECT"
	TokenOtherUser   Cause = "TOKEN_OTHER_USER"
	NotLocal         Cause = "NOT_LOCAL"
	UserID           Cause = "USER_ID"
	DeviceID         Cause = "DEVICE_ID"
	KeysUnavailable  Cause = "KEYS_UNAVAILABLE"
	AuthUnavailable  Cause = "AUTH_UNAVAILABLE"
	UserLoginRate    Cause = "USER_LOGIN_RATE"
	AddressLoginRate Cause = "ADDRESS_LOGIN_RATE"
	NodeLoginRate    Cause = "NODE_LOGIN_RATE"
	RenewalRate      Cause = "RENEWAL_RATE"
)

// The causes of a rejected request.
const (
	SendKey        Cause = "SEND_KEY"
	CalleeID       Cause = "CALLEE_ID"
	CalleeIsCaller Cause = "CALLEE_IS_CALLER"
	ContentText    Cause = "CONTENT"
	ChannelText    Cause = "CHANNEL_ID"
	ResponseText   Cause = "RESPONSE"
	TimerRange     Cause = "TIMERS"
	ResumedState   Cause = "RESUMED"
	FrameRate      Cause = "FRAME_RATE"
	SendRate       Cause = "SEND_RATE"
	PairRate       Cause = "PAIR_RATE"
	OutgoingLimit  Cause = "OUTGOING_LIMIT"
	IncomingLimit  Cause = "INCOMING_LIMIT"
	ClientLimit    Cause = "CLIENT_LIMIT"
	EndedByBackEnd Cause = "ENDED_BY_BACK_END"
)

// The causes of a rejected message.
const (
	MessageText     Cause = "MESSAGE_TEXT"
	MessagePeer     Cause = "MESSAGE_PEER"
	MessageRate     Cause = "MESSAGE_RATE"
	MessageBacklog  Cause = "MESSAGE_BACKLOG"
	PeerMessagesOff Cause = "PEER_MESSAGES_OFF"
)

// The causes for which a device cannot join a call.
const (
	NoSuchCall  Cause = "NO_SUCH_CALL"
	NotJoinable Cause = "NOT_JOINABLE"
	CallMoved   Cause = "CALL_MOVED"
)

// The causes for which a user cannot be added to a call.
const (
	GroupsUnsupported Cause = "GROUPS_UNSUPPORTED"
	CallFull          Cause = "CALL_FULL"
	AlreadyMember     Cause = "ALREADY_MEMBER"
	MemberRemoved     Cause = "MEMBER_REMOVED"
	MemberBusy        Cause = "MEMBER_BUSY"
	NotRinging        Cause = "NOT_RINGING"
	NobodyToTransfer  Cause = "NOBODY_TO_TRANSFER"
)

// The causes for which a call cannot go the way that may-invite has directed.
const (
	IsAddress        Cause = "ADDRESS"
	AddressRate      Cause = "ADDRESS_RATE"
	NobodyToRing     Cause = "NOBODY_TO_RING"
	GrantInvalid     Cause = "GRANT_INVALID"
	NoRelay          Cause = "NO_RELAY"
	RelayUnsupported Cause = "RELAY_UNSUPPORTED"
)

// The causes of rejected logins and requests.
const (
	NodeBusy       Cause = "NODE_BUSY"
	HookUndecided  Cause = "HOOK_UNDECIDED"
	PlacesTaken    Cause = "PLACES_TAKEN"
	NodeRecovering Cause = "NODE_RECOVERING"
)

// CauseRow is a row of the public table of causes.
type CauseRow struct {
	Cause Cause
	With  string // the name of the End or CallError that it comes with
	When  string
	Do    string
}

// Causes is the public table from which docs/codes.md is generated.
var Causes = []CauseRow{
	{
		TokenMissing, "UNAUTHORIZED", "the login has no token",
		"send one in the login frame, or as `Authorization: Bearer TOKEN`",
	},
	{
		TokenMalformed, "UNAUTHORIZED", "the token is not a signed JSON Web Token",
		"send the token as its issuer returned it",
	},
	{
		TokenAlgorithm, "UNAUTHORIZED", "the node has no key for the token's algorithm",
		"sign with HS256, EdDSA, ES256 or RS256, whichever the node has a key for",
	},
	{
		TokenKey, "UNAUTHORIZED", "the node does not know the key that the token names",
		"check that the node's keys come from the token's issuer",
	},
	{
		TokenSignature, "UNAUTHORIZED", "the token's signature does not match the node's keys",
		"check that the node's keys come from the token's issuer",
	},
	{
		TokenExpired, "UNAUTHORIZED", "the token has expired, or its session has ended",
		"get a new token, or sign in again; check the clocks if the token is new",
	},
	{TokenNoExpiry, "UNAUTHORIZED", "the token has no exp", "issue tokens that expire"},
	{TokenNotYetValid, "UNAUTHORIZED", "the token's nbf is in the future", "wait; check the clocks"},
	{
		TokenIssuer, "UNAUTHORIZED", "the token's iss is missing or not the node's issuer",
		"use a token of that issuer, or correct the node's setting",
	},
	{
		TokenAudience, "UNAUTHORIZED", "the token's aud is missing or does not name the node's audience",
		"ask the issuer for that audience, or correct the node's setting",
	},
	{TokenSubject, "UNAUTHORIZED", "the token's user is missing or not a user id", "issue tokens with a user id"},
	{
		TokenOtherUser, "UNAUTHORIZED", "the token is for another user than the login or the connection",
		"log in as the token's user",
	},
	{
		NotLocal, "UNAUTHORIZED", "development authentication takes connections from this machine only",
		"connect from the node's machine, or configure token keys",
	},
	{UserID, "BAD_LOGIN", "the login's user is not a user id", "correct the client"},
	{
		DeviceID, "BAD_LOGIN", "the login's device is missing or not a device id",
		"use 1 to 64 letters, digits and some punctuation; `api` is reserved",
	},
	{
		KeysUnavailable, "OVERLOADED", "the node cannot read the keys of the tokens' issuer",
		"retry; check the node's key URL",
	},
	{
		AuthUnavailable, "OVERLOADED", "the node cannot authenticate clients",
		"retry after the given time; the node's log has the reason",
	},
	{UserLoginRate, "OVERLOADED", "this user logs in too often", "retry after the given time"},
	{AddressLoginRate, "OVERLOADED", "too many logins come from this address", "retry after the given time"},
	{NodeLoginRate, "OVERLOADED", "too many clients log in at this node", "retry after the given time"},
	{RenewalRate, "a refused Renew", "this connection renews its token too often", "retry after the given time"},
	{SendKey, "INVALID_ARGUMENT", "the send key is missing or malformed", "use 1 to 64 letters and digits"},
	{CalleeID, "INVALID_ARGUMENT", "the callee is not a user id", "correct the callee"},
	{CalleeIsCaller, "INVALID_ARGUMENT", "the callee is the caller", "invite another user"},
	{
		ContentText, "INVALID_ARGUMENT", "the content has more than 8,192 bytes, is not UTF-8 or has U+0000",
		"shorten or correct it",
	},
	{
		ChannelText, "INVALID_ARGUMENT", "the channel id has more than 64 bytes, is not UTF-8 or has U+0000",
		"shorten or correct it",
	},
	{
		ResponseText, "INVALID_ARGUMENT", "the response has more than 8,192 bytes, is not UTF-8 or has U+0000",
		"shorten or correct it",
	},
	{TimerRange, "INVALID_ARGUMENT", "a timer is outside 1 s to 10 min", "correct it, or leave it out"},
	{ResumedState, "INVALID_ARGUMENT", "the send has an impossible state in resumed", "correct the client"},
	{FrameRate, "LIMIT_EXCEEDED", "this connection sends frames too fast", "retry after the given time"},
	{SendRate, "LIMIT_EXCEEDED", "this user sends invitations too fast", "retry after the given time"},
	{PairRate, "LIMIT_EXCEEDED", "this user has called this callee too often in a minute", "retry after the given time"},
	{
		OutgoingLimit, "LIMIT_EXCEEDED", "this user has reached the limit of live outgoing invitations",
		"end one of them first, or raise `--max-outgoing`; for the API, `--api-max-outgoing`",
	},
	{
		IncomingLimit, "LIMIT_EXCEEDED",
		"the callee has reached the limit of live incoming invitations, from all callers or from this caller", "retry later",
	},
	{
		ClientLimit, "LIMIT_EXCEEDED",
		"this client has as many live invitations, or unread events, as its options allow; raised by the SDK",
		"end some, or raise MaxInvitations",
	},
	{
		MessageText, "INVALID_ARGUMENT", "the message has more than 32,768 bytes, is not UTF-8 or has U+0000",
		"shorten or correct it",
	},
	{MessagePeer, "INVALID_ARGUMENT", "the receiver is not a user id, or is the sender", "correct the receiver"},
	{
		MessageRate, "LIMIT_EXCEEDED", "this client sends messages too fast; raised by the SDK",
		"send less, or use a data channel of WebRTC",
	},
	{
		MessageBacklog, "LIMIT_EXCEEDED", "too many messages wait for the other side; raised by the SDK",
		"wait until earlier messages have arrived",
	},
	{
		PeerMessagesOff, "FORBIDDEN", "the node does not carry messages outside of calls",
		"start it with `--peer-messages`",
	},
	{
		NoSuchCall, "NOT_FOUND", "the user has no such call in which both apps are joinable, or its node does not answer. " +
			"For an open call: its name belongs to a call that goes on without the caller, or that has ended in the last 60 s",
		"make a new call, with a new name if it is an open call",
	},
	{
		NotJoinable, "FORBIDDEN", "an app in the call is not joinable",
		"set the option `joinable` in the apps of both users",
	},
	{CallMoved, "NOT_FOUND", "another device of the user has just taken over the call", "join it again"},
	{
		GroupsUnsupported, "FORBIDDEN", "an app in the call does not know group calls",
		"set the option `groups` in the apps of all users",
	},
	{
		CallFull, "LIMIT_EXCEEDED", "the call has 16 users, including those who ring, or has had 48 different users",
		"wait until somebody has left, or make a new call",
	},
	{
		AlreadyMember, "INVALID_ARGUMENT", "the user is in the call with a connected device, or already rings for it",
		"add another user",
	},
	{
		MemberRemoved, "FORBIDDEN", "the back end has removed the user from this call, does not allow the user with its " +
			"present members, or has set a limit that is used up", "make a new call",
	},
	{
		MemberBusy, "FORBIDDEN", "the user to whom the call was transferred is busy, or has do-not-disturb",
		"stay in the call, or transfer it to another user",
	},
	{
		NotRinging, "FORBIDDEN", "the user to whom the call was transferred has declined it already, or has an app " +
			"without groups", "stay in the call, or transfer it to another user",
	},
	{
		NobodyToTransfer, "FORBIDDEN", "the user who wants to transfer the call is alone in it, and waits for a ring",
		"add the other user instead, or wait for the answer",
	},
	{
		EndedByBackEnd, "FORBIDDEN", "the back end has ended the call before it began to ring",
		"show that the call has ended",
	},
	{
		PlacesTaken, "FORBIDDEN", "the deployment allows only a number of such calls at a time, and has reached it",
		"call again when another call has ended",
	},
	{
		IsAddress, "FORBIDDEN", "the callee is an address, which only a call to that one callee can reach, with an SDK " +
			"that knows addresses", "make a call to the address alone, or upgrade the SDK",
	},
	{AddressRate, "FORBIDDEN", "this user calls addresses with many users too fast", "call again after 3 s"},
	{
		NobodyToRing, "FORBIDDEN", "the callee is an address, and the back end has named nobody whom the caller may meet",
		"call again later",
	},
	{
		GrantInvalid, "FORBIDDEN", "the permission to call a user for an address has expired, or belongs to another call",
		"call the address again",
	},
	{
		NoRelay, "FORBIDDEN", "the call must use the relay, and the node has no TURN server",
		"start the nodes with a relay, or with a TURN server in `--ice-servers`",
	},
	{
		RelayUnsupported, "FORBIDDEN", "the call must use the relay, and the SDK of an app cannot be told so for one call",
		"upgrade the SDK",
	},
	{NodeBusy, "OVERLOADED or UNAVAILABLE", "the node is overloaded", "retry after the given time"},
	{HookUndecided, "UNAVAILABLE", "the deployment's check of who may invite whom failed", "retry after the given time"},
	{NodeRecovering, "UNAVAILABLE", "the node is recovering after the loss of another one", "retry after the given time"},
}

// Refusal returns a refusal with the texts of the table.
func (c Cause) Refusal() *Refusal { return &Refusal{Cause: c} }

// Row returns the table's row of c; a cause that is not in the table has no texts.
func (c Cause) Row() CauseRow {
	for _, row := range Causes {
		if row.Cause == c {
			return row
		}
	}
	return CauseRow{Cause: c}
}
