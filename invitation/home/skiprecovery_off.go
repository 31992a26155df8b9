//go:build !brokenrecovery

package home

// skipRecovery is a deliberate bug that the chaos tests must find: an invitation that the caller's phone sends again
// after the loss of its node is canceled. Nodes built with -tags brokenrecovery have it.
const skipRecovery = false
