package spool

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
)

// This file finds, writes and deletes the files of a spool. A process locks the file that it appends to, and no other
// process takes a locked file.

// fileName matches the name of a file. The number orders the files of a node.
var fileName = regexp.MustCompile(`^ringfleet-(\d{6,})-\w+\.spool$`)

// Stranded is a file in the directory that this process does not take.
type Stranded struct {
	Path   string
	Reason error
	// Confirmation makes a process take the file. It is "" if this version cannot read the file, or if it is in use.
	Confirmation string
}

// ErrInUse is the [Stranded.Reason] of a file that a running process appends to.
var ErrInUse = errors.New("another process still writes it")

// openUnused opens and locks a file for appending.
func openUnused(path string) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_APPEND, 0)
	if err == nil && !tryLock(f) {
		return nil, errors.Join(ErrInUse, f.Close())
	}
	return f, err
}

func isInUse(path string) bool {
	f, err := openUnused(path)
	if err == nil {
		_ = f.Close() // nothing was written
	}
	return errors.Is(err, ErrInUse)
}

// load takes the files that earlier processes of this node have left.
func (s *Spool) load() error {
	entries, err := os.ReadDir(s.config.Directory) // sorted by name
	for _, entry := range entries {
		match := fileName.FindStringSubmatch(entry.Name())
		if match == nil {
			continue
		}
		number, _ := strconv.Atoi(match[1])
		s.lastNumber = max(s.lastNumber, number)
		if info, err := entry.Info(); err != nil || info.Size() == 0 {
			continue
		}
		file := Stranded{Path: filepath.Join(s.config.Directory, entry.Name()), Confirmation: "spool=" + entry.Name()}
		writer, err := readOrigin(file.Path)
		switch {
		case errors.Is(err, errNewer):
			file.Confirmation = ""
		case isInUse(file.Path):
			file.Confirmation, err = "", ErrInUse
		case s.config.Confirmed.Has(file.Confirmation):
			err = nil
		case err == nil:
			err = s.config.Origin.whyNot(writer)
		}
		if err == nil {
			err = s.take(file.Path)
		}
		if file.Reason = err; err != nil {
			s.stranded = append(s.stranded, file)
		}
	}
	return err
}

func (s *Spool) take(path string) error {
	damaged, err := readRecords(path, func(r record) error {
		l := s.lineOf(r.sink)
		switch r.verb {
		case verbAdd:
			l.set(r.key, free)
			l.written++
		case verbRemove:
			l.set(r.key, removed)
		case verbDone:
			l.set(r.key, none)
		}
		return nil
	})
	if damaged > 0 {
		s.config.Logger.Warn("spool file has damaged lines, which are skipped", "file", path, "lines", damaged)
	}
	if err == nil {
		s.paths = append(s.paths, path)
	}
	return err
}

// probe returns an error if no file can be created in the directory.
func (s *Spool) probe() error {
	f, err := os.CreateTemp(s.config.Directory, ".ringfleet-probe-")
	if err != nil {
		return fmt.Errorf("cannot create a file in %s: %w", s.config.Directory, errors.Unwrap(err))
	}
	return errors.Join(f.Close(), os.Remove(f.Name()))
}

// write appends lines, and returns when they are on the disk. The caller holds mu.
func (s *Spool) write(lines []byte) error {
	if len(lines) == 0 {
		return nil
	}
	if s.file == nil {
		if s.failure = s.create(); s.failure != nil {
			return s.failure
		}
	}
	if s.failure != nil { // the last write may have left half a line
		lines = slices.Insert(lines, 0, '\n')
	}
	if _, s.failure = s.file.Write(lines); s.failure == nil {
		s.failure = s.file.Sync()
	}
	return s.failure
}

func (s *Spool) create() error {
	path := filepath.Join(s.config.Directory, fmt.Sprintf("ringfleet-%06d-%s.spool", s.lastNumber+1, rand.Text()[:8]))
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL|os.O_APPEND, 0o600)
	if err != nil {
		return fmt.Errorf("cannot create a file in %s: %w", s.config.Directory, errors.Unwrap(err))
	}
	tryLock(f) // other processes ignore the file while it is empty
	if _, err := f.Write(headerOf(s.config.Origin)); err != nil {
		return errors.Join(err, f.Close(), os.Remove(path))
	}
	s.syncDirectory()
	s.lastNumber++
	s.file, s.paths = f, append(s.paths, path)
	return nil
}

// syncDirectory ignores errors, because some systems cannot sync a directory.
func (s *Spool) syncDirectory() {
	if directory, err := os.Open(s.config.Directory); err == nil {
		_ = directory.Sync()
		_ = directory.Close()
	}
}

// deleteFiles deletes the oldest file first, because later files say which of its events are done. The caller holds mu.
func (s *Spool) deleteFiles() error {
	s.closeFile()
	for len(s.paths) > 0 {
		if err := os.Remove(s.paths[0]); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		s.syncDirectory()
		s.paths = s.paths[1:]
	}
	return nil
}

func (s *Spool) closeFile() {
	if s.file != nil {
		_ = s.file.Close() // each write was synced
		s.file = nil
	}
}
