// Package busycause has the values of the API's field BusyState.causes.
package busycause

// The causes.
const (
	Call         = "call"           // the device is in a call
	Setting      = "setting"        // the device has said Busy
	DoNotDisturb = "do_not_disturb" // the user has do-not-disturb on
)
