// Package figures defines the result of a run of the load generator: its JSON ([Run]), how the results of several
// generators are merged ([Merge]), and the names of its figures ([Named]), which thresholds and comparisons use.
//
// The JSON names are stable: a later release either keeps the fields and their meaning, or changes [Version]. [Read]
// rejects versions that it does not know.
package figures
