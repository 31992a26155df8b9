package testdb

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/ringfleet/ringfleet/internal/verify/testport"
)

const startTimeout = 2 * time.Minute

// Postgres is a PostgreSQL server. Make it with [StartPostgres].
type Postgres struct {
	t          testing.TB
	bin, dir   string
	port       int
	attributes *syscall.SysProcAttr
	schemas    atomic.Int32

	server *os.Process // nil: it is stopped
	exited chan struct{}
}

// StartPostgres starts a new server, which is stopped and removed when the test ends. It skips the test unless the
// variable TEST_POSTGRES is set. The programs come from Debian's package postgresql, or else from PATH.
func StartPostgres(t testing.TB) *Postgres {
	t.Helper()
	if os.Getenv("TEST_POSTGRES") == "" {
		t.Skip("needs PostgreSQL: install it, and set TEST_POSTGRES=1")
	}
	initdb, err := exec.LookPath("initdb")
	if found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb"); len(found) > 0 {
		initdb, err = found[len(found)-1], nil
	}
	if err == nil {
		initdb, err = filepath.EvalSymlinks(initdb) // the other programs are beside its target
	}
	if err != nil {
		t.Fatalf("PostgreSQL is not installed: %v", err)
	}
	p := newPostgres(t, filepath.Dir(initdb))
	p.Run("initdb", "-D", "data", "-U", "ringfleet", "-A", "trust", "-E", "UTF8", "--no-locale", "--no-sync")
	p.Start()
	return p
}

// StartStandby starts a read-only server that replicates p.
func (p *Postgres) StartStandby(t testing.TB) *Postgres {
	t.Helper()
	standby := newPostgres(t, p.bin)
	standby.Run("pg_basebackup", "-D", "data", "-d", p.URL(), "--write-recovery-conf", "--checkpoint=fast", "--no-sync")
	standby.Start()
	return standby
}

// Promote turns a standby into a primary.
func (p *Postgres) Promote() { p.Run("pg_ctl", "promote", "-D", "data") }

func newPostgres(t testing.TB, bin string) *Postgres {
	t.Helper()
	dir, err := os.MkdirTemp("", "ringfleet-postgres") //nolint:usetesting // the server's user cannot enter t.TempDir
	if err != nil {
		t.Fatal(err)
	}
	p := &Postgres{t: t, bin: bin, dir: dir, port: freePort(t)}
	t.Cleanup(func() {
		p.Stop()
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	p.attributes = processAttributes(t, dir)
	return p
}

func freePort(t testing.TB) int {
	t.Helper()
	return int(testport.Address(t).Port())
}

// Command prepares one of PostgreSQL's programs, such as pg_dump.
func (p *Postgres) Command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(p.bin, name), args...)
	cmd.Dir, cmd.SysProcAttr = p.dir, p.attributes
	return cmd
}

// Run runs one of PostgreSQL's programs in the server's directory, and fails the test after an error.
func (p *Postgres) Run(name string, args ...string) {
	p.t.Helper()
	if out, err := p.Command(name, args...).CombinedOutput(); err != nil {
		p.t.Fatalf("%s: %v\n%s", name, err, out)
	}
}

// Address returns the server's host and port.
func (p *Postgres) Address() string { return fmt.Sprint("127.0.0.1:", p.port) }

// URL returns the URL of the server's database.
func (p *Postgres) URL() string { return URLAt(p.Address()) }

// URLAt returns the URL of the database at the address of a server, a pooler or a [Relay].
func URLAt(address string) string {
	return "postgres://ringfleet@" + address + "/postgres?sslmode=disable"
}

// NewURL returns the URL of a new, empty schema.
func (p *Postgres) NewURL(t testing.TB) string {
	t.Helper()
	name := fmt.Sprint("test", p.schemas.Add(1))
	if err := p.exec(t.Context(), "CREATE SCHEMA "+name); err != nil {
		t.Fatal(err)
	}
	return p.URL() + "&search_path=" + name
}

func (p *Postgres) exec(ctx context.Context, statement string) error {
	db, err := sql.Open("pgx", p.URL())
	if err != nil {
		return err
	}
	defer db.Close()
	_, err = db.ExecContext(ctx, statement)
	return err
}

// Start starts the stopped server on the same port, and waits until it answers.
func (p *Postgres) Start() {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	logFile := filepath.Join(p.dir, "log")
	for {
		if p.server == nil {
			p.launch(logFile)
		}
		err := p.exec(ctx, "SELECT 1")
		if err == nil {
			return
		}
		select {
		case <-p.exited: // it refuses to start until the processes of a killed server are gone
			p.server = nil
		case <-time.After(50 * time.Millisecond):
		}
		if ctx.Err() != nil {
			log, _ := os.ReadFile(logFile)
			p.t.Fatalf("PostgreSQL does not start: %v\n%s", err, log)
		}
	}
}

func (p *Postgres) launch(logFile string) {
	p.t.Helper()
	log, err := os.Create(logFile)
	if err != nil {
		p.t.Fatal(err)
	}
	defer log.Close()
	cmd := p.Command("postgres", "-D", "data", "-h", "127.0.0.1", "-p", strconv.Itoa(p.port), "-k", "")
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		p.t.Fatal(err)
	}
	exited := make(chan struct{})
	p.server, p.exited = cmd.Process, exited
	go func() {
		_ = cmd.Wait() // Start shows the log
		close(exited)
	}()
}

// Stop shuts the server down cleanly, which closes its connections. It does nothing if the server is stopped.
func (p *Postgres) Stop() {
	if p.server != nil {
		_ = p.server.Signal(os.Interrupt) // it may have ended
		<-p.exited
		p.server = nil
	}
}

// Kill kills all processes of the running server.
func (p *Postgres) Kill() {
	p.t.Helper()
	if err := killAll(p.server); err != nil {
		p.t.Error(err)
	}
	<-p.exited
	p.server = nil
}
