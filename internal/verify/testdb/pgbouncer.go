package testdb

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"
)

const pgBouncerConfig = `[databases]
postgres = host=%s port=%s user=ringfleet
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = %d
unix_socket_dir =
auth_type = any
pool_mode = transaction
default_pool_size = 3
`

// StartPgBouncer starts PgBouncer in transaction mode, and returns its address. It has three connections to target,
// which is the address of p or of a [Relay]. It is stopped when the test ends.
func (p *Postgres) StartPgBouncer(t testing.TB, target string) string {
	t.Helper()
	program, err := exec.LookPath("pgbouncer")
	if err != nil {
		program = "/usr/sbin/pgbouncer"
	}
	host, targetPort, _ := net.SplitHostPort(target) // PgBouncer reports a malformed address
	port := freePort(t)
	file := filepath.Join(p.dir, fmt.Sprintf("pgbouncer-%d.ini", port))
	if err := os.WriteFile(file, fmt.Appendf(nil, pgBouncerConfig, host, targetPort, port), 0o644); err != nil {
		t.Fatal(err)
	}
	var log bytes.Buffer
	cmd := exec.Command(program, file)
	cmd.Dir, cmd.SysProcAttr, cmd.Stderr = p.dir, p.attributes, &log
	if err := cmd.Start(); err != nil {
		t.Fatalf("PgBouncer is not installed: %v", err)
	}
	stop := func() {
		_ = cmd.Process.Kill() // it may have exited
		_ = cmd.Wait()
	}
	t.Cleanup(stop)
	address := fmt.Sprint("127.0.0.1:", port)
	for deadline := time.Now().Add(startTimeout); time.Now().Before(deadline); <-time.After(20 * time.Millisecond) {
		if conn, err := net.Dial("tcp", address); err == nil {
			_ = conn.Close()
			return address
		}
	}
	stop()
	t.Fatalf("PgBouncer does not start:\n%s", &log)
	return ""
}
