// Package kept stores a value that a node makes at its first start, and needs again at each later start.
package kept

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/ringfleet/ringfleet/internal/sys/files/textfile"
)

// Value returns the value in a file. If there is no such file, Value first creates it with the value fresh, readable
// only by this user. Processes that call Value at the same time all get the same value.
func Value(path, fresh string) (string, error) {
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		if err := create(path, fresh); err != nil && !errors.Is(err, fs.ErrExist) {
			return "", err
		}
	}
	return textfile.Value(path)
}

// create gives the file its name only when it is complete, so that neither a crash nor another process sees a part.
func create(path, value string) error {
	file, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*")
	if err != nil {
		return &fs.PathError{Op: "create", Path: path, Err: errors.Unwrap(err)}
	}
	defer func() { _ = os.Remove(file.Name()) }() // a draft that stays has no effect
	_, err = file.WriteString(value + "\n")
	if err = errors.Join(err, file.Sync(), file.Close()); err != nil {
		return err
	}
	return os.Link(file.Name(), path) // unlike a rename, a link replaces no file
}
