// Package plan parses the plan of a run of the load generator, a file in YAML or JSON with users, rates, a mix of
// scenarios, custom scenarios and thresholds. docs/operators/loadtest.md lists the keys, loadtest/examples has
// examples.
//
// Except for the scenarios, each key stands for a flag. Flags on the command line override the file. Unknown keys,
// duplicate keys and invalid values are errors, which name the line and what is expected ([KeyError], [ValueError],
// [SyntaxError]).
package plan
