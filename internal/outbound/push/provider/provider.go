// Package provider defines what a node needs of a push service, and has the code that the services' clients share.
// Package apps opens the provider of an app.
//
// A provider handles everything that needs no waiting. It renews credentials, tries the other environment of APNs, and
// repeats a request on a new connection or without content. Queues, waiting and the store belong to its caller.
package provider

import (
	"context"
	"time"

	"github.com/ringfleet/ringfleet/push"
)

// A Provider sends the pushes of one app. It is safe for concurrent use.
type Provider interface {
	// Check returns r in the form in which it must be stored, or an error if the provider cannot send to it. The error
	// contains no secret, and is meant for the client. Check makes no request.
	Check(r push.Registration) (push.Registration, error)
	// Host returns the name of the server that receives the pushes for r.
	Host(r push.Registration) string
	// Send sends one push. It returns when ctx is done, and after [SendTimeout] at the latest. It omits content that does
	// not fit, and derives urgency and expiry from the payload.
	Send(ctx context.Context, r push.Registration, p push.Payload) Verdict
	// Close closes the idle connections.
	Close()
}

const (
	// RequestTimeout bounds one HTTP request.
	RequestTimeout = 10 * time.Second
	// SendTimeout bounds all requests of one [Provider.Send].
	SendTimeout = 2 * RequestTimeout
	// SkipTime is how long a registration is skipped after the action [Skip].
	SkipTime = time.Hour
)

// Action is what the sender must do after a push.
type Action uint8

// The actions.
const (
	// Delivered means that the provider has accepted the push. It may still never reach the device.
	Delivered Action = iota + 1
	// Dead means that the token is no longer valid. Delete the registration, unless it was registered after
	// [Verdict.DeadSince].
	Dead
	// Skip means that the token or a setting is wrong. Keep the registration, record the reason, and skip it for
	// [SkipTime].
	Skip
	// Misconfigured means that the provider rejects the app's settings. Log [Verdict.Setting], and keep the registration.
	Misconfigured
	// Retry means that the push may succeed later. See [Verdict.After].
	Retry
	// Dropped means that the push cannot succeed, and that the registration needs no change.
	Dropped
)

var actionNames = [...]string{"", "delivered", "dead", "skip", "misconfigured", "retry", "dropped"}

// String returns the action's name in lower case.
func (a Action) String() string { return actionNames[a] }

// Scope is the set of pushes that must wait after the action [Retry].
type Scope uint8

// The scopes.
const (
	ScopePush  Scope = iota // this push only
	ScopeToken              // all pushes to this registration
	ScopeHost               // all pushes of the app to the same [Provider.Host]
	ScopeApp                // all pushes of the app
)

// A Verdict is the result of one [Provider.Send]. It contains no secret.
type Verdict struct {
	Action Action
	// Status is the HTTP status of the last response, or 0 if there was none.
	Status int
	// Reason is one word, such as "BadDeviceToken", "UNREGISTERED" or "Timeout". It comes from a fixed set, so it can be a
	// metric's label. It is empty for Delivered.
	Reason string
	// Detail is a short text for operators, such as a network error. It may be empty. Users must not see it.
	Detail string
	// Setting names the keys of the apps file to check, for Misconfigured and for some cases of Skip.
	Setting string
	// DeadSince is set for Dead.
	DeadSince time.Time
	// After is the minimum time for which the pushes in Scope must wait, for Retry. If it is 0, the provider was not
	// reached, and the sender chooses a backoff.
	After time.Duration
	Scope Scope
	// SwitchEnvironment means that APNs accepted the push in the other environment. Store the opposite of the
	// registration's Sandbox.
	SwitchEnvironment bool
}
