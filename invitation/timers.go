package invitation

import "time"

// Timers are the time limits of one invitation (docs/spec.md §6). In a request a zero field stands
// for the deployment's value.
type Timers struct {
	NoResponse   time.Duration // from the accepted send to the callee's ack; default 30 s
	Expire       time.Duration // from the ack to a cancel, accept or refuse; default 60 s
	AcceptWindow time.Duration // from the accept until the callee has the commit; default 15 s
	Grace        time.Duration // how long a device may stay disconnected; default 30 s
	Linger       time.Duration // how long an unacknowledged outcome is kept; default 5 min
}

// DefaultTimers are the contract's default timers.
var DefaultTimers = Timers{
	NoResponse:   30 * time.Second,
	Expire:       60 * time.Second,
	AcceptWindow: 15 * time.Second,
	Grace:        30 * time.Second,
	Linger:       5 * time.Minute,
}

// The bounds within which an invitation may set its own timers.
const (
	MinTimer = time.Second
	MaxTimer = 10 * time.Minute
)

// Or returns t with each zero field taken from defaults.
func (t Timers) Or(defaults Timers) Timers {
	or := func(d, other time.Duration) time.Duration {
		if d == 0 {
			return other
		}
		return d
	}
	return Timers{
		NoResponse:   or(t.NoResponse, defaults.NoResponse),
		Expire:       or(t.Expire, defaults.Expire),
		AcceptWindow: or(t.AcceptWindow, defaults.AcceptWindow),
		Grace:        or(t.Grace, defaults.Grace),
		Linger:       or(t.Linger, defaults.Linger),
	}
}

// InBounds reports whether each field is zero or from [MinTimer] to [MaxTimer].
func (t Timers) InBounds() bool {
	for _, d := range [...]time.Duration{t.NoResponse, t.Expire, t.AcceptWindow, t.Grace, t.Linger} {
		if d != 0 && (d < MinTimer || d > MaxTimer) {
			return false
		}
	}
	return true
}
