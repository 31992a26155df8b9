package ringfleet

import (
	"errors"

	"github.com/ringfleet/ringfleet/internal/sys/setting"
)

// checkPush returns the errors in the settings of push notifications.
func (c Config) checkPush() error {
	if len(c.Push.Apps) == 0 {
		return nil
	}
	errs := []error{c.Push.Check()}
	if c.Events.Links == nil {
		errs = append(errs, setting.Errorf("ringfleet", "{Push.Apps} needs Events.Links, "+
			"because a woken app uses signed links to report that it rings, and to decline"))
	}
	if c.Push.Store == nil && c.Store == nil {
		errs = append(errs, setting.Errorf("ringfleet",
			"{Push.Apps} is set, but {Store} is not: registrations need a database"))
	}
	return errors.Join(errs...)
}
