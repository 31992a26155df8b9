// Package tuning lets the tests of this repository change the settings of a gateway that ringfleet.Config does not have.
package tuning

import "github.com/ringfleet/ringfleet/gateway"

// Gateway makes a node apply change to its gateway's settings, after all other settings. config is a *ringfleet.Config.
// Package ringfleet sets this variable, because only that package can reach the unexported field.
var Gateway func(config any, change func(*gateway.Config))
