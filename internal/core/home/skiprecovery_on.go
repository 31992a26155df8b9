//go:build brokenrecovery

package home

const skipRecovery = true
