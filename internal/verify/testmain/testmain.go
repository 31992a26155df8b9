// Package testmain has the settings of the packages whose tests take long.
package testmain

import (
	"flag"
	"os"
	"runtime/debug"
	"strconv"
	"testing"
)

// Run runs the tests of a package, and exits. Unless -parallel is given, it runs more tests at once than the machine has
// processors, because many of them mostly wait. It also lets the heap grow further between two garbage collections,
// unless benchmarks run or GOGC is set.
func Run(m *testing.M) {
	flag.Parse()
	setDefault("test.parallel", 16)
	if !given("test.bench") && os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400)
	}
	os.Exit(m.Run())
}

// RunRapid is [Run] for a package that uses rapid. The argument `checks` is the number of random cases for each
// property, unless -rapid.checks or -short is given.
func RunRapid(m *testing.M, checks int) {
	flag.Parse()
	if !testing.Short() {
		setDefault("rapid.checks", checks)
	}
	Run(m)
}

func given(name string) (found bool) {
	flag.Visit(func(f *flag.Flag) { found = found || f.Name == name })
	return found
}

func setDefault(name string, value int) {
	if given(name) {
		return
	}
	if err := flag.Set(name, strconv.Itoa(value)); err != nil {
		panic(err)
	}
}

// Full reports whether scale tests and random searches run at their full size. `make test FULL=1`, which is part of
// `make nightly`, asks for that. Every other run has one small case of each.
func Full() bool { return os.Getenv("TEST_FULL") != "" }

// Pick returns full if the tests run at their [Full] size, and otherwise small.
func Pick[T any](small, full T) T {
	if Full() {
		return full
	}
	return small
}

// Size returns the size of a random workload, such as its number of users: the [Full] size, or a quarter of it.
func Size[N ~int | ~int64](full N) N { return Pick(full/4, full) }
