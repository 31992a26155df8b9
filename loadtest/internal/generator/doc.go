// Package generator makes calls, checks each of them, and measures their latencies. Its [Command] is the program
// loadtest. loadtest/internal/chaos uses it to make calls while it injects faults. A platform calls
// [CommandWith] to make the calls through its own socket.
//
// [Command] parses the flags (options.go, shape.go, tokens.go, part.go) and starts a [Run]: users (connect.go, user.go)
// make calls on schedule, or as fast as earlier calls end (drive.go, make_call.go, call.go). The clients of both sides
// report each step of a call to its history. When the call has ended, its history is checked against the promises of
// docs/spec.md (judge.go, survival.go); lost connections can excuse an outcome (absence.go, excuse.go). The counters
// (count.go, series.go, latency.go) become the result (report.go).
package generator
