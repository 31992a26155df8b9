// Package spool keeps the changes to a node's backlogs in files while its store fails, and passes them to the store
// when it works. Design: docs/contributors/adr/0022-saved-events.md.
//
// The files have the events and the removals. Memory has only the latest state of each event. That an event is held or
// released is not written, because a restart frees all events of a process.
package spool

import (
	"errors"
	"log/slog"
	"os"
	"slices"
	"sync"

	"github.com/ringfleet/ringfleet/internal/core/saved"
	"github.com/ringfleet/ringfleet/internal/sys/setting"
)

// ErrFull means that a sink has as many events in the spool as it may.
var ErrFull = setting.Errorf("spool", "the spool is full: raise {Events.Backlog}")

// maxDead bounds, for each sink, the events in the files that no longer wait, and the changes to rows of the store.
const maxDead = 1_000_000

// Config is what [Open] needs.
type Config struct {
	Directory string
	Origin    Origin
	Confirmed saved.Confirmations // see [Stranded.Confirmation]
	Limit     int                 // of the waiting events for each sink
	Logger    *slog.Logger
}

// Spool has the changes that the store lacks. It is safe for concurrent use.
type Spool struct {
	config   Config
	stranded []Stranded

	mu         sync.Mutex
	lines      map[string]*line // by sink
	paths      []string         // the oldest first
	file       *os.File         // the last of paths; nil until this process has something to write
	lastNumber int
	failure    error // of the last write
}

// state is what the store must learn about an event.
type state uint8

const (
	none     state = iota
	held           // the event is in a file, and this process delivers it from memory
	free           // the event is in a file, and no process holds it
	released       // the store has the event, and no process holds it any longer
	removed        // the store may have the event, and must delete it
)

func (s state) inFile() bool { return s == held || s == free }

// line has the changes to the backlog of one sink.
type line struct {
	states  map[saved.Key]state
	waiting int  // the states that are inFile
	written int  // the events in the files, including those that no longer wait
	full    bool // the last event did not fit
}

func (l *line) set(key saved.Key, next state) {
	if l.states[key].inFile() {
		l.waiting--
	}
	if next.inFile() {
		l.waiting++
	}
	if next == none {
		delete(l.states, key)
	} else {
		l.states[key] = next
	}
}

// Open returns the spool of a node, with the files that its earlier processes have left. A directory that cannot be
// used shows in [Status.Failure], and each write tries it again.
func Open(config Config) *Spool {
	s := &Spool{config: config, lines: map[string]*line{}}
	err := s.load()
	if s.failure = s.probe(); s.failure == nil {
		s.failure = err
	}
	return s
}

// Close closes the file. The changes stay in it for the next process.
func (s *Spool) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closeFile()
}

func (s *Spool) lineOf(sink string) *line {
	if s.lines[sink] == nil {
		s.lines[sink] = &line{states: map[saved.Key]state{}}
	}
	return s.lines[sink]
}

// Has reports whether the spool has a change of an event. Further changes of that event must then go to the spool,
// too, so that they do not overtake it.
func (s *Spool) Has(sink string, key saved.Key) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.lineOf(sink).states[key] != none
}

// Add is like [saved.Backlog.Add]. If not all events fit, it saves the first ones and returns [ErrFull].
func (s *Spool) Add(sink string, events []saved.Event) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	l, next := s.lineOf(sink), map[saved.Key]state{}
	room := min(s.config.Limit-l.waiting, s.config.Limit+maxDead-l.written)
	var lines []byte
	var rejected error
	added := 0
	for _, e := range events {
		if !l.states[e.Key].inFile() {
			if added >= room {
				rejected = ErrFull
				continue
			}
			text, err := encodeEvent(e.Event)
			if err != nil {
				s.config.Logger.Error("event cannot be encoded, and is not saved", "sink", sink, "error", err)
				continue
			}
			lines = record{verbAdd, sink, e.Key, text}.appendTo(lines)
			added++
		}
		if next[e.Key] = free; e.Held {
			next[e.Key] = held
		}
	}
	if err := s.write(lines); err != nil {
		return err
	}
	for key, state := range next {
		l.set(key, state)
	}
	if rejected != nil && !l.full {
		s.config.Logger.Error("spool is full: further events wait in memory, and may be dropped", "sink", sink,
			"events", l.waiting, "hint", setting.Text("repair the store, or raise {Events.Backlog}"))
	}
	l.written, l.full = l.written+added, rejected != nil
	return rejected
}

// Release is like [saved.Backlog.Release] without a delay.
func (s *Spool) Release(sink string, keys []saved.Key) {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.lineOf(sink)
	for _, key := range keys {
		switch l.states[key] {
		case held:
			l.set(key, free)
		case none:
			l.set(key, released)
		case free, released, removed:
		}
	}
}

// Remove is like [saved.Backlog.Remove]. After an error the removals still apply in this process.
func (s *Spool) Remove(sink string, keys []saved.Key) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.lineOf(sink)
	var lines []byte
	var rejected error
	for _, key := range keys {
		if l.states[key] == none && len(l.states)-l.waiting >= maxDead {
			rejected = ErrFull
			continue
		}
		lines = record{verb: verbRemove, sink: sink, key: key}.appendTo(lines)
		l.set(key, removed)
	}
	return errors.Join(rejected, s.write(lines))
}

// Status describes a spool.
type Status struct {
	Waiting  int   // events, for all sinks together
	Failure  error // why the spool takes no further events, or nil
	Stranded []Stranded
}

// Status returns the state of the spool.
func (s *Spool) Status() Status {
	isGone := func(file Stranded) bool { return !exists(file.Path) } // its own node may have taken it meanwhile
	status := Status{Stranded: slices.DeleteFunc(slices.Clone(s.stranded), isGone)}
	s.mu.Lock()
	defer s.mu.Unlock()
	status.Failure = s.failure
	for _, l := range s.lines {
		status.Waiting += l.waiting
		if l.full && status.Failure == nil {
			status.Failure = ErrFull
		}
	}
	return status
}
