package rpc

// The names of the methods are part of the peer protocol, so they must not change.

// These methods are procedures of the API, with the same names, requests and responses.
const (
	GetInvitation       = "GetInvitation"
	SendInvitation      = "SendInvitation"
	CancelInvitation    = "CancelInvitation"
	SendGroup           = "SendGroup"
	GetGroup            = "GetGroup"
	ChangeGroup         = "ChangeGroup"
	CancelGroup         = "CancelGroup"
	ListUserCalls       = "ListUserCalls"
	HangUp              = "HangUp"
	EndCalls            = "EndCalls"
	SetCallLimit        = "SetCallLimit"
	ListMembers         = "ListMembers"
	AddMember           = "AddMember"
	RemoveMember        = "RemoveMember"
	PutRegistration     = "PutRegistration"
	ListRegistrations   = "ListRegistrations"
	DeleteRegistrations = "DeleteRegistrations"
	TestPush            = "TestPush"
	ListPushes          = "ListPushes"
	SetUserBusy         = "SetUserBusy"
	GetUser             = "GetUser"
	ListUserInvitations = "ListUserInvitations"
	ListUserOutcomes    = "ListUserOutcomes"
	EndSession          = "EndSession"
	EndDevice           = "EndDevice"
	ListHistory         = "ListHistory"
	EraseUser           = "EraseUser"
	GetNode             = "GetNode"
	DrainNode           = "DrainNode"
)

