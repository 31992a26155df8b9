package spool

import (
	"errors"
	"io/fs"
	"maps"
	"slices"

	"github.com/ringfleet/ringfleet/internal/core/saved"
)

// batchSize is the number of changes in one request to the store.
const batchSize = 500

// Batch has changes to the backlog of one sink. No event is in two of its lists.
type Batch struct {
	Sink              string
	Added             []saved.Event
	Released, Removed []saved.Key
}

// Replay passes the changes to apply, and deletes the files if no change is left. It returns the number of events that
// were passed on. The spool is not locked while apply runs, and a change that is made meanwhile waits for the next
// call. Only one call may run at a time.
func (s *Spool) Replay(apply func(Batch) error) (events int, err error) {
	before, paths := s.snapshot()
	pending := map[string][]record{}
	flush := func(sink string) error {
		count, err := s.replayEvents(sink, pending[sink], apply)
		events, pending[sink] = events+count, nil
		return err
	}
	err = readEvents(paths, func(r record) error {
		if !before[r.sink][r.key].inFile() {
			return nil
		}
		delete(before[r.sink], r.key)
		if pending[r.sink] = append(pending[r.sink], r); len(pending[r.sink]) < batchSize {
			return nil
		}
		return flush(r.sink)
	})
	for sink, states := range before {
		if err == nil {
			err = flush(sink)
		}
		if err == nil {
			err = s.replayRest(sink, states, apply)
		}
	}
	if err != nil {
		return events, err
	}
	return events, s.clearIfDone()
}

func (s *Spool) snapshot() (states map[string]map[saved.Key]state, paths []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	states = map[string]map[saved.Key]state{}
	for sink, l := range s.lines {
		states[sink] = maps.Clone(l.states)
	}
	return states, slices.Clone(s.paths)
}

// readEvents calls visit for each record that adds an event. It skips a file that somebody has deleted.
func readEvents(paths []string, visit func(record) error) error {
	for _, path := range paths {
		var failed error
		_, err := readRecords(path, func(r record) error {
			if r.verb == verbAdd {
				failed = visit(r)
			}
			return failed
		})
		if failed != nil {
			return failed
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

func (s *Spool) stateOf(sink string, key saved.Key) state {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.lineOf(sink).states[key]
}

// replayEvents passes on the events of some records that still wait, and returns their number.
func (s *Spool) replayEvents(sink string, records []record, apply func(Batch) error) (int, error) {
	batch, sent := Batch{Sink: sink}, map[saved.Key]state{}
	for _, r := range records {
		state := s.stateOf(sink, r.key)
		if !state.inFile() {
			continue
		}
		sent[r.key] = state
		if e := decodeEvent(r.event); e != nil {
			batch.Added = append(batch.Added, saved.Event{Key: r.key, Event: e, Held: state == held})
		}
	}
	if len(batch.Added) > 0 {
		if err := apply(batch); err != nil {
			return 0, err
		}
	}
	s.logLost(sink, len(sent)-len(batch.Added))
	s.finish(sink, sent)
	return len(batch.Added), nil
}

// replayRest passes on the releases and the removals. An event that is still in states was not found in the files.
func (s *Spool) replayRest(sink string, states map[saved.Key]state, apply func(Batch) error) error {
	for keys := range slices.Chunk(slices.Collect(maps.Keys(states)), batchSize) {
		batch, sent := Batch{Sink: sink}, map[saved.Key]state{}
		for _, key := range keys {
			switch sent[key] = states[key]; states[key] {
			case released:
				batch.Released = append(batch.Released, key)
			case removed:
				batch.Removed = append(batch.Removed, key)
			case none, held, free:
			}
		}
		if err := apply(batch); err != nil {
			return err
		}
		s.logLost(sink, len(keys)-len(batch.Released)-len(batch.Removed))
		s.finish(sink, sent)
	}
	return nil
}

func (s *Spool) logLost(sink string, events int) {
	if events > 0 {
		s.config.Logger.Error("events were dropped from the spool: their file is damaged or was deleted",
			"sink", sink, "events", events)
	}
}

// finish forgets the changes that the store has now, unless their events have changed again. It notes them in the file,
// so that the next process does not repeat them after a kill.
func (s *Spool) finish(sink string, sent map[saved.Key]state) {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.lineOf(sink)
	var lines []byte
	for key, state := range sent {
		if l.states[key] != state {
			continue
		}
		l.set(key, none)
		if state != released {
			lines = record{verb: verbDone, sink: sink, key: key}.appendTo(lines)
		}
	}
	_ = s.write(lines) // a full disk must not stop the replay, which frees it
}

func (s *Spool) clearIfDone() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.lines {
		if len(l.states) > 0 {
			return nil
		}
	}
	clear(s.lines)
	if len(s.paths) == 0 && s.failure == nil {
		return nil
	}
	if err := s.deleteFiles(); err != nil {
		return err
	}
	s.failure = s.probe()
	return nil
}
