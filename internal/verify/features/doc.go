// Package features times each feature of ringfleet through each interface that users call, at a small and a large size.
// `make features` prints the table, and docs/operators/performance.md explains it.
//
// A feature is a Go benchmark on nodes of package testnode. To add one, add an entry to one of the lists in the test
// files. A test fails if a procedure of the API has none.
package features
