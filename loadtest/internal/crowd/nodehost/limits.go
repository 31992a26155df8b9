//go:build !previousrelease

package nodehost

import "github.com/ringfleet/ringfleet"

func setLimits(config *ringfleet.Config, loginRate int) {
	config.MaxConnections, config.LoginRate = maxConnections, loginRate
	config.UserLimits.PairRate = ringfleet.Off // each pair of --pairs makes a call every second
}
