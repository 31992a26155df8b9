package engine

import (
	"errors"
	"fmt"
	"hash/maphash"
	"iter"
	"math"
	"sync"
	"sync/atomic"

	"github.com/asynkron/protoactor-go/actor"
)

// The errors of [Directory.Tell]. The message was dropped.
var (
	// ErrBusy means that the actor's mailbox or the directory is full. Try again later.
	ErrBusy = errors.New("engine: too many messages wait for this actor, or too many actors are live: try again later")
	// ErrFull is an [ErrBusy] for a message that needs a new actor while too many actors are live.
	ErrFull = fmt.Errorf("engine: the directory is full: %w", ErrBusy)
	// ErrStopped means that the system is stopping. Try again elsewhere.
	ErrStopped = errors.New("engine: the node is stopping: try another one")
	// ErrPanic means that the key could not be hashed or compared. The panic was logged and counted.
	ErrPanic = errors.New("engine: panic in the directory")
)

// DirectoryOptions configure a [Directory].
type DirectoryOptions[K comparable] struct {
	// Activate returns a new actor for key, whose first message is msg, or nil if no actor should be created. It is called
	// under a lock, so it must be fast and must not send messages. Required.
	Activate func(key K, msg any) Behavior
	// Miss handles each message for which Activate returned nil. It runs on the sender's goroutine or, for a message that
	// an actor left behind, on that actor's goroutine. No lock is held. By default such messages are dropped.
	Miss func(key K, msg any)
	// Hash returns the hash of a key. Only the low 32 bits are used. The default is hash/maphash.
	Hash func(key K) uint64
	// Mailbox is how many messages may wait for one actor. Above the limit, Tell returns ErrBusy. Ticks, and messages of
	// an actor to itself, count toward the limit but are never rejected. The default is 1,024.
	Mailbox int
	// Limit is how many actors may be live. Above the limit, a Tell that needs a new actor returns ErrFull. The default is
	// 8,388,608.
	Limit int
}

const (
	shards         = 256
	defaultMailbox = 1_024
	defaultLimit   = 8 << 20
	unlimited      = math.MaxInt
)

// Directory has the actors of one kind on this node, by key. An actor is created by the first message for its key and
// ends when it leaves ([Context.Leave]).
//
// # Guarantees
//
// Every message for which Tell returned nil is handled exactly once: by the Receive of an actor of the key, or by Miss.
// The only exception is [System.Stop], which drops waiting messages and counts them. There is at most one actor of a
// key at a time, and all messages of a key are handled in the order in which Tell accepted them, even when one actor
// replaces another. Two Tells by one goroutine are accepted in the order of the calls. Messages that go to Miss are
// ordered only among themselves.
//
// All methods are safe for concurrent use, by actors too, and never block for longer than another
// Tell to the same shard takes.
type Directory[K comparable] struct {
	sys      *System
	activate func(key K, msg any) Behavior
	miss     func(key K, msg any)
	hash     func(key K) uint64
	mailbox  int
	limit    int64
	live     atomic.Int64
	missed   atomic.Uint64
	shards   [shards]shard[K]
}

// shard is a part of a directory. Messages are posted under its lock. So after an actor was removed from live under
// that lock, no further message arrives in its mailbox.
type shard[K comparable] struct {
	dir      *Directory[K]
	props    *actor.Props
	mu       sync.Mutex
	live     actors[K]
	spawning *activation[K] // the actor that props produces; nil outside of spawn
	closed   bool

	activated, left, redelivered, dropped, busy uint64
}

// NewDirectory returns an empty directory of sys. It panics without options.Activate.
func NewDirectory[K comparable](sys *System, options DirectoryOptions[K]) *Directory[K] {
	if options.Activate == nil {
		panic("engine: DirectoryOptions.Activate is not set")
	}
	d := &Directory[K]{
		sys: sys, activate: options.Activate, miss: options.Miss, hash: options.Hash,
		mailbox: options.Mailbox, limit: int64(options.Limit),
	}
	if d.mailbox == 0 {
		d.mailbox = defaultMailbox
	}
	if d.limit == 0 {
		d.limit = defaultLimit
	}
	if d.miss == nil {
		d.miss = func(K, any) {}
	}
	if d.hash == nil {
		seed := maphash.MakeSeed()
		d.hash = func(key K) uint64 { return maphash.Comparable(seed, key) }
	}
	for i := range d.shards {
		s := &d.shards[i]
		s.dir = d
		s.props = s.newProps()
	}
	sys.addDirectory(d)
	return d
}

// Tell sends msg to the actor of key, which is created if it does not exist. It never waits for the actor. The error is
// [ErrBusy], [ErrFull], [ErrStopped] or [ErrPanic]; nil means that an actor or Miss has msg. msg must not be changed
// after that, and must not be a message type of protoactor.
func (d *Directory[K]) Tell(key K, msg any) error { return d.tell(key, msg, d.mailbox) }

// tell sends msg to the actor of key, or to Miss. mailbox is the limit of waiting messages. If it is unlimited, the
// limit on live actors does not apply either.
func (d *Directory[K]) tell(key K, msg any, mailbox int) error {
	missed, err := d.post(key, msg, mailbox)
	if missed {
		d.callMiss(key, msg)
	}
	return err
}

