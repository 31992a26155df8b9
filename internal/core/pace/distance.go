package pace

import "time"

// A round trip is longer than usual either because of a queue, or because the route has changed. A queue needs a large
// backlog, and its length keeps changing, because the nodes react to it.

const (
	// maxDistance is the longest round trip that is put down to the network instead of queues.
	maxDistance = 500 * time.Millisecond
	// distanceKept is the least time for which the shortest round trip is remembered. After that the route may be longer.
	distanceKept = 5 * time.Second
	// calmBacklog is the largest backlog at which a longer round trip counts as a longer route instead of a queue.
	calmBacklog = markEvery
	// A plateau shows a route if it has lasted for plateauTime and plateauEchoes.
	plateauTime   = time.Second
	plateauEchoes = 4
	// doubtTime is how long a lane that has become late may need to tell a longer route from a queue.
	doubtTime = plateauTime + maxDistance
)

// distance is the shortest recent round trip of a lane.
type distance struct {
	since             Time // when the current period began; 0: nothing was measured
	current, previous time.Duration
	plateau           plateau
}

// observe handles an echo. backlog is the number of messages that were sent during its round trip. steered is set if
// the window of turns may be what keeps the round trip steady.
func (d *distance) observe(now Time, roundTrip time.Duration, backlog uint64, steered bool) {
	d.plateau.add(now, roundTrip)
	longerRoute := !steered && d.plateau.showsRoute(now) && d.plateau.shortest > d.shortest()+targetDelay
	switch {
	case d.since == 0, longerRoute:
		d.since, d.current, d.previous = now, d.plateau.shortest, d.plateau.shortest
	case backlog <= calmBacklog && now >= d.since.Add(distanceKept):
		d.since, d.current, d.previous = now, roundTrip, d.current
	default:
		d.current = min(d.current, roundTrip)
	}
}

func (d *distance) shortest() time.Duration { return min(d.current, d.previous, maxDistance) }

// plateau is the latest series of echoes whose round trips differ by at most a tenth.
type plateau struct {
	since             Time
	echoes            int
	shortest, longest time.Duration
}

func (p *plateau) add(now Time, roundTrip time.Duration) {
	p.shortest, p.longest = min(p.shortest, roundTrip), max(p.longest, roundTrip)
	p.echoes++
	if p.since == 0 || p.longest-p.shortest > p.shortest/10 {
		*p = plateau{since: now, echoes: 1, shortest: roundTrip, longest: roundTrip}
	}
}

func (p *plateau) showsRoute(now Time) bool {
	return p.echoes >= plateauEchoes && now >= p.since.Add(plateauTime) && p.longest <= maxDistance
}

// mayHaveLongerRoute reports whether the lane's round trip has just jumped, to a time that a route can explain.
func (l *lane) mayHaveLongerRoute(now Time) bool {
	withinReach := len(l.open) == 0 || now.Sub(l.open[0].at) <= maxDistance
	return withinReach && now < l.jumpedAt.Add(doubtTime)
}
