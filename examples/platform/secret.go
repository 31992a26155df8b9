package main

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// sharedSecret stands for your store of secrets. The first process writes the secret into a directory, and all
// processes read it from there.
func sharedSecret(dir string) ([]byte, error) {
	path := filepath.Join(dir, "secret")
	draft := path + "-" + rand.Text()
	if err := os.WriteFile(draft, []byte(rand.Text() + rand.Text())[:32], 0o600); err != nil {
		return nil, err
	}
	defer func() { _ = os.Remove(draft) }() // a draft that stays has no effect
	// A link fails if the file exists, and no process sees a part of the secret.
	if err := os.Link(draft, path); err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, err
	}
	return os.ReadFile(path)
}