// post puts msg into the mailbox of the actor of key. It returns true if the key has no actor and none is created.
func (d *Directory[K]) post(key K, msg any, mailbox int) (missed bool, err error) {
	defer d.sys.recoverPanic("directory")
	err = ErrPanic // returned if the function panics
	s, hash := d.shard(key)
	s.mu.Lock()
	defer s.mu.Unlock()
	a, refused := s.find(key, hash, msg, mailbox)
	if a != nil {
		d.sys.root.Send(a.pid, msg)
	}
	return a == nil && refused == nil, refused
}

// shard returns the shard of a key, and the hash of the key.
func (d *Directory[K]) shard(key K) (*shard[K], uint32) {
	hash := uint32(d.hash(key))
	return &d.shards[hash%shards], hash
}

// find returns the actor for msg, or nil if no actor should be created.
func (s *shard[K]) find(key K, hash uint32, msg any, mailbox int) (*activation[K], error) {
	if s.closed {
		return nil, ErrStopped
	}
	a := s.live.get(hash, key)
	if a != nil && mailbox == s.dir.mailbox {
		mailbox += int(a.mailbox.extension.Load())
	}
	switch {
	case a != nil && a.mailbox.UserMessageCount() >= mailbox:
		s.busy++
		return nil, ErrBusy
	case a != nil:
		return a, nil
	}
	behavior := s.dir.callActivate(key, msg)
	switch {
	case behavior == nil:
		return nil, nil //nolint:nilnil // the message goes to Miss
	case mailbox != unlimited && s.dir.live.Load() >= s.dir.limit:
		s.busy++
		return nil, ErrFull
	}
	return s.spawn(key, hash, behavior), nil
}

// remove removes a from the directory and passes on the messages in its mailbox, which protoactor would drop. The actor
// calls it while it is stopping.
func (s *shard[K]) remove(a *activation[K]) {
	for _, msg := range s.replace(a) {
		s.dir.callMiss(a.key, msg)
	}
}

// replace removes a, and gives its messages to the next actor of its key. It returns the messages for which there is no
// next actor.
func (s *shard[K]) replace(a *activation[K]) (missed []any) {
	d := s.dir
	s.mu.Lock()
	defer s.mu.Unlock()
	s.live.remove(a)
	s.left++
	d.live.Add(-1)
	var successor *activation[K]
	for l := a.mailbox.nextUser(); l != nil; l = a.mailbox.nextUser() {
		if _, stale := l.msg.(Tick); stale {
			continue
		}
		if s.closed {
			s.dropped++
			continue
		}
		if successor == nil {
			behavior := d.callActivate(a.key, l.msg)
			if behavior == nil {
				missed = append(missed, l.msg)
				continue
			}
			successor = s.spawn(a.key, a.hash, behavior)
		}
		s.redelivered++
		d.sys.root.Send(successor.pid, l.msg)
	}
	return missed
}

// callActivate calls Activate. A panic counts as nil.
func (d *Directory[K]) callActivate(key K, msg any) (b Behavior) {
	defer d.sys.recoverPanic("activate")
	return d.activate(key, msg)
}

// callMiss calls Miss.
func (d *Directory[K]) callMiss(key K, msg any) {
	defer d.sys.recoverPanic("miss")
	d.missed.Add(1)
	d.miss(key, msg)
}

// Len returns how many actors are live. O(1).
func (d *Directory[K]) Len() int { return int(d.live.Load()) }

// Keys returns the keys of the live actors. It copies the keys of one shard at a time under its lock, so the loop may
// call the directory; actors that start or end meanwhile may be missing or included. O(n).
func (d *Directory[K]) Keys() iter.Seq[K] {
	return func(yield func(K) bool) {
		var keys []K
		for i := range d.shards {
			s := &d.shards[i]
			keys = keys[:0]
			s.mu.Lock()
			for a := range s.live.all {
				keys = append(keys, a.key)
			}
			s.mu.Unlock()
			for _, key := range keys {
				if !yield(key) {
					return
				}
			}
		}
	}
}

// DirectoryStats are the counts of a directory since its start.
type DirectoryStats struct {
	Live        int    // live actors
	Activated   uint64 // actors started
	Left        uint64 // actors ended
	Redelivered uint64 // messages that an actor left behind for the next actor of its key
	Missed      uint64 // messages passed to Miss
	Dropped     uint64 // messages dropped when the system stopped
	Busy        uint64 // messages rejected with ErrBusy
}

// Stats returns the counts. While the directory is in use they are not a consistent snapshot. It takes each shard's
// lock once.
func (d *Directory[K]) Stats() DirectoryStats {
	stats := DirectoryStats{Live: d.Len(), Missed: d.missed.Load()}
	for i := range d.shards {
		s := &d.shards[i]
		s.mu.Lock()
		stats.Activated += s.activated
		stats.Left += s.left
		stats.Redelivered += s.redelivered
		stats.Dropped += s.dropped
		stats.Busy += s.busy
		s.mu.Unlock()
	}
	return stats
}

// close implements directory: it accepts no more messages and stops the actors.
func (d *Directory[K]) close() {
	for i := range d.shards {
		s := &d.shards[i]
		s.mu.Lock()
		s.closed = true
		for a := range s.live.all {
			a.Leave()
		}
		s.mu.Unlock()
	}
}
