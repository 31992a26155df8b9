package conformance

import "slices"

// scenarios returns all scenarios. The scenarios that take seconds come first, so that they run concurrently with the
// short scenarios.
func scenarios() []scenario {
	return slices.Concat(
		faultScenarios, pushScenarios, phoneScenarios, sessionScenarios, invitationScenarios, callScenarios, userScenarios,
		peopleScenarios, lastingScenarios, memberScenarios, directionScenarios, stateScenarios(),
	)
}
