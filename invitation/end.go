package invitation

// End is the reason why the server closed a connection, and also its WebSocket close code. After a code from 4000 to
// 4499, the client reconnects with backoff and resumes. After a code from 4500 to 4999 it does not reconnect
// automatically, because the session has ended or the client is at fault.
type End uint16

// The close codes.
const (
	EndShutdown      End = 4000 // the node stops or drains: reconnect, to another node
	EndSlowReader    End = 4001 // the outgoing queue was full
	EndIdle          End = 4002 // nothing was received for the idle time, not even a pong
	EndOverloaded    End = 4003 // too busy for the login: reconnect after the given time
	EndLoginTimeout  End = 4004 // no login in time
	EndReplaced      End = 4005 // the same device connected again; this connection is the older one
	EndInternal      End = 4006 // a fault of the server
	EndTokenExpired  End = 4007 // the token expired while connected, and no new one had come
	EndRemoteLogin   End = 4500 // policy single: the user logged in on another device
	EndLoggedOut     End = 4501 // the client logged out, or an operator ended the session
	EndUnauthorized  End = 4502 // a login with a missing, wrong, or expired token, or one for another user
	EndBadFrame      End = 4503 // a frame that violates the protocol
	EndFrameTooLarge End = 4504 // a frame over the size limit
	EndRateExceeded  End = 4505 // more frames than the limit allows, after warnings by LIMIT_EXCEEDED
	EndBadVersion    End = 4506 // no protocol version in common
	EndBadLogin      End = 4507 // a login with a malformed user or device id
	EndTooMany       End = 4508 // more devices than a user may have
	EndOriginRefused End = 4509 // a page in a browser whose origin may not connect
)

// EndCode is a row of the public table of close codes.
type EndCode struct {
	End  End
	Name string
	When string
	Do   string
}

// Ends is the public table from which docs/codes.md is generated, in order of their numbers.
var Ends = []EndCode{
	{EndShutdown, "SHUTDOWN", "the node stops or drains", "reconnect and resume, after a random part of the given time"},
	{EndSlowReader, "SLOW_READER", "the client read too slowly and its queue was full", "reconnect and resume"},
	{EndIdle, "IDLE", "nothing was received for the idle time, not even a pong", "reconnect and resume"},
	{EndOverloaded, "OVERLOADED", "the node is too busy for the login", "reconnect after the given time"},
	{EndLoginTimeout, "LOGIN_TIMEOUT", "no login within the login time", "reconnect and log in at once"},
	{
		EndReplaced, "REPLACED", "the same device connected again",
		"do not reconnect automatically: the newer connection continues",
	},
	{EndInternal, "INTERNAL", "a fault of the server", "reconnect and resume"},
	{
		EndTokenExpired, "TOKEN_EXPIRED", "the token expired while connected, and no new one had come",
		"get a new token, then reconnect and resume",
	},
	{
		EndRemoteLogin, "REMOTE_LOGIN", "the user logged in on another device (policy single)",
		"inform the user; do not reconnect automatically",
	},
	{
		EndLoggedOut, "LOGGED_OUT", "the client logged out or an operator ended the session",
		"log in again when the user asks",
	},
	{
		EndUnauthorized, "UNAUTHORIZED", "the token is missing, wrong, expired or for another user",
		"get a new token, then log in",
	},
	{EndBadFrame, "BAD_FRAME", "a frame that violates the protocol", "correct the client"},
	{EndFrameTooLarge, "FRAME_TOO_LARGE", "a frame over the size limit", "correct the client"},
	{EndRateExceeded, "RATE_EXCEEDED", "more frames per second than the limit allows", "correct the client"},
	{EndBadVersion, "BAD_VERSION", "no protocol version in common", "update the client"},
	{EndBadLogin, "BAD_LOGIN", "a login with a malformed user or device id", "correct the client"},
	{EndTooMany, "TOO_MANY_DEVICES", "the user has reached the limit of devices", "log another device out first"},
	{
		EndOriginRefused, "ORIGIN_REFUSED", "pages of this origin may not connect",
		"allow the origin in the node's setting --origins",
	},
}

// Row returns the table's row of e; an unknown number gives a row named UNKNOWN.
func (e End) Row() EndCode {
	for _, c := range Ends {
		if c.End == e {
			return c
		}
	}
	return EndCode{End: e, Name: "UNKNOWN"}
}

// Reconnect reports whether a client should reconnect automatically.
func (e End) Reconnect() bool { return e < EndRemoteLogin && e != EndReplaced }

// String returns the name of the close code.
func (e End) String() string { return e.Row().Name }

// Error returns the cause and what the client should do.
func (e End) Error() string {
	row := e.Row()
	return "ringfleet: " + row.Name + ": " + row.When + " (" + row.Do + ")"
}
