package chaos

import (
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/backend"
)

// talkErrors has the recorded talk times minus the times that the phones have measured.
type talkErrors struct{ exact, estimated []time.Duration }

// add adds the error of a record, if the record has a talk time.
func (e *talkErrors) add(talked time.Duration, record *backend.Account) {
	switch {
	case !record.HasTalk:
	case record.Estimated:
		e.estimated = append(e.estimated, record.Talk-talked)
	default:
		e.exact = append(e.exact, record.Talk-talked)
	}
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
