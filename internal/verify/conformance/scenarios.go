package conformance

import "slices"

// scenarios returns all scenarios. Those that take seconds are first, so that they run beside the others.
func scenarios() []scenario {
	return slices.Concat(
		faultScenarios, pushScenarios, phoneScenarios, sessionScenarios, invitationScenarios, callScenarios, userScenarios,
	)
}
