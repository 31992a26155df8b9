// Package threshold checks results of the load generator against rules: "setup.p99 > 5ms" fails a run whose 99th
// percentile of set-up is above 5 ms, and "setup.p99 > +20%" fails a comparison in which it has grown by more than
// that. A rule for a figure that was not measured fails, so that a wrong rule is noticed.
package threshold
