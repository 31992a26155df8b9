package stats

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
)

// The range of a histogram. Shorter and longer latencies are clamped to this range.
const (
	Least = time.Microsecond
	Most  = 10 * time.Minute
)

// The significant digits of a histogram.
const (
	fine   = 3
	Coarse = 2 // for histograms that exist in large numbers
)

// Histogram counts latencies. The zero value is empty and has three significant digits. It must not be copied.
type Histogram struct {
	// Digits is the number of significant digits, 1 to 5; zero: 3. Set it before the first use.
	Digits int

	mu  sync.Mutex
	hdr *hdrhistogram.Histogram // nil: empty, or packed
	// the text form of a packed histogram, which takes a thirtieth of the memory; nil: not packed
	text []byte
}

// counted returns the counts, nil if there are none. The mutex must be held.
func (h *Histogram) counted() *hdrhistogram.Histogram {
	if h.text != nil {
		h.hdr, h.text = unpacked(h.text), nil
	}
	return h.hdr
}

// unpacked returns the counts of a packed histogram. The text must come from packed, or have passed UnmarshalText.
func unpacked(text []byte) *hdrhistogram.Histogram {
	if len(text) == 0 {
		return nil
	}
	hdr, _ := hdrhistogram.Decode(slices.Clone(text)) // cannot fail
	return hdr
}

// packed returns the text form of the counts. The mutex must be held.
func (h *Histogram) packed() ([]byte, error) {
	if h.text != nil {
		return h.text, nil
	}
	if h.hdr == nil || h.hdr.TotalCount() == 0 {
		return []byte{}, nil
	}
	text, err := h.hdr.Encode(hdrhistogram.V2CompressedEncodingCookieBase)
	if err != nil {
		return nil, fmt.Errorf("encode a histogram: %w", err)
	}
	return text, nil
}

// Packed returns a copy that takes little memory as long as only MarshalText and Merge use it.
func (h *Histogram) Packed() *Histogram {
	h.mu.Lock()
	defer h.mu.Unlock()
	text, _ := h.packed() // cannot fail for our own histograms
	return &Histogram{Digits: h.Digits, text: text}
}

// made returns the counts, which it creates if needed. The mutex must be held.
func (h *Histogram) made() *hdrhistogram.Histogram {
	if h.counted() == nil {
		if h.Digits == 0 {
			h.Digits = fine
		}
		h.hdr = hdrhistogram.New(Least.Microseconds(), Most.Microseconds(), h.Digits)
	}
	return h.hdr
}

// Record counts a latency.
func (h *Histogram) Record(d time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	_ = h.made().RecordValue(min(max(d, Least), Most).Microseconds()) // is in its range
}

// Merge adds the counts of another histogram, which must not be h itself. Packed histograms stay packed.
func (h *Histogram) Merge(other *Histogram) {
	other.mu.Lock()
	defer other.mu.Unlock()
	more := other.hdr
	if other.text != nil {
		more = unpacked(other.text)
	}
	if more == nil {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	wasPacked := h.text != nil
	h.made().Merge(more) // all have the same range
	if wasPacked {
		h.text, _ = h.packed() // cannot fail for our own histograms
		h.hdr = nil
	}
}

// Reset removes all counts.
func (h *Histogram) Reset() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.text = nil
	if h.hdr != nil {
		h.hdr.Reset()
	}
}

// Count returns the number of latencies.
func (h *Histogram) Count() int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.counted() == nil {
		return 0
	}
	return h.hdr.TotalCount()
}

// At returns the latency at a quantile, 0 to 1; 0 if the histogram is empty.
func (h *Histogram) At(quantile float64) time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.counted() == nil {
		return 0
	}
	return time.Duration(h.hdr.ValueAtQuantile(100*quantile)) * time.Microsecond
}

// Max returns the longest latency, with the histogram's precision.
func (h *Histogram) Max() time.Duration {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.counted() == nil {
		return 0
	}
	return time.Duration(h.hdr.Max()) * time.Microsecond
}

// MarshalText implements encoding.TextMarshaler. An empty histogram is the empty text.
func (h *Histogram) MarshalText() ([]byte, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.packed()
}

// UnmarshalText implements encoding.TextUnmarshaler. It accepts the text of MarshalText, and replaces the counts. The
// histogram is packed afterwards.
func (h *Histogram) UnmarshalText(text []byte) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.hdr, h.text = nil, []byte{}
	if len(text) == 0 {
		return nil
	}
	hdr, err := hdrhistogram.Decode(slices.Clone(text))
	if err != nil {
		return fmt.Errorf("decode a histogram: %w", err)
	}
	if hdr.LowestTrackableValue() != Least.Microseconds() || hdr.HighestTrackableValue() != Most.Microseconds() {
		return fmt.Errorf("decode a histogram: it is of %d to %d, not of %d to %d", hdr.LowestTrackableValue(),
			hdr.HighestTrackableValue(),
			Least.Microseconds(), Most.Microseconds())
	}
	h.text, h.Digits = slices.Clone(text), int(hdr.SignificantFigures())
	return nil
}
