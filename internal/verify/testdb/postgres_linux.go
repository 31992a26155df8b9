package testdb

import (
	"bytes"
	"fmt"
	"os"
	"os/user"
	"strconv"
	"syscall"
	"testing"
)

// processAttributes returns the attributes with which the server's programs run, and makes their user the owner of dir.
// They need another user if the test runs as root, because PostgreSQL refuses to run as root.
func processAttributes(t testing.TB, dir string) *syscall.SysProcAttr {
	t.Helper()
	attributes := &syscall.SysProcAttr{Pdeathsig: syscall.SIGQUIT}
	if os.Getuid() != 0 {
		return attributes
	}
	nobody, err := user.Lookup("nobody")
	if err != nil {
		t.Fatal(err)
	}
	uid, _ := strconv.Atoi(nobody.Uid) // they are numbers on Linux
	gid, _ := strconv.Atoi(nobody.Gid)
	if err := os.Chown(dir, uid, gid); err != nil {
		t.Fatal(err)
	}
	attributes.Credential = &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
	return attributes
}

// killAll kills the server and its children, which each have a process group of their own.
func killAll(server *os.Process) error {
	if err := server.Signal(syscall.SIGSTOP); err != nil { // so that it neither starts nor reaps a child
		return err
	}
	children, err := os.ReadFile(fmt.Sprintf("/proc/%[1]d/task/%[1]d/children", server.Pid))
	for field := range bytes.FieldsSeq(children) {
		if pid, err := strconv.Atoi(string(field)); err == nil {
			_ = syscall.Kill(pid, syscall.SIGKILL) // it may have ended
		}
	}
	if killed := server.Kill(); err == nil {
		err = killed
	}
	return err
}
