// Package stats keeps latencies in constant memory, with a fixed relative precision, in a form that can be merged: the
// percentiles of merged histograms are as precise as the percentiles of a single histogram.
//
// A [Histogram] is safe for concurrent use. Its text form is the compressed V2 format of HdrHistogram in base64, which
// other tools can read. The unit is the microsecond.
package stats
