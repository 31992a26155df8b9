package fleet

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"strings"
)

// BuildOptions determines what is built. The zero value builds cmd/node of the module around the working directory.
type BuildOptions struct {
	// Module is a directory in the module. The default is the working directory.
	Module string
	// Commit is the commit to build, by any name that git accepts. The default is the working tree.
	Commit string
	// Packages are the programs to build. The default is ./cmd/node.
	Packages []string
	// Flags are passed to go build, for example -race.
	Flags []string
}

// ErrNoModule is returned by [Build] if the directory is in no module.
var ErrNoModule = errors.New("fleet: build: this folder is in no checkout of the source")

// Binaries are programs that were built.
type Binaries struct{ dir string }

// BinariesIn returns the programs that another process has built into a directory.
func BinariesIn(dir string) *Binaries { return &Binaries{dir: dir} }

// Path returns the path of a program, by the last element of its package path.
func (b *Binaries) Path(name string) string {
	if runtime.GOOS == "windows" {
		name += ".exe"
	}
	return filepath.Join(b.dir, name)
}

// Remove deletes the programs.
func (b *Binaries) Remove() { _ = os.RemoveAll(b.dir) } // a leftover in the directory for temporary files does no harm

// Build builds programs into a new directory. The error has the compiler's output. It takes seconds, or minutes with an
// empty build cache.
func Build(ctx context.Context, o BuildOptions) (*Binaries, error) {
	if len(o.Packages) == 0 {
		o.Packages = []string{"./cmd/node"}
	}
	root, err := output(ctx, o.Module, "go", "env", "GOMOD")
	if err != nil {
		return nil, err
	}
	gomod := strings.TrimSpace(string(root))
	if gomod == "" || gomod == os.DevNull {
		return nil, ErrNoModule
	}
	source := filepath.Dir(gomod)
	b := &Binaries{}
	if b.dir, err = os.MkdirTemp("", "ringfleet-build-"); err != nil {
		return nil, fmt.Errorf("fleet: build: %w", err)
	}
	if o.Commit != "" {
		files := filepath.Join(b.dir, "source")
		defer func() { _ = os.RemoveAll(files) }() // a leftover in the directory for temporary files does no harm
		if err := checkOut(ctx, source, o.Commit, files); err != nil {
			b.Remove()
			return nil, err
		}
		source = files
	}
	args := append([]string{"build", "-buildvcs=false"}, o.Flags...)
	for _, pkg := range o.Packages {
		if _, err := output(ctx, source, "go", append(args, "-o", b.Path(path.Base(pkg)), pkg)...); err != nil {
			b.Remove()
			return nil, err
		}
	}
	return b, nil
}

// checkOut writes the files of a commit to a directory. It does not change the working tree.
func checkOut(ctx context.Context, repository, commit, dir string) error {
	archive, err := output(ctx, repository, "git", "archive", "--format=tar", commit)
	if err != nil {
		return err
	}
	for r := tar.NewReader(bytes.NewReader(archive)); ; {
		header, err := r.Next()
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err == nil && !filepath.IsLocal(header.Name):
			err = fmt.Errorf("the archive has a file %q", header.Name)
		case err == nil && header.Typeflag == tar.TypeDir:
			err = os.MkdirAll(filepath.Join(dir, header.Name), 0o755)
		case err == nil && header.Typeflag == tar.TypeReg:
			err = extract(filepath.Join(dir, header.Name), r)
		}
		if err != nil {
			return fmt.Errorf("fleet: check out %s: %w", commit, err)
		}
	}
}

func extract(name string, r io.Reader) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	text, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	return os.WriteFile(name, text, 0o644)
}

// output runs a command and returns its standard output. The error has its standard error.
func output(ctx context.Context, dir, name string, args ...string) ([]byte, error) {
	command := exec.CommandContext(ctx, name, args...)
	command.Dir = dir
	var complaint bytes.Buffer
	command.Stderr = &complaint
	out, err := command.Output()
	if err != nil {
		return nil, fmt.Errorf("fleet: %s: %w\n%s", command, err, complaint.String())
	}
	return out, nil
}
