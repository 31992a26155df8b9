package gateway

import (
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/ringfleet/ringfleet/internal/core/protocol"
	"github.com/ringfleet/ringfleet/internal/sys/mono"
	"github.com/ringfleet/ringfleet/invitation"
)

// timing measures the time from requests to their answers. Pending requests are in a hash table of fixed size, because
// a request may never be answered. A request has a few possible slots; if none is free, it replaces the oldest request
// there, which is then not measured.
//
// It neither locks nor allocates, so two requests that use a slot at the same moment lose a measurement.
type timing struct {
	seed      uint64
	slots     []slot
	durations [protocol.Requests][results]distribution // logins are at loginRequest
}

// slot is a pending request.
type slot struct {
	tag   atomic.Uint64 // a hash of the request; slotFree, or slotTaken while since is being set
	since atomic.Int64  // when the request was received, an mono.Time
}

const (
	slotFree  = 0
	slotTaken = 1
	slotTags  = 2 // the lowest tag of a request

	ways      = 4                // possible slots of a request
	slotCount = ways * (1 << 12) // 256 KiB: 16,384 requests at once
)

// A login is measured as a request of the kind loginRequest with the id loginID. No real request has these values.
const (
	loginRequest = protocol.NoRequest
	loginID      = 0
)

// result is the label "result" of the durations.
type result uint8

const (
	resultOK      result = iota
	resultRefused        // the client does not retry: the request was wrong or too late
	resultRetry          // the client retries: UNAVAILABLE, LIMIT_EXCEEDED, or a disconnect that allows it
	results
)

func (r result) String() string { return [...]string{"ok", "refused", "retry"}[r] }

// resultOf returns the result of a call.
func resultOf(code invitation.CallError) result {
	switch code {
	case invitation.OK:
		return resultOK
	case invitation.Unavailable, invitation.LimitExceeded:
		return resultRetry
	default:
		return resultRefused
	}
}

// resultOfLogin returns the result of a login that was rejected with the close code end. 0 means that it was accepted.
func resultOfLogin(end invitation.End) result {
	switch {
	case end == 0:
		return resultOK
	case end.Reconnect():
		return resultRetry
	}
	return resultRefused
}

func newTiming() timing { return timing{seed: rand.Uint64(), slots: make([]slot, slotCount)} }

// find returns the possible slots of a request, and its tag.
func (t *timing) find(conn, request uint64) (near []slot, tag uint64) {
	tag = mix(mix(conn^t.seed) + request)
	at := tag % (slotCount / ways) * ways
	return t.slots[at : at+ways : at+ways], max(tag, slotTags)
}

// mix is the last step of SplitMix64, a hash function.
func mix(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// begin starts to measure a request. A repeated request counts from the first time.
func (t *timing) begin(conn, request uint64, now mono.Time) {
	near, tag := t.find(conn, request)
	var take *slot
	var had uint64
	oldest := int64(now)
	for i := range near {
		s := &near[i]
		has := s.tag.Load()
		if has == tag {
			return
		}
		since := s.since.Load()
		if has == slotFree {
			since = -1
		}
		if has != slotTaken && (take == nil || since < oldest) {
			take, had, oldest = s, has, since
		}
	}
	if take != nil && take.tag.CompareAndSwap(had, slotTaken) {
		take.since.Store(int64(now))
		take.tag.Store(tag)
	}
}

// end records the duration of a request.
func (t *timing) end(conn, id uint64, request protocol.Request, r result, now func() mono.Time) {
	near, tag := t.find(conn, id)
	for i := range near {
		s := &near[i]
		if s.tag.Load() != tag {
			continue
		}
		since := mono.Time(s.since.Load())
		if s.tag.CompareAndSwap(tag, slotFree) && int(request) < len(t.durations) {
			t.durations[request][r].observe(now().Sub(since))
		}
		return
	}
}

// answered updates the metrics for the answer to a call.
func (g *Gateway) answered(conn uint64, a *protocol.Answer) {
	g.stats.countAnswer(a)
	if a.Request != loginRequest {
		g.timing.end(conn, a.RequestID, a.Request, resultOf(a.Error), g.now)
	}
}

// recordLogin records the duration of a login. end is the close code that rejected the login, or 0.
func (g *Gateway) recordLogin(conn uint64, end invitation.End) {
	g.timing.end(conn, loginID, loginRequest, resultOfLogin(end), g.now)
}

// bounds are the upper bounds of the buckets of a distribution. A send to a device that does not acknowledge is
// answered after 0.3 s.
var bounds = [...]time.Duration{
	100 * time.Microsecond, 250 * time.Microsecond, 500 * time.Microsecond,
	time.Millisecond, 2500 * time.Microsecond, 5 * time.Millisecond,
	10 * time.Millisecond, 25 * time.Millisecond, 50 * time.Millisecond,
	100 * time.Millisecond, 250 * time.Millisecond, 500 * time.Millisecond,
	time.Second, 2500 * time.Millisecond, 5 * time.Second, 10 * time.Second, 30 * time.Second,
}

// distribution counts durations.
type distribution struct {
	counts [len(bounds) + 1]atomic.Uint64
	sum    atomic.Int64 // nanoseconds
}

func (d *distribution) observe(took time.Duration) {
	i := 0
	for i < len(bounds) && took > bounds[i] {
		i++
	}
	d.counts[i].Add(1)
	d.sum.Add(int64(took))
}

var durationDesc = prometheus.NewDesc("ringfleet_gateway_request_seconds",
	"From the receipt of a request or login to its answer, by request and result: ok, refused, retry (the "+
		"client retries).",
	[]string{"request", "result"}, nil)

// collect sends the histograms. Each kind of request has at least the histogram for the result ok.
func (t *timing) collect(ch chan<- prometheus.Metric) {
	for request := range t.durations {
		name := protocol.Request(request).String()
		if protocol.Request(request) == loginRequest {
			name = "login"
		}
		for r := range results {
			d := &t.durations[request][r]
			total, buckets := uint64(0), make(map[float64]uint64, len(bounds))
			for i := range bounds {
				total += d.counts[i].Load()
				buckets[bounds[i].Seconds()] = total
			}
			total += d.counts[len(bounds)].Load()
			if total > 0 || r == resultOK {
				ch <- prometheus.MustNewConstHistogram(durationDesc, total, time.Duration(d.sum.Load()).Seconds(), buckets, name,
					r.String())
			}
		}
	}
}
