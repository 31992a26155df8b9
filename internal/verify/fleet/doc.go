// Package fleet tests clusters of real processes: restarts, partitions, load balancers, overload, and the upgrade from
// the previous release. Package internal/load/fleet starts the processes.
package fleet
