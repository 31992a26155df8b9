package generator

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringfleet/ringfleet/internal/load/figures"
)

// slowest keeps the slowest calls. They are ranked by the longest time from when the call was due until ReceivedByPeer,
// or from the accept until Accepted on either side.
type slowest struct {
	most int // how many are kept

	mu    sync.Mutex
	calls []figures.SlowCall // the slowest first
}

// add keeps the call if it is one of the slowest. The call's mutex must be held.
func (s *slowest) add(c *call, cond conditions, begin time.Time) {
	ms := float64(c.history.slowest.Microseconds()) / 1000
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.most == 0 || ms == 0 || len(s.calls) == s.most && ms <= s.calls[s.most-1].Ms {
		return
	}
	one := figures.SlowCall{
		T: c.intended.Sub(begin).Seconds(), Ms: ms, Scenario: c.history.scenario.name, Caller: c.node.target,
		Away:    float64((cond.caller.total + cond.callee.total).Microseconds()) / 1000,
		History: strings.Split(strings.TrimRight(c.history.String(), "\n"), "\n"),
	}
	if c.peer != nil {
		one.Callee = c.peer.carrier.node().target
	}
	at, _ := slices.BinarySearchFunc(s.calls, ms, func(c figures.SlowCall, ms float64) int {
		return cmp.Compare(ms, c.Ms)
	})
	s.calls = slices.Insert(s.calls, at, one)
	s.calls = s.calls[:min(len(s.calls), s.most)]
}

// report returns the slowest calls.
func (s *slowest) report() []figures.SlowCall {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.calls)
}

func printSlowest(w io.Writer, calls []figures.SlowCall) {
	for _, c := range calls {
		fmt.Fprintf(w, "\nslow: %.1f ms, %s, at %.3f s, from %s to %s, away for %.1f ms\n%s\n",
			c.Ms, c.Scenario, c.T, c.Caller, c.Callee, c.Away, strings.Join(c.History, "\n"))
	}
}
