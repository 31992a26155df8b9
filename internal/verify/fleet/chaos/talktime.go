package chaos

import (
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/store"
)

// maxTalkError is the published bound for a talk time that is not marked as an estimate.
const maxTalkError = 2 * time.Second

// talkErrors has the recorded talk times minus the times that the phones have measured.
type talkErrors struct{ exact, estimated []time.Duration }

// judge adds the error of a record. judgeHistory reports a missing record.
func (e *talkErrors) judge(talked time.Duration, r *store.Record) []finding {
	if r == nil || r.Call == nil {
		return nil
	}
	off := r.Call.Talk - talked
	if r.Estimated {
		e.estimated = append(e.estimated, off)
		return nil
	}
	if e.exact = append(e.exact, off); off.Abs() > maxTalkError {
		return []finding{{what: fmt.Sprintf("an exact talk time is more than %v off", maxTalkError)}}
	}
	return nil
}

func (e *talkErrors) print(w io.Writer) {
	printErrors(w, "exact records", e.exact)
	printErrors(w, "estimates", e.estimated)
}

func printErrors(w io.Writer, kind string, all []time.Duration) {
	fmt.Fprintf(w, "  the error of talk_ms in %d %s", len(all), kind)
	if slices.Sort(all); len(all) > 0 {
		at := func(percent int) int64 { return all[(len(all)-1)*percent/100].Milliseconds() }
		fmt.Fprintf(w, ": min %+d, p5 %+d, median %+d, p95 %+d, max %+d", at(0), at(5), at(50), at(95), at(100))
	}
	fmt.Fprintln(w)
}
