package visibility

import (
	"math"
	"time"
)

const (
	// recentAnswers is the number of answers whose mean can become the base of a window.
	recentAnswers = 16
	// varianceAnswers is about the number of answers that the variance remembers.
	varianceAnswers = 64
)

// A sample is a set of latencies.
type sample struct {
	answers int
	total   time.Duration
	fastest time.Duration
}

func (s *sample) add(latency time.Duration) {
	s.merge(sample{answers: 1, total: latency, fastest: latency})
}

func (s *sample) merge(other sample) {
	if s.answers == 0 || other.fastest < s.fastest {
		s.fastest = other.fastest
	}
	s.answers += other.answers
	s.total += other.total
}

func (s *sample) mean() time.Duration { return s.total / time.Duration(s.answers) }

// A history describes the latencies of the latest answers.
type history struct {
	answers int
	ring    [recentAnswers]time.Duration
	// variance is in square nanoseconds. It is estimated from the differences between consecutive answers, because a
	// queue delays both answers alike.
	variance float64
}

func (h *history) add(latency time.Duration) {
	if h.answers > 0 {
		difference := float64(latency - h.ring[(h.answers-1)%recentAnswers])
		h.variance += (difference*difference/2 - h.variance) / float64(min(h.answers, varianceAnswers))
	}
	h.ring[h.answers%recentAnswers] = latency
	h.answers++
}

func (h *history) recent() (s sample) {
	for _, latency := range h.ring[:min(h.answers, recentAnswers)] {
		s.add(latency)
	}
	return s
}

// margin returns how far chance may have moved the mean of a sample, which is two standard errors.
func (h *history) margin(s sample) time.Duration {
	return time.Duration(2 * math.Sqrt(h.variance/float64(s.answers)))
}
