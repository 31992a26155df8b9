package spool

import (
	"errors"
	"io/fs"
	"slices"

	"github.com/ringfleet/ringfleet/internal/core/saved"
	"github.com/ringfleet/ringfleet/invitation"
)

// Erase removes the waiting events that name a user. Their bytes stay in the files until those are deleted.
func (s *Spool) Erase(user invitation.User) error {
	s.mu.Lock()
	paths := slices.Clone(s.paths)
	s.mu.Unlock()
	found, err := findUser(paths, user)
	for sink, keys := range found {
		err = errors.Join(err, s.Remove(sink, keys))
	}
	for _, file := range s.stranded {
		if writer, unread := readOrigin(file.Path); unread == nil && s.config.Origin.mayShareUsers(writer) {
			err = errors.Join(err, eraseInStranded(file.Path, user))
		}
	}
	return err
}

// findUser returns the keys of the events that name a user, by sink.
func findUser(paths []string, user invitation.User) (map[string][]saved.Key, error) {
	found := map[string][]saved.Key{}
	err := readEvents(paths, func(r record) error {
		if e := decodeEvent(r.event); e != nil && slices.Contains(saved.UsersOf(e), user) {
			found[r.sink] = append(found[r.sink], r.key)
		}
		return nil
	})
	return found, err
}

// eraseInStranded changes a file that this process has not taken, because a node may take it after the store has
// forgotten the erasure. It leaves alone the files of a running process and of another user of the system.
func eraseInStranded(path string, user invitation.User) error {
	f, err := openUnused(path)
	switch {
	case errors.Is(err, ErrInUse), errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrPermission):
		return nil
	case err != nil:
		return err
	}
	defer f.Close()
	found, err := findUser([]string{path}, user)
	if len(found) == 0 {
		return err
	}
	lines := []byte("\n") // the file may end in half a line
	for sink, keys := range found {
		for _, key := range keys {
			lines = record{verb: verbRemove, sink: sink, key: key}.appendTo(lines)
		}
	}
	_, written := f.Write(lines)
	return errors.Join(err, written, f.Sync())
}
