// Package rapidtest runs the tests of packages that use rapid.
package rapidtest

import (
	"flag"
	"os"
	"strconv"
	"testing"
)

// Main runs the tests and exits, for TestMain. The argument `checks` is the number of random cases for each property,
// unless -rapid.checks or -short is given.
func Main(m *testing.M, checks int) {
	flag.Parse()
	given := false
	flag.Visit(func(f *flag.Flag) { given = given || f.Name == "rapid.checks" })
	if !given && !testing.Short() {
		if err := flag.Set("rapid.checks", strconv.Itoa(checks)); err != nil {
			panic(err)
		}
	}
	os.Exit(m.Run())
}