// Only nodes call these methods.
const (
	// Answer accepts or refuses for a callee in that node's part of the directory. Its request is a
	// peerpb.AnswerRequest.
	Answer = "Answer"

	// EndOneSession is EndSession for a request that names a session. It has a name of its own, so that an older node
	// answers UNIMPLEMENTED.
	EndOneSession = "EndOneSession"

	// HasSessionEnded and GetSessionOfDevice go to the owner of a user. The first takes an apipb.UserSession, and returns
	// a BoolValue. The second takes a peerpb.DeviceName, and returns a StringValue.
	HasSessionEnded    = "HasSessionEnded"
	GetSessionOfDevice = "GetSessionOfDevice"

	// Acknowledge reports that a device of the callee shows a pushed invitation, to the owner of the invitation's shard.
	// AcknowledgeHere does so on the node that has the invitation. Their requests are an apipb.GetInvitationRequest.
	Acknowledge     = "Acknowledge"
	AcknowledgeHere = "AcknowledgeHere"

	// LookHome queries the home of a device, on the node that the device is connected to. SayFor passes a message to
	// the home as if the device had sent it. Their requests are a peerpb.HomeLookRequest and a peerpb.SayForRequest.
	LookHome = "LookHome"
	SayFor   = "SayFor"

	// ListSeats is ListUserCalls with the dormant calls, whose members may still be in a room.
	ListSeats = "ListSeats"
	// ListCallsHere and HangUpHere do the same as ListUserCalls and HangUp for one device, on the node that has its home.
	// Their requests are a peerpb.DeviceCallsRequest.
	ListCallsHere = "ListCallsHere"
	HangUpHere    = "HangUpHere"
	// LimitCallHere is like HangUpHere, but sets the time limit of the call.
	LimitCallHere = "LimitCallHere"
	// These methods take the same request, and call the methods of homes.Host that they are named after. ExpectGuest goes
	// to the user's owner, and names no device.
	RemoveMemberHere = "RemoveMemberHere"
	PrepareAddHere   = "PrepareAddHere"
	ExpectGuest      = "ExpectGuest"
	ExpectGuestHere  = "ExpectGuestHere"

	// RemindOfRing goes to the owner of an invitation into a call. Its request is a peerpb.RingReminder.
	RemindOfRing = "RemindOfRing"
	// SeeksCaller asks the owner of a user whether a device shows an invitation whose caller's side is lost.
	// SeeksCallerHere asks one device. The request is a peerpb.DeviceCallsRequest, and the response a BoolValue.
	SeeksCaller     = "SeeksCaller"
	SeeksCallerHere = "SeeksCallerHere"

	// AddForDevice passes a device's Add to the owner of its user. Its request is a peerpb.DeviceAdd.
	AddForDevice = "AddForDevice"
	// ReturnTransfer rings the adder of a failed transfer again. Its request is a peerpb.DeviceAdd whose user waits in the
	// call, and goes to the owner of that user.
	ReturnTransfer = "ReturnTransfer"

	// Decide calls the hook of the node at which a program has placed a call. Its request is a peerpb.HookQuestion.
	Decide = "Decide"

	// FindClaim asks the owner of a caller whether an open call of that caller is in progress. Its request is a
	// peerpb.ClaimQuery, and its response a peerpb.PreparedAdd, which is empty if there is no such call.
	FindClaim = "FindClaim"

	// FindHangUp asks the owner of a user whether it remembers the HangUp in the request. Its response is a
	// peerpb.PreparedAdd, which is empty if it does not.
	FindHangUp = "FindHangUp"

	// EndAnswered is the part of EndCalls that concerns answered calls, for another user of such a call.
	EndAnswered = "EndAnswered"
	// StopInvitationHere is the part of EndCalls that concerns one invitation. Its request is a peerpb.StopInvitation.
	StopInvitationHere = "StopInvitationHere"
	// FindEnd asks the owner of a user whether EndCalls has stopped a send. Its request is a peerpb.EndQuery.
	FindEnd = "FindEnd"

	// ListPushesHere does the same as ListPushes for the records of one node.
	ListPushesHere = "ListPushesHere"

	// ListAttempts collects the traces of attempts from all nodes and from the store. ListAttemptsHere returns the traces
	// in the memory of one node. Their request is a peerpb.AttemptQuery.
	ListAttempts     = "ListAttempts"
	ListAttemptsHere = "ListAttemptsHere"
	// ListSavedPushes returns push records from the store. Its request is a peerpb.SavedPushQuery.
	ListSavedPushes = "ListSavedPushes"

	// EraseUserHere removes a user from the memory of one node. Its request is an apipb.EraseUserRequest.
	EraseUserHere = "EraseUserHere"

	// GetPresence returns the presence of users in a node's part of the directory. Its request is a
	// peerpb.PresenceRequest.
	GetPresence = "GetPresence"

	// GetActivity returns the do-not-disturb and the devices of users in a node's part of the directory. GetActivityHere
	// returns what the homes of such devices know. Their requests and responses are a peerpb.ActivityList.
	GetActivity     = "GetActivity"
	GetActivityHere = "GetActivityHere"

	// GetBusy returns a user's do-not-disturb as an apipb.BusyState. Its request is an apipb.GetUserRequest.
	GetBusy = "GetBusy"

	// ListMissed is ListUserOutcomes for a device's list of missed calls. It returns one page, in which a frequent
	// caller makes room for the other callers.
	ListMissed = "ListMissed"

	// RaiseSeen raises and returns the time up to which a user has seen the missed calls. Its request is a
	// peerpb.SeenMark.
	RaiseSeen = "RaiseSeen"

	// MarkDeleted records that a user has deleted calls from the call log. FindDeleted returns which of some calls the
	// user has deleted. Their requests are a peerpb.DeletedCalls.
	MarkDeleted = "MarkDeleted"
	FindDeleted = "FindDeleted"

	// NoteEntry tells a user's owner that the user has entered a group call, and so has not missed it. Its request is a
	// peerpb.CallEntry.
	NoteEntry = "NoteEntry"

	// GetOutcome is like GetInvitation, but returns only a stored outcome, and an empty response if there is none.
	GetOutcome = "GetOutcome"

	// TakeEvents moves undelivered events from a node that shuts down. Its request is a peerpb.TakeEventsRequest.
	TakeEvents = "TakeEvents"

	// GetStatus returns a node's status for the operators' page. Its request is a peerpb.StatusRequest.
	GetStatus = "GetStatus"
)
