package initcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/ringfleet/ringfleet/internal/command/flagset"
	"github.com/ringfleet/ringfleet/internal/sys/files/textfile"
)

// The permissions of files. Only its owner can enter the outer folder, which therefore protects all of them. systemd
// mounts the inner folder node/ for the node alone. The node has no fixed user id, so every id must be able to read there.
const (
	forOwner fs.FileMode = 0o600
	forNode  fs.FileMode = 0o644
)

// A folder adds files and never replaces one. After the first error its methods do nothing.
type folder struct {
	path    string
	written []string
	kept    bool // a file existed before
	err     error
}

func openFolder(path string) *folder {
	f := &folder{path: path, err: makePrivate(path)}
	f.mkdir("node", 0o755)
	return f
}

// makePrivate creates a folder that only its owner can enter. It refuses a folder that has another purpose.
func makePrivate(path string) error {
	if err := os.MkdirAll(path, 0o755); err != nil {
		return err
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return err
	}
	if len(entries) == 0 {
		return os.Chmod(path, 0o700)
	}
	if inner, err := os.Stat(filepath.Join(path, "node")); err != nil || !inner.IsDir() {
		return fmt.Errorf("%s has other files: choose a new --folder", path)
	}
	info, err := os.Stat(path)
	if err == nil && info.Mode().Perm()&0o077 != 0 {
		return fmt.Errorf("other users could read the keys in %s: run chmod 700 on it, or choose a new --folder", path)
	}
	return err
}

func (f *folder) mkdir(name string, mode fs.FileMode) {
	if path := filepath.Join(f.path, name); f.lacks(name) {
		f.err = errors.Join(os.Mkdir(path, mode), os.Chmod(path, mode)) // Mkdir applies the umask
	}
}

func (f *folder) lacks(name string) bool {
	_, err := os.Lstat(filepath.Join(f.path, name))
	return f.err == nil && err != nil
}

// add writes a file unless it exists. It calls content only if the file is missing.
func (f *folder) add(name string, mode fs.FileMode, content func() string) {
	if !f.lacks(name) {
		f.kept = f.kept || !slices.Contains(f.written, name)
		return
	}
	f.mkdir(filepath.Dir(name), 0o700)
	if text := content(); f.err == nil {
		f.err, f.written = create(filepath.Join(f.path, name), mode, text), append(f.written, name)
	}
}

// copy adds a file for the node with the content of another file. It reports whether both are the same afterwards.
func (f *folder) copy(name, source string) bool {
	var text string
	if f.err == nil {
		text, f.err = textfile.Read(source)
	}
	f.add(name, forNode, func() string { return text })
	return f.read(name) == text
}

func (f *folder) readIfPresent(name string) string {
	if f.lacks(name) {
		return ""
	}
	return f.read(name)
}

func (f *folder) read(name string) (text string) {
	if f.err == nil {
		text, f.err = textfile.Read(filepath.Join(f.path, name))
	}
	return text
}

// derive returns the public part of the secret in a file.
func (f *folder) derive(name string, public func(secret string) (string, error)) string {
	text, err := public(f.read(name))
	f.err = cmp.Or(f.err, flagset.Named(name, err))
	return text
}

// create writes a whole file or none, because a later run would keep half a key. It fails if the file exists.
func create(path string, mode fs.FileMode, text string) error {
	file, err := os.CreateTemp(filepath.Dir(path), ".new-")
	if err != nil {
		return err
	}
	_, err = file.WriteString(text)
	if err = errors.Join(err, file.Chmod(mode), file.Sync(), file.Close()); err == nil {
		err = os.Link(file.Name(), path)
	}
	return errors.Join(err, os.Remove(file.Name()))
}
