// Package scrape reads the metrics of nodes from their operator addresses: CPU, memory, goroutines, garbage collection,
// connections. A [Meter] follows one node, even across restarts and failed readings. [Discover] finds the operator
// address of a node from its client address.
package scrape
