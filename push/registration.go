package push

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"log/slog"
	"time"

	"github.com/ringfleet/ringfleet/invitation"
)

// The limits of registrations.
const (
	// MaxToken is the size of the longest token or endpoint, in bytes.
	MaxToken = 2048
	// MaxRegistrations is how many registrations a user keeps.
	MaxRegistrations = 16
	// Lifetime is how long a registration lasts if the device does not repeat it.
	Lifetime = 270 * 24 * time.Hour
)

// A Registration tells how to wake one device. Its key is App and Token.
type Registration struct {
	// App is the name of an [App].
	App string
	// Token is the device token of APNs in hexadecimal, the registration token or installation id of FCM, or the endpoint
	// of Web Push. It is a secret, because whoever has it can take over the registration: never log or return it.
	Token string
	// FID means that Token is a Firebase installation id.
	FID bool
	// Sandbox means that Token belongs to the sandbox environment of APNs.
	Sandbox bool
	// P256DH (65 bytes) and Auth (16 bytes) are the keys of a Web Push subscription. Auth is a secret.
	P256DH, Auth []byte

	User   invitation.User
	Device invitation.Device
	// Session is a hash of the session in which the device has registered, or "". A store must keep it, because the end of
	// that session removes the registration.
	Session string
	// Registered is when the device last registered. Stores keep it to the millisecond.
	Registered time.Time

	// Error is the provider's reason for the last rejection of this registration, or "".
	Error string
	// SkipUntil is the time before which no push is sent to this registration. It is zero if there is no such time.
	SkipUntil time.Time
}

// ID returns a name for the registration that is not secret: 32 hexadecimal digits of a hash of App and Token.
func (r Registration) ID() string {
	sum := sha256.Sum256([]byte("ringfleet.push.v1\n" + r.App + "\n" + r.Token))
	return hex.EncodeToString(sum[:16])
}

// String returns the app and the id, so that printing a registration reveals no secret.
func (r Registration) String() string { return r.App + "/" + r.ID() }

// LogValue implements [slog.LogValuer] with the text of [Registration.String].
func (r Registration) LogValue() slog.Value { return slog.StringValue(r.String()) }

// A Result is what a push has shown about a registration. Its fields replace the registration's fields of the same
// names.
type Result struct {
	Error     string
	SkipUntil time.Time
	Sandbox   bool
}

// A Store keeps registrations. Its methods are called by several goroutines at once, return when ctx is done, and
// return nil only after the change is durable.
type Store interface {
	// PutRegistration stores r in one transaction. It replaces the registration with the same app and token, whichever
	// user had it, and any other registration of the same user, device and app. Then it removes all but the user's newest
	// [MaxRegistrations]. The caller sets Registered.
	//
	// If the same user had the token under another device name, the device has been renamed. The store should then give
	// the new name to the device's other registrations, so that an iPhone's two tokens stay a pair. A registration that
	// already has the new name replaces the renamed registration of the same app.
	PutRegistration(ctx context.Context, r Registration) error
	// Registrations returns the user's registrations, the newest first, without those older than [Lifetime].
	Registrations(ctx context.Context, user invitation.User) ([]Registration, error)
	// DeleteRegistration removes the registration with that [Registration.ID] if it belongs to the user, and reports
	// whether it did. Unless notAfter is zero, a registration stays if it was registered after notAfter.
	DeleteRegistration(ctx context.Context, user invitation.User, id string, notAfter time.Time) (bool, error)
	// DeleteRegistrations removes the registrations of the user's device, or of all the user's devices if device is "".
	// It returns their number.
	DeleteRegistrations(ctx context.Context, user invitation.User, device invitation.Device) (int, error)
	// RecordResult writes result to the registration with that id. It does nothing if there is none, or if it was
	// registered after notAfter, because the result is then about an earlier registration. A zero notAfter sets no limit.
	RecordResult(ctx context.Context, id string, notAfter time.Time, result Result) error
}
