// Package compat checks the promise to existing programs: what compiles, runs or is configured against an earlier
// release works with this one.
//
//   - api_test.go compares the exported API of every importable package with the APIs of the promised commits
//     (fleet.Promised, and with -full the earlier ones), which it reads from the repository's history.
//   - schema_test.go does the same for the .proto files.
//   - Package sdks compares the APIs of the Swift, Kotlin and Dart SDKs.
//   - config_test.go is a program that sets every field of every configuration type, and makes a call.
//
// The checks that need real processes are in internal/verify/fleet. `make compat` runs all of them.
package compat
