//go:build previousrelease

package nodehost

import "github.com/ringfleet/ringfleet"

// setLimits has the names of the previous release's Config. It also takes that release's upgrade step for devices.
func setLimits(config *ringfleet.Config, loginRate int) {
	config.Gateway.MaxConnections, config.Gateway.LoginRate = maxConnections, loginRate
	config.MultiDevice = true
}
