//go:build !brokenrecovery

package home

// skipRecovery enables a deliberate bug that the chaos tests must find. If the caller's phone sends an invitation again
// after the loss of its node, the bug cancels the invitation. It is true in nodes that are built with -tags
// brokenrecovery.
const skipRecovery = false
